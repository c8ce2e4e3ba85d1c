package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
)

// HookPoint is the point in a promotion at which hooks run. Its values are stored: append, never rename.
type HookPoint string

// The points in a promotion at which hooks run.
const (
	// Before means that the promotion is accepted, but has changed nothing yet.
	Before HookPoint = "before"
	// After means that the new master is writable and in the published config.
	After HookPoint = "after"
	// Failed means that the promotion was aborted or rolled back.
	Failed HookPoint = "failed"
)

// HooksDone is the command that records that the hooks of one point in a promotion have finished, so that a new leader does not repeat
// them.
type HooksDone struct {
	Product string `json:"product"`
	Plan    uint64 `json:"plan"`
	Hooks
}

// Hooks holds the results of the hooks that ran at one point in a promotion. Runs may be empty.
type Hooks struct {
	Moment HookPoint `json:"moment"`
	Runs   []HookRun `json:"runs,omitempty"`
}

// HookRun is the result of running one hook, an operator's command.
type HookRun struct {
	Name string `json:"name"`
	Ms   int64  `json:"ms"` // how long it took, in milliseconds
	// Failed is the error, with the end of the hook's output. It is empty if the hook succeeded.
	Failed string `json:"failed,omitempty"`
	// Stops is true if this hook's failure aborts the promotion.
	Stops bool `json:"stops,omitempty"`
}

// FindHooks returns the hook results for one point in a promotion, and false if those hooks are not recorded as finished.
func FindHooks(all []Hooks, moment HookPoint) (Hooks, bool) {
	i := slices.IndexFunc(all, func(h Hooks) bool { return h.Moment == moment })
	if i < 0 {
		return Hooks{}, false
	}
	return all[i], true
}

// applyHooksDone adds hook results to the plan in progress, or to its history entry if the plan has ended. It copies on write, for
// concurrent readers.
func (s *State) applyHooksDone(p *Product, _ uint64, c Command) error {
	h := *c.Hooked
	add := func(all []Hooks) ([]Hooks, error) {
		if _, known := FindHooks(all, h.Moment); known {
			return nil, fmt.Errorf("product %s: the hooks %s plan %d ran already: %w", h.Product, h.Moment, h.Plan, ErrStale)
		}
		return append(slices.Clone(all), h.Hooks), nil
	}
	if p.Open != nil && p.Open.Plan.ID == h.Plan {
		all, err := add(p.Hooks)
		if err == nil {
			p.Hooks = all
		}
		return err
	}
	for i := len(s.History) - 1; i >= 0; i-- {
		if e := s.History[i]; e.Plan == h.Plan && e.Product == h.Product {
			var err error
			if e.Hooks, err = add(e.Hooks); err != nil {
				return err
			}
			s.History = slices.Clone(s.History)
			s.History[i] = e
			return nil
		}
	}
	return fmt.Errorf("product %s: plan %d is not in the history: %w", h.Product, h.Plan, ErrStale)
}

// Timeline returns a plan's steps together with its hooks, in order. Hooks that run at the same point are parallel, and form one step.
func (e Entry) Timeline() []promote.Note {
	var before, after []promote.Note
	for _, h := range e.Hooks {
		note := promote.Note{Step: string(h.Moment) + "-hooks"}
		var said []string
		for _, run := range h.Runs {
			note.Ms = max(note.Ms, run.Ms)
			if run.Failed != "" {
				note.Failed = true
				said = append(said, run.Name+" failed: "+run.Failed)
				continue
			}
			said = append(said, run.Name)
		}
		note.Text = strings.Join(said, "; ")
		switch {
		case len(h.Runs) == 0:
		case h.Moment == Before:
			before = append(before, note)
		default:
			after = append(after, note)
		}
	}
	return slices.Concat(before, e.Phases, after)
}
