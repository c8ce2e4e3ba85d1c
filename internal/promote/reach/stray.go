package reach

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// classifyErrant reads a server's errant transactions from its binary log. If they changed nothing, the master will commit empty
// transactions under their GTIDs and the server stays. Otherwise the journal records that the server is errant. It returns a history
// message.
func classifyErrant(ctx context.Context, s stepContext) (string, error) {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	if err != nil {
		return "", err
	}
	errant := s.errantOf(info, facts)
	if !s.plan.Kind.Promotes() {
		errant, err = errantAt(ctx, s, info, facts)
	}
	if err != nil || errant.Empty() {
		return "", err
	}
	var logs logReadings
	what, err := logs.read(ctx, server, info, facts, errant)
	if err != nil {
		return "", err
	}
	if what == "" {
		what, err = s.changeElsewhere(ctx, &logs, errant.Minus(info.Errants().Reused())) // others were asked about those at their burn
	}
	switch {
	case err != nil:
		return "", err
	case what != "":
		s.note.Errant, s.note.Filtered = errant, logs[0].filtered.Set
		return "errant: " + what, nil
	}
	s.note.Burned = errant
	return fmt.Sprintf("%s changed nothing", topology.Transactions(errant.Count())), nil
}

// changeElsewhere names a data change that another replica has under these GTIDs, or returns "". Once the master has committed empty
// transactions under them, the difference is invisible. An unreachable replica is assumed to have the same content as the step's server,
// unless the step's server used these GTIDs twice. What a filter hides in all logs counts as a change.
func (s stepContext) changeElsewhere(ctx context.Context, logs *logReadings, set gtidset.Set) (string, error) {
	for _, other := range s.chain.Servers {
		if other.Name == s.step.Server || other.Name == s.chain.Master() {
			continue
		}
		facts, err := s.Server(other).Status(ctx)
		if errors.Is(err, topology.ErrUnreachable) {
			if !set.Common(s.chain.Errants().Saved()).Empty() {
				s.note.Absent = append(s.note.Absent, other.Name)
			}
			continue
		}
		if err != nil {
			return "", err
		}
		common := facts.Executed.Common(set)
		gone := common.Common(facts.Purged) // its log cannot tell: it has what it got from the server, like a silent one
		if !other.Replaced(facts) && !gone.Common(s.chain.Errants().Saved()).Empty() {
			s.note.Absent = append(s.note.Absent, other.Name)
		}
		if common = common.Minus(gone); common.Empty() {
			continue
		}
		what, err := logs.read(ctx, s.Server(other), other, facts, common)
		if err != nil {
			return "", fmt.Errorf("%s: %w", other.Name, err)
		}
		if what != "" {
			return fmt.Sprintf("%s has %s", other.Name, what), nil
		}
	}
	return logs.hidden(s.chain.Errants().Saved()), nil
}
