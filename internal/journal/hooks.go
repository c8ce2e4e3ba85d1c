package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
)

// Moment is a point of a promotion at which people have commands run. Append, never rename.
type Moment string

// The moments.
const (
	// Before: the plan is accepted, and nothing changed yet.
	Before Moment = "before"
	// After: the new master is open and published.
	After Moment = "after"
	// Failed: the plan was given up or taken back.
	Failed Moment = "failed"
)

// Hooked notes that the hooks of one moment of a promotion are over. A leader that takes the plan over
// does not run them again.
type Hooked struct {
	Product string `json:"product"`
	Plan    uint64 `json:"plan"`
	Hooks
}

// Hooks are the commands that ran at one moment of a promotion; there may have been none.
type Hooks struct {
	Moment Moment    `json:"moment"`
	Runs   []HookRun `json:"runs,omitempty"`
}

// HookRun is one command that people have run.
type HookRun struct {
	Name string `json:"name"`
	Ms   int64  `json:"ms"` // how long it took, in milliseconds
	// Failed says what went wrong, with the end of the output; empty when nothing did.
	Failed string `json:"failed,omitempty"`
	// Stops says that the promotion must not go on for it.
	Stops bool `json:"stops,omitempty"`
}

// Ran returns the hooks of a moment, false when they are not known to be over.
func Ran(all []Hooks, moment Moment) (Hooks, bool) {
	i := slices.IndexFunc(all, func(h Hooks) bool { return h.Moment == moment })
	if i < 0 {
		return Hooks{}, false
	}
	return all[i], true
}

// hooked adds to the open plan, or to the entry that it left. What readers have stays as it is.
func (s *State) hooked(p *Product, _ uint64, c Command) error {
	h := *c.Hooked
	add := func(all []Hooks) ([]Hooks, error) {
		if _, known := Ran(all, h.Moment); known {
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

// Timeline are the steps of a plan with the hooks between them. The hooks of one moment run at the same
// time, so they are one step.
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
