package soak

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Script is the steps of one round. It is written as "filters@candidate 7s kill@master".
type Script []Step

// Step is an operation, or a wait.
type Step struct {
	Operation string
	// Seat names the server by the seat that it has when the step begins.
	Seat string
	Wait time.Duration
}

func (s Step) String() string {
	switch {
	case s.Operation == "":
		return s.Wait.String()
	case s.Seat == "":
		return s.Operation
	}
	return s.Operation + "@" + s.Seat
}

func (s Script) String() string { return strings.Trim(fmt.Sprint([]Step(s)), "[]") }

// ParseScript reads what Script.String writes.
func ParseScript(text string) (Script, error) {
	var script Script
	for word := range strings.FieldsSeq(text) {
		if wait, err := time.ParseDuration(word); err == nil {
			script = append(script, Step{Wait: wait})
			continue
		}
		name, seat, _ := strings.Cut(word, "@")
		op, known := operationNamed(name)
		if !known || !slices.Contains(op.seats, seat) {
			return nil, fmt.Errorf("%q is no step; these are the operations and their seats:\n%s", word, List())
		}
		script = append(script, Step{Operation: name, Seat: seat})
	}
	return script, nil
}

// roundsAtMost ends the search for a round that Options.Only matches.
const roundsAtMost = 100_000

func (o Options) rounds() iter.Seq2[int, Script] {
	return func(yield func(int, Script) bool) {
		if o.Play != nil {
			yield(1, o.Play)
			return
		}
		for n := o.First; n < o.First+roundsAtMost; n++ {
			if script := draw(o.Seed, n); (o.Only == nil || o.Only.MatchString(script.String())) && !yield(n, script) {
				return
			}
		}
	}
}

// visible is how long a change lasts before anything hides it. No watcher can know of a setting that was changed between
// its last look and the server's death.
const visible = 3 * time.Second

// draw makes a round. Two in five try the status. Of the rest, one in five is about an errant UPDATE, one in five begins a new chain, and
// two in five begin with something that happens to the backups.
func draw(seed uint64, round int) Script {
	if chance := rand.New(rand.NewPCG(^seed, uint64(round))); chance.IntN(5) < 2 {
		return drawTrial(chance)
	}
	chance := rand.New(rand.NewPCG(seed, uint64(round)))
	script := drawFaults(chance)
	switch lot := chance.IntN(5); {
	case lot == 0:
		return Script{drawStep(chance, rebirth)}
	case lot == 4:
		return drawErrant(chance)
	case lot <= 2 && script[0].kind() != disaster:
		return append(Script{drawStep(chance, backup), {Wait: oneOf(chance, visible, noticed+time.Second)}}, script...)
	}
	return script
}

// drawTrial makes up to two states, and loses a host once status can know of them.
func drawTrial(chance *rand.Rand) (script Script) {
	for range oneOf(chance, 0, 1, 1, 1, 1, 2, 2) {
		script = append(script, drawStep(chance, lasting))
	}
	return append(script, Step{Wait: factsAge + time.Duration(chance.IntN(60))*100*time.Millisecond}, drawStep(chance, trial))
}

func (s Script) triesStatus() bool { return len(s) > 0 && s[len(s)-1].kind() == trial }

func (s Script) has(operations ...string) bool {
	return slices.ContainsFunc(s, func(step Step) bool { return slices.Contains(operations, step.Operation) })
}

func (s Step) kind() kind {
	op, _ := operationNamed(s.Operation)
	return op.kind
}

// drawFaults makes up to two changes, then one or two faults or moves of the master.
func drawFaults(chance *rand.Rand) Script {
	var script Script
	for range oneOf(chance, 0, 1, 1, 1, 2, 2) {
		step := drawStep(chance, oneOf(chance, breaks, chore))
		script = append(script, step, Step{Wait: oneOf(chance, visible, noticed+time.Second)})
	}
	if len(script) == 0 && chance.IntN(5) == 0 {
		return Script{drawStep(chance, disaster)}
	}
	first := drawStep(chance, oneOf(chance, fault, fault, move))
	if chance.IntN(3) == 0 {
		wait := Step{Wait: oneOf(chance, 0, 300*time.Millisecond, visible, noticed+time.Second)}
		return append(script, first, wait, drawStep(chance, oneOf(chance, fault, move)))
	}
	// A replica can still be asked when the master is gone, so its change needs no time to be seen.
	if n := len(script); n > 0 && first.Seat == master && slices.Contains(replicas, script[n-2].Seat) && chance.IntN(3) == 0 {
		script[n-1].Wait = 300 * time.Millisecond
	}
	return append(script, first)
}

func drawStep(chance *rand.Rand, of kind) Step {
	var lots []*operation
	for i, op := range operations {
		if op.kind == of {
			lots = append(lots, slices.Repeat([]*operation{&operations[i]}, op.weight)...)
		}
	}
	op := oneOf(chance, lots...)
	return Step{Operation: op.name, Seat: oneOf(chance, op.seats...)}
}

func oneOf[T any](chance *rand.Rand, all ...T) T { return all[chance.IntN(len(all))] }
