package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// refetchTornRelayLog discards an unreadable relay log, as after a power cut, and makes the source send again what is not executed. It
// returns a history message.
func refetchTornRelayLog(ctx context.Context, s stepContext, server Server) (string, error) {
	s.step.Source = cmp.Or(s.step.Source, s.chain.Master()) // plans of earlier releases name none
	note, err := discardTornRelayLog(ctx, s, server)
	if err == nil {
		_, err = makeReplica(ctx, s)
	}
	return note, err
}

// discardTornRelayLog discards an unreadable relay log. A relay log is data, so it is discarded only while its content exists elsewhere.
// MySQL does not show what is left in one that it cannot open, so the master must have all that it committed. It returns a history message.
func discardTornRelayLog(ctx context.Context, s stepContext, server Server) (string, error) {
	facts, err := server.Status(ctx)
	if err != nil {
		return "", err
	}
	if s.plan.Kind != promote.Failover { // there the target was fed
		truth, err := s.referenceFacts(ctx)
		if err != nil {
			return "", err
		}
		if err := checkMasterData(ctx, s, s.chain.Master(), truth); err != nil {
			return "", err
		}
	}
	if err := checkNotPurged(ctx, s, facts); err != nil {
		return "", err
	}
	if _, err := awaitHeldElsewhere(ctx, s, server, gtidset.Set{}, s.copiesNeeded()); err != nil { // before commits wait for its receiver
		return "", err
	}
	if err := server.StopReceiver(ctx); err != nil {
		return "", err
	}
	pending, err := awaitHeldElsewhere(ctx, s, server, gtidset.Set{}, s.copiesNeeded())
	if err != nil {
		return "", errors.Join(err, server.StartReceiver(ctx))
	}
	discard := server.DropRelayLog
	if facts.Link != nil && facts.Link.Delay > 0 {
		discard = server.EmptyRelayLog
	}
	what := topology.Transactions(pending.Count())
	if pending.Empty() {
		what = "what was not executed"
	}
	return fmt.Sprintf("its relay log could not be read: %s sends %s again", s.step.Source, what), discard(ctx)
}

// checkNotPurged returns an error if the step's source has purged transactions that a server with these facts has not executed.
func checkNotPurged(ctx context.Context, s stepContext, facts topology.Facts) error {
	_, source, err := s.probeSource(ctx)
	if err != nil {
		return err
	}
	if gone := source.Purged.Minus(facts.Executed); !gone.Empty() {
		return fmt.Errorf("%s has purged %s that it would have to send", s.step.Source, topology.Transactions(gone.Count()))
	}
	return nil
}

// dropSkippedRelayLog is called when a wait for the relay log to be executed has timed out with the error failure. An applier skips events
// with its own server_id, and then idles with transactions that it will never execute. Such a relay log is discarded if other servers hold
// its content. The step still fails, so that the rules see whether a gap is left.
func dropSkippedRelayLog(ctx context.Context, s stepContext, server Server, failure error) error {
	if !errors.Is(failure, topology.ErrNotYet) || s.plan.Kind.Promotes() {
		return failure
	}
	var executed gtidset.Set
	for look := range applierProbes {
		facts, err := server.Status(ctx)
		if err != nil || facts.Link == nil || facts.Link.SQL != topology.On || !facts.Link.Idle || facts.Link.Delay > 0 ||
			look > 0 && !facts.Executed.Equal(executed) || s.Pause(ctx, applierProbeEvery) != nil {
			return failure
		}
		executed = facts.Executed
	}
	pending, err := awaitHeldElsewhere(ctx, s, server, gtidset.Set{}, s.copiesNeeded())
	if err != nil {
		return errors.Join(failure, err)
	}
	return cmp.Or(server.DropRelayLog(ctx), fmt.Errorf("its applier had passed over %s, so its relay log was discarded", pending))
}

// copiesNeeded returns how many other servers must hold a relay log's transactions before it is discarded: the master and one more, or only
// the master in a chain of two.
func (s stepContext) copiesNeeded() int { return min(2, len(s.chain.Servers)-1) }

// awaitHeldElsewhere returns the unexecuted part of the server's relay log, without surplus. It fails unless need servers, the master among
// them, hold that part too. It waits briefly for transactions in transit.
func awaitHeldElsewhere(ctx context.Context, s stepContext, server Server, surplus gtidset.Set,
	need int) (pending gtidset.Set, err error) {
	facts, err := server.Status(ctx)
	if err != nil {
		return pending, err
	}
	pending = facts.Held().Minus(facts.Executed).Minus(surplus)
	others := slices.DeleteFunc(slices.Clone(s.chain.Servers), func(other topology.Server) bool {
		keepsData := other.Standing == topology.In || s.chain.IsAcker(other.Name) && other.CloneMark == ""
		return other.Name == s.step.Server || other.Name == s.referenceServer() || other.Seat == topology.Master || !keepsData
	})
	for look := 0; ; look++ {
		truth, err := s.referenceFacts(ctx)
		if err != nil {
			return pending, err
		}
		holders := 0
		if truth.Executed.Contains(pending) {
			holders++
		}
		if holders >= need || pending.Empty() { // a lost server would cost a second
			return pending, nil
		}
		others = slices.DeleteFunc(others, func(other topology.Server) bool {
			theirs, err := s.Server(other).Status(ctx)
			if err == nil && holders > 0 && theirs.Held().Contains(pending) {
				holders++
			}
			return err != nil // nothing waits for it again
		})
		switch {
		case holders >= need:
			return pending, nil
		case look == maxIdleProbes:
			return pending, fmt.Errorf("its relay log has to be fetched again, and is kept: %d of its transactions are on %d other servers, "+
				"%d are needed: %w", pending.Count(), holders, need, topology.ErrNotYet)
		}
		if err := s.Pause(ctx, receivedEvery); err != nil {
			return pending, err
		}
	}
}
