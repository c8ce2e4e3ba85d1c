package watcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

// rollingWait records when this leader first saw a rolling restart's current state (version), in order to time it out. A new leader starts
// the wait again.
type rollingWait struct {
	version uint64
	since   time.Time
}

// advanceRollingRestart takes the next step of the product's rolling restart. It runs when the controller has nothing else to do. again is
// true if the next tick should follow at once.
func (m *Controller) advanceRollingRestart(ctx context.Context) (again bool, err error) {
	p, ok := m.env.Product(m.product)
	if !ok || p.Open != nil || p.Rolling == nil || !p.Rolling.Unfinished() && p.Rolling.Out == "" {
		return false, nil
	}
	r := *p.Rolling
	if m.rolling.version != r.Version {
		m.rolling = rollingWait{r.Version, m.env.Now()}
	}
	decide := func(anew bool) promote.Move {
		return r.Move(m.assess(ctx, p, anew), m.env.GuardFaults(p.Chain), m.env.Now().Sub(m.rolling.since))
	}
	move := decide(false)
	if move.Next != nil || move.Plan != nil {
		move = decide(true)
	}
	switch {
	case move.Plan != nil:
		err = m.commitPlan(ctx, *move.Plan)
	case move.Next != nil:
		err = m.commitRolling(ctx, *move.Next)
	default:
		if move.Unlimited {
			m.rolling.since = m.env.Now()
		}
		return false, nil
	}
	if errors.Is(err, journal.ErrStale) {
		return false, nil
	}
	return err == nil, err
}

// commitRolling stores next as the state of the product's rolling restart in the journal, and logs it.
func (m *Controller) commitRolling(ctx context.Context, next promote.Rolling) error {
	err := m.env.Propose(ctx, journal.Command{At: m.env.Now(), Actor: "failoverd",
		Roll: &journal.SetRollingRestart{Product: m.product, Next: next}})
	if err != nil {
		return fmt.Errorf("record the rolling restart of %s: %w", m.product, err)
	}
	s, _ := next.Current()
	m.logEvent("rolling restart", next.State == promote.RollingStopped, "state", next.State, "server", s.Server, "stage", string(s.Stage),
		"problem", next.Problem)
	return nil
}
