package reach

import (
	"context"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// agreedTo reports whether a person has consented to the data of the named server.
func (s stepContext) agreedTo(name string) bool { return slices.Contains(s.step.Agreed, name) }

// errantOf returns the errant transactions of a replica in a failover, when the master cannot be asked. The step's floor is of the
// planner's high-water mark, which may be newer than the journal's.
func (s stepContext) errantOf(replica topology.Server, facts topology.Facts) gtidset.Set {
	chain := s.chain
	chain.HighWater = chain.HighWater.Union(s.step.Floor)
	return chain.Errants().WithoutMaster(replica, facts, s.plan.Committed)
}

// checkNoErrantRows returns an error if the target of a failover has errant rows to which nobody consented. They may be newer than the
// probes that the plan was made from.
func (s stepContext) checkNoErrantRows(ctx context.Context, target topology.Server, facts topology.Facts) error {
	if s.agreedTo(target.Name) {
		return nil
	}
	return checkHarmless(ctx, s.Server(target), target.Name, s.errantOf(target, facts))
}

// checkHarmless returns an error unless these errant transactions of the server changed neither rows nor definitions.
func checkHarmless(ctx context.Context, server Server, name string, errant gtidset.Set) error {
	if errant.Empty() {
		return nil
	}
	what, err := changeAt(ctx, server, errant)
	if err == nil && what != "" {
		err = fmt.Errorf("%s has %w (%s)", name, ErrErrant, what)
	}
	return err
}

// noteUnaccounted doubts a failover's target that has transactions of a master with a new data directory. Replicas that lagged have
// executed those before the last writes of the old one, and others after them.
func (s stepContext) noteUnaccounted(target topology.Server, facts topology.Facts) {
	foreign := s.chain.Errants().Unaccounted(target, facts, s.plan.Committed).Minus(s.errantOf(target, facts))
	imports := slices.ContainsFunc(s.chain.Channels, func(c topology.OutsideChannel) bool { return c.Server == s.plan.From })
	if !foreign.Empty() && !imports {
		s.note.Doubt = &topology.Suspicion{Why: fmt.Sprintf("it has transactions that %s was not seen to have: %s", s.plan.From, foreign)}
	}
}

// doubtSourceOfLateWrites doubts the old source of a master that has received more from it since its promotion, as after a restart with
// its old link. The master executes that after its own writes, and the source before them.
func (s stepContext) doubtSourceOfLateWrites(master topology.Facts) {
	late := master.Link.Received.Minus(s.chain.Opened).WithoutServer(master.UUID).Minus(s.chain.Errants().Empty())
	i := slices.IndexFunc(s.chain.Servers, func(source topology.Server) bool { return source.Addr() == master.Link.SourceAddr })
	if i >= 0 && !s.chain.Standby() && s.step.Server == s.chain.Master() && !s.chain.Opened.Empty() && !late.Empty() {
		s.note.Doubted = s.chain.Servers[i].Name
		s.note.Doubt = &topology.Suspicion{Why: fmt.Sprintf("master %s got %s from it after newer writes", s.step.Server, late)}
	}
}
