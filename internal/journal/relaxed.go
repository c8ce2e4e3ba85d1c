package journal

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// SetRelaxed is the command that lets one run of a candidate's mysqld commit without syncs, before it does so. With Synced it records the
// end: that run syncs each commit, and has all earlier commits on disk. Neither is in the history, for a busy day has hundreds.
type SetRelaxed struct {
	Product string `json:"product"`
	Server  string `json:"server"`
	Process string `json:"process"`
	Synced  bool   `json:"synced,omitempty"`
}

// applyRelaxed refuses during a promotion, whose own steps see to the syncs.
func (s *State) applyRelaxed(p *Product, _ uint64, c Command) error {
	r := c.Relaxed
	server, _ := p.Chain.Server(r.Server)
	switch {
	case p.Open != nil && p.Open.Plan.Kind.Promotes():
		return fmt.Errorf("product %s: a %s is open: %w", r.Product, p.Open.Plan.Kind, ErrStale)
	case r.Synced:
		p.recordDurableSync(r.Server, r.Process, c.At)
	case server.Seat != topology.Candidate:
		return fmt.Errorf("product %s: %s is not the candidate: %w", r.Product, r.Server, ErrStale)
	default:
		p.recordRelaxed(r.Server, r.Process)
	}
	return nil
}

// checkOpensDurable refuses a promotion that was planned before its target was relaxed.
func (p *Product) checkOpensDurable(plan promote.Plan) error {
	target, _ := p.Chain.Server(plan.Target)
	syncs := slices.ContainsFunc(plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Durable && s.Server == plan.Target })
	if plan.Kind.Promotes() && target.Relaxed != "" && !syncs {
		return fmt.Errorf("product %s: %s has begun to skip its syncs since the plan was made: %w", plan.Product, plan.Target, ErrStale)
	}
	return nil
}

// recordRelaxed records which run of mysqld may commit without fsync. A server's earlier record is kept, because the server may have lost
// data if it has restarted since.
func (p *Product) recordRelaxed(name, process string) {
	p.Chain.UpdateServers(func(s *topology.Server) {
		if s.Name == name && s.Relaxed == "" {
			s.Relaxed = process
		}
	})
}

// recordDurableSync records that a server syncs each commit again. process identifies its current mysqld. If mysqld has restarted while
// commits were not synced, the server's data is flagged as possibly wrong.
func (p *Product) recordDurableSync(name, process string, at time.Time) {
	server, _ := p.Chain.Server(name)
	p.recordDoubt(name, server.RelaxedDoubt(process), at)
	p.Chain.UpdateServers(func(s *topology.Server) {
		if s.Name == name {
			s.Relaxed = ""
		}
	})
}
