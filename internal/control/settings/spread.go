package settings

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// retryAfter is the time between two tries of what a server has refused, and between two looks at servers where nothing has happened.
const retryAfter = time.Minute

// progress is what this leader has done for one product. Its lock is held while the servers are changed.
type progress struct {
	sync.Mutex
	tries   map[[2]string]*try // by server and variable
	resumed time.Time
	// looked is when all servers that were up last answered, and occasion is occasionOf that time.
	looked   time.Time
	occasion string
	// given has the latest value that a server has taken, by the same key. It is read without the lock.
	given sync.Map
}

// try is the latest attempt to give a server a value.
type try struct {
	to   api.Option
	at   time.Time
	done bool
	err  error
	// persisted is what mysqld-auto.cnf had afterwards, for MySQL may round a value or spell it out.
	persisted *string
}

func (s *Service) progressOf(product string) *progress {
	p, _ := s.products.LoadOrStore(product, &progress{tries: map[[2]string]*try{}})
	return p.(*progress)
}

var failoverd = requests.Caller{Actor: "failoverd"}

// Keep is the leader's loop that gives the settings to the servers that lack them, and resumes their rolling restart after a failover. It
// runs until term ends.
func (s *Service) Keep(term context.Context) {
	s.Runner.Patrol(term, func(seen *topology.Assessment) {
		chain := seen.Chain
		if may, _ := chain.MayAct(seen.Now, topology.Rejoin); !may || s.Runner.Promotes(chain.Product) {
			return
		}
		s.catchUp(term, seen)
		s.resume(term, seen)
	})
}

// catchUp spreads the settings if a server may lack one. Reading all variables is too dear for each patrol, and can reach the slow log.
func (s *Service) catchUp(ctx context.Context, seen *topology.Assessment) {
	chain, done := seen.Chain, s.progressOf(seen.Chain.Product)
	done.Lock()
	isQuiet := done.occasion == occasionOf(chain, seen.Up) && s.Runner.Clock.Now().Sub(done.looked) < retryAfter
	done.Unlock()
	if !isQuiet && len(chain.Settings)+len(chain.HandedBack) > 0 {
		s.spread(ctx, chain.Product, nil, false) // the table shows what a server lacks
	}
}

// occasionOf returns a text that changes with the settings, and with the servers that can take them.
func occasionOf(chain topology.Chain, answers func(server string) bool) string {
	text := fmt.Sprint(chain.Settings, chain.HandedBack, chain.Epoch)
	for _, server := range chain.Servers {
		text += fmt.Sprintln(server.Name, answers(server.Name), server.Restoring, server.CloneMark)
	}
	return text
}

// spread gives each server that answers what it lacks. asked names the variables of a person's request, and only their failures are
// returned. With anew they are given in any case. Else only the persisted value counts, so that a SET GLOBAL of a person or a restore
// stays.
func (s *Service) spread(ctx context.Context, product string, asked []string, anew bool) (failures []string) {
	done := s.progressOf(product)
	done.Lock()
	defer done.Unlock()
	p, err := s.Runner.Product(product)
	if err != nil {
		return []string{err.Error()}
	}
	upTo := values
	if len(p.Chain.HandedBack) > 0 || p.Chain.Settings[variables.BufferPool] != "" {
		upTo = files
	}
	all, chain, err := s.read(ctx, product, upTo)
	if err != nil || all.master().err != nil { // no limit may fall at a replica first
		return []string{"the master does not answer: the change goes on when a master does"}
	}
	chain.Settings, chain.HandedBack = p.Chain.Settings, p.Chain.HandedBack
	done.looked, done.occasion = s.Runner.Clock.Now(), occasionOf(chain, all.answered)
	maps.DeleteFunc(done.tries, func(key [2]string, _ *try) bool { return anew && slices.Contains(asked, key[1]) })
	var finished []string
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(p.Chain.Settings)), p.Chain.HandedBack) {
		ordered, proved := all.inOrder(name, all.master().target(name, p.Chain.Settings)), isProved(p, all, name)
		left := len(ordered)
		isAsked := slices.Contains(asked, name)
		for _, r := range ordered {
			if r.Restoring != "" || r.CloneMark != "" { // they set variables, and put them back
				continue
			}
			if name == variables.BufferPool && !isAsked && r.isTooSmallFor(p.Chain.Settings[name]) {
				continue // nobody has agreed to that for this host
			}
			err := done.give(ctx, r, name, r.target(name, p.Chain.Settings), isAsked && anew, proved, s.Runner.Clock.Now())
			if err != nil && isAsked {
				failures = append(failures, r.failure(name, err))
			}
			if err != nil && !errors.Is(err, variables.ErrKeptUntilStart) {
				break
			}
			left--
		}
		if left == 0 && slices.Contains(p.Chain.HandedBack, name) && !slices.ContainsFunc(all, func(r *reading) bool { return r.err != nil }) {
			finished = append(finished, name)
		}
	}
	if len(finished) > 0 { // after an error, the next patrol commits it
		_ = s.Runner.Commit(ctx, failoverd, journal.Command{Settings: &journal.SetSettings{Product: product, Finished: finished}})
	}
	return failures
}

func (all readings) answered(server string) bool {
	return slices.ContainsFunc(all, func(r *reading) bool { return r.Name == server && r.err == nil })
}

// isTooSmallFor reports whether the server's buffer pool would grow beyond what its host is known to have.
func (r *reading) isTooSmallFor(pool string) bool {
	return r.files.Memory > 0 && bytesOf(pool) > max(variables.LargestPool(r.files.Memory), bytesOf(r.states[variables.BufferPool].Value))
}

// isProved reports whether MySQL is known to start with a variable's value in the inventory.
func isProved(p *journal.Product, all readings, name string) bool {
	return variables.Gives(p.Chain.Settings[name], all.master().states[name].Value) &&
		(p.Rolling == nil || p.Rolling.State == promote.RollingDone)
}

// give changes one variable at one server, unless that is done or has just failed. With anew it does so in any case. A value that needs a
// restart is persisted only if it is proved, or the server runs with it: else the next crash could end in a server that does not start.
func (p *progress) give(ctx context.Context, r *reading, name string, to api.Option, anew, proved bool, now time.Time) error {
	key, state, sets := [2]string{r.Name, name}, r.states[name], to.From == api.FromInventory
	last := p.tries[key]
	switch {
	case sets && !anew && state.Persisted != nil && variables.Gives(to.Value, *state.Persisted):
		delete(p.tries, key)
		return nil
	case last == nil || last.to != to:
	case !last.done && now.Sub(last.at) < retryAfter, last.done && !sets && state.Persisted == nil:
		return last.err
	case sets && state.Persisted != nil && variables.IsCut(name, to.Value, *state.Persisted): // its limit may have moved since
	case last.done && sets && state.Persisted != nil && (last.persisted == nil || *last.persisted == *state.Persisted):
		last.persisted = state.Persisted
		return nil
	}
	this := &try{to: to, at: now}
	p.tries[key] = this
	if !sets {
		value := &to.Value
		if to.From == api.FromDefault {
			value = nil
		}
		this.err = r.mysql.HandBack(ctx, name, to.From != api.FromUnknown, value)
		this.done = this.err == nil || errors.Is(this.err, variables.ErrKeptUntilStart) // another try would end alike
		return this.err
	}
	setting := variables.Setting{Name: name, Value: to.Value}
	atStart, err := r.mysql.CheckSetting(ctx, setting)
	if err == nil && (!atStart || proved || variables.Gives(to.Value, state.Value)) {
		err = r.persist(ctx, setting, atStart)
		this.done = err == nil
	}
	if this.done {
		p.given.Store(key, to.Value)
	}
	this.err = err
	return err
}

func (r *reading) persist(ctx context.Context, s variables.Setting, atStart bool) error {
	v := topology.Variable{Name: s.Name, Value: s.Value}
	if atStart {
		v.Likeness = topology.AtStart
	}
	return r.mysql.Assign(ctx, []topology.Assignment{{Variable: v, Persist: true}})
}
