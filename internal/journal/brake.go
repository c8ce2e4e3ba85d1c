package journal

import (
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// ErrBraked is wrapped when a failover is refused by the global brake. Nothing changed.
var ErrBraked = errors.New("the global brake holds")

// BrakeMode is what a person decided about the global brake.
type BrakeMode string

const (
	// BrakeOn stops every automatic failover.
	BrakeOn BrakeMode = "on"
	// BrakeOff lets failovers happen however many chains fail at once.
	BrakeOff BrakeMode = "off"
	// BrakeWatch is the rule: it holds when many chains fail at once.
	BrakeWatch BrakeMode = "watch"
)

// Brake is what a person decided about the global brake, and for how long.
type Brake struct {
	Mode   BrakeMode `json:"mode"`
	Actor  string    `json:"actor"`
	Reason string    `json:"reason"`
	Until  time.Time `json:"until,omitzero"` // zero: until a person changes it
}

// brakeWindow is how long a failover counts as one of many at once.
const brakeWindow = 10 * time.Minute

// BrakeAt says what the brake does at this time.
func (s *State) BrakeAt(now time.Time) BrakeMode {
	if s.Brake == nil || (!s.Brake.Until.IsZero() && !now.Before(s.Brake.Until)) {
		return BrakeWatch
	}
	return s.Brake.Mode
}

// brakeMost is how many products may fail over at once, however many there are. So many masters do not die
// independently of each other.
const brakeMost = 50

// fifth is how many products of so many may fail over at once: a fifth, and two at least (docs/design.md, rule 11).
func fifth(products int) int { return max(2, products/5) }

// FailedLately are the products that failed over within the brake's window or
// are about to, and how many may do so before the brake holds.
func (s *State) FailedLately(now time.Time) (failed []string, most int) {
	for _, name := range s.Names() {
		p := s.Products[name]
		last := p.Chain.Last
		switch {
		case p.Open != nil && p.Open.Plan.Kind == promote.Failover:
			failed = append(failed, name)
		case last != nil && last.Kind == string(promote.Failover) && now.Sub(last.At).Abs() < brakeWindow:
			failed = append(failed, name)
		}
	}
	return failed, min(fifth(len(s.Products)), brakeMost)
}

// Braked refuses an automatic failover of a further product when many failed already: that is more likely the watchers'
// own fault. The leader asks before it proposes one.
func (s *State) Braked(plan promote.Plan, now time.Time) error {
	failed, most := s.FailedLately(now)
	return s.brakedAfter(failed, plan, now, most)
}

// BrakedProducts returns Braked for the automatic failover of any product. It goes through all products only once.
func (s *State) BrakedProducts(now time.Time) func(product string) bool {
	failed, most := s.FailedLately(now)
	return func(product string) bool {
		return s.brakedAfter(failed, promote.Plan{Product: product, Kind: promote.Failover}, now, most) != nil
	}
}

// braked is Braked for a number that the caller gives. The journal itself knows no brakeMost, which watchers of the first
// releases lack: all must come to the same state.
func (s *State) braked(plan promote.Plan, now time.Time, most int) error {
	if plan.Kind != promote.Failover {
		return nil
	}
	failed, _ := s.FailedLately(now)
	return s.brakedAfter(failed, plan, now, most)
}

func (s *State) brakedAfter(failed []string, plan promote.Plan, now time.Time, most int) error {
	if plan.Kind != promote.Failover || plan.Rule == topology.RuleOperator {
		return nil
	}
	switch s.BrakeAt(now) {
	case BrakeOff:
		return nil
	case BrakeOn:
		return fmt.Errorf("product %s: %w: %s put it on (%s): \"failoverd brake watch\" ends that, \"failoverd failover %s --reason TEXT\" "+
			"does this one", plan.Product, ErrBraked, s.Brake.Actor, s.Brake.Reason, plan.Product)
	}
	others := 0
	for _, name := range failed {
		if name != plan.Product {
			others++
		}
	}
	if others < most {
		return nil
	}
	return fmt.Errorf("product %s: %w: %d of %d products failed over within %s: look whether the watchers are at fault, "+
		"then \"failoverd brake off --for 10m --reason TEXT\", or \"failoverd failover %s --reason TEXT\" for this one",
		plan.Product, ErrBraked, others, len(s.Products), brakeWindow, plan.Product)
}

// brake sets what a person decided.
func (s *State) brake(index uint64, c Command) error {
	b := *c.Brake
	if b.Mode != BrakeOn && b.Mode != BrakeOff && b.Mode != BrakeWatch {
		return fmt.Errorf("brake %q is not on, off or watch", b.Mode)
	}
	b.Actor = c.Actor
	s.Brake = &b
	if b.Mode == BrakeWatch {
		s.Brake = nil
	}
	s.record(Entry{ID: index, At: c.At, What: "brake " + string(b.Mode), Actor: c.Actor, Via: c.Via, Why: b.Reason, Until: b.Until})
	return nil
}

// skipped records a recovery that was due and not done, so that a person can find the reason.
func (s *State) skipped(p *Product, index uint64, c Command) error {
	s.record(Entry{ID: index, At: c.At, Product: c.Skipped.Product, What: string(c.Skipped.Action), Result: ResultSkipped,
		Rule: c.Skipped.Rule, Outcome: "skipped: " + c.Skipped.Because, Actor: c.Actor, Via: c.Via, Why: c.Skipped.Why, Epoch: p.Chain.Epoch})
	return nil
}

// HandOver is Skipped.Action for a master or an acker that stopped without handing over.
const HandOver topology.Action = "hand-over"

// Skipped is a recovery that was due and not done.
type Skipped struct {
	Product string            `json:"product"`
	Action  topology.Action   `json:"action"`
	Rule    topology.RuleName `json:"rule"`
	Why     string            `json:"why"`     // why it was due
	Because string            `json:"because"` // why it was not done
}
