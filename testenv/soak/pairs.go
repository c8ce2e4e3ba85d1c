package soak

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// aftermath is how long after an operation a later one of the same round counts as meeting it.
const aftermath = time.Minute

const (
	// stepsOfRound is how many operations a round on hosts has.
	stepsOfRound = 12
	// stepsOfAftermath is how many of them usually begin within the aftermath of one.
	stepsOfAftermath = 5
)

// familyOf is an operation's name without what tells it from its variants. Pairs are of families.
func familyOf(operation string) string {
	family, _, _ := strings.Cut(operation, "/")
	return family
}

// Done is an operation that has happened. It ends with the work that it has left in the background.
type Done struct {
	Family       string
	Began, Ended time.Time
}

// pair is two families, of which the second began in the aftermath of the first.
type pair struct{ first, second string }

func pairsOf(done []*Done) (all []pair) {
	for i, second := range done {
		for _, first := range done[:i] {
			if second.Began.Sub(first.Ended) <= aftermath {
				all = append(all, pair{first.Family, second.Family})
			}
		}
	}
	return all
}

// Pairs knows which ordered pairs of operations have occurred on hosts. Seeds that run side by side share it.
type Pairs struct {
	// path has a line for each pair that has occurred. It is empty if they are not kept.
	path string

	mu   sync.Mutex
	seen map[pair]bool
	// planned has the pairs that each seed's present round is meant to bring.
	planned map[uint64][]pair
}

// OpenPairs goes on with the pairs of earlier runs that have used the file. Without a path it begins anew, and keeps nothing.
func OpenPairs(path string) (*Pairs, error) {
	p := &Pairs{path: path, seen: map[pair]bool{}, planned: map[uint64][]pair{}}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		first, second, _ := strings.Cut(strings.TrimSpace(line), " ")
		p.seen[pair{first, second}] = true
	}
	return p, nil
}

// note adds the pairs of a round that was judged.
func (p *Pairs) note(done []*Done) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, met := range pairsOf(done) {
		p.seen[met] = true
	}
	if p.path == "" {
		return nil
	}
	var lines []string
	for met := range p.seen {
		lines = append(lines, met.first+" "+met.second+"\n")
	}
	slices.Sort(lines)
	return os.WriteFile(p.path, []byte(strings.Join(lines, "")), 0o644)
}

// String counts the pairs that have occurred, and lists the others.
func (p *Pairs) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	families, missing := Hosts.operations().families(), 0
	var list strings.Builder
	for _, first := range families {
		seconds := slices.DeleteFunc(slices.Clone(families), func(second string) bool { return p.seen[pair{first, second}] })
		if len(seconds) > 0 {
			missing += len(seconds)
			fmt.Fprintf(&list, "\n  not yet after %s: %s", first, strings.Join(seconds, " "))
		}
	}
	all := len(families) * len(families)
	return fmt.Sprintf("%d of %d ordered pairs have occurred%s", all-missing, all, &list)
}

// draw makes a round that brings as many new pairs as a greedy choice finds. When none is left, chance alone chooses.
func (p *Pairs) draw(sh shape, round int) (script Script) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.planned, sh.seed)
	taken := maps.Clone(p.seen)
	for _, others := range p.planned {
		for _, met := range others {
			taken[met] = true
		}
	}
	chance, operations := rand.New(rand.NewPCG(sh.seed, uint64(round))), sh.on.operations()
	var chosen []string
	for range stepsOfRound {
		recent := chosen[max(0, len(chosen)-stepsOfAftermath):]
		family := bestAfter(chance, operations.families(), recent, taken)
		for _, first := range recent {
			taken[pair{first, family}] = true
			p.planned[sh.seed] = append(p.planned[sh.seed], pair{first, family})
		}
		chosen = append(chosen, family)
		script = append(script, drawVariant(chance, operations, family, sh))
		if wait := oneOf(chance, 0, 0, time.Second, visible, noticed+time.Second); wait > 0 {
			script = append(script, Step{Wait: wait})
		}
	}
	return script
}

// bestAfter returns the family that makes the most new pairs with the recent ones. Among equals it takes one that can begin many more.
func bestAfter(chance *rand.Rand, families, recent []string, taken map[pair]bool) string {
	gain := func(family string) (n int) {
		for _, other := range families {
			if slices.Contains(recent, other) && !taken[pair{other, family}] {
				n += len(families)
			}
			if !taken[pair{family, other}] {
				n++
			}
		}
		return n
	}
	chance.Shuffle(len(families), func(i, j int) { families[i], families[j] = families[j], families[i] })
	return slices.MaxFunc(families, func(a, b string) int { return gain(a) - gain(b) })
}

func drawVariant(chance *rand.Rand, operations table, family string, sh shape) Step {
	for {
		step := operations.draw(chance, func(op operation) bool { return familyOf(op.name) == family })
		if step.Seat != slave || sh.servers > 3 {
			return step
		}
	}
}
