package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// endLink stops the IO thread before a change of source, and then checks for errant transactions: until the thread stops, the old link may
// bring in what the new source never had. The check covers the relay log, which is kept for the new link. Only a relay log that fails the
// check, or that MySQL cannot keep, is executed first. found is the server's probe from before. It returns a history message.
func endLink(ctx context.Context, s stepContext, server Server, found topology.Facts) (string, error) {
	if err := server.StopReceiver(ctx); err != nil {
		return "", err
	}
	var stuck error
	if found.Link.SQLError != "" {
		if stuck = retryApplier(ctx, s, server); stuck != nil && !errors.Is(stuck, errApplierStuck) {
			return "", stuck
		}
	} else if found.Link.ApplierStopped() && s.startsApplier(found) {
		if err := server.StartApplier(ctx); err != nil {
			return "", err
		}
	}
	facts, err := server.Status(ctx)
	if err != nil || facts.Executed.Contains(facts.Held()) {
		return "", err
	}
	surplus, err := s.surplus(ctx, facts)
	if err != nil {
		return "", err
	}
	acker := s.chain.IsAcker(s.step.Server)
	switch {
	case stuck != nil && surplus.Empty() && facts.Link.Movable():
		return "", nil
	case stuck != nil:
		return "", stuck
	case surplus.Empty() && facts.Link.AutoPosition:
		return "", checkRelayLog(ctx, s, server, facts)
	case facts.Link.HoldsBack() && !(acker && surplus.Empty()):
		return refetch(ctx, s, server, facts, surplus)
	}
	draining := drain
	if acker { // commits wait for it
		draining = forceDrain
	}
	note, err := draining(ctx, server, drainTimeout)
	if err = dropSkippedRelayLog(ctx, s, server, err); facts.Link.Delay > 0 { // forceDrain has lifted it
		err = errors.Join(err, server.SetDelay(ctx, facts.Link.Delay.Std()))
	}
	return note, err
}

// surplus returns the transactions in the server's relay log that the master lacks now.
func (s stepContext) surplus(ctx context.Context, facts topology.Facts) (gtidset.Set, error) {
	truth, err := s.referenceFacts(ctx)
	if err != nil {
		return gtidset.Set{}, err
	}
	info, _ := s.chain.Server(s.step.Server)
	return s.chain.Surplus(info, facts, truth), nil
}

// checkRelayLog returns an error if the applier has skipped transactions in the relay log: the new source would not send them again.
func checkRelayLog(ctx context.Context, s stepContext, server Server, facts topology.Facts) error {
	if !facts.Link.Idle || facts.Link.HoldsBack() {
		return nil
	}
	err := dropSkippedRelayLog(ctx, s, server, server.WaitExecuted(ctx, facts.Link.Received, blockedTimeout))
	if errors.Is(err, topology.ErrNotYet) {
		return nil
	}
	return err
}

// refetch discards the relay log of a server that must not execute it now. The new source sends it again, without surplus. It returns a
// history message.
func refetch(ctx context.Context, s stepContext, server Server, facts topology.Facts, surplus gtidset.Set) (string, error) {
	if err := checkNotPurged(ctx, s, facts); err != nil {
		return "", err
	}
	pending, err := awaitHeldElsewhere(ctx, s, server, surplus, s.copiesNeeded())
	if err != nil {
		return "", err
	}
	note := fmt.Sprintf("its relay log was discarded: %s sends %s again", s.step.Source, topology.Transactions(pending.Count()))
	if !surplus.Empty() {
		note += fmt.Sprintf("; master %s never had %s", s.referenceServer(), surplus)
	}
	return note, server.EmptyRelayLog(ctx)
}

// startsApplier reports whether the step may start a stopped applier. One that was stopped without an error is started only by plans that
// repair it. The rules ask for such a plan unless an operator stopped the applier recently.
func (s stepContext) startsApplier(facts topology.Facts) bool {
	return !facts.Link.ApplierStopped() || slices.Contains([]promote.Kind{promote.Mend, promote.Rejoin, promote.Rebuild}, s.plan.Kind) ||
		s.plan.Kind == promote.Protect && facts.Link.IO == topology.Off || s.plan.Kind == promote.Switchover && s.step.Server == s.plan.From
}

// needsReceiver reports whether the plan depends on the IO thread of the step's server.
func (s stepContext) needsReceiver() bool {
	return s.plan.Target == s.step.Server || s.plan.After != nil && s.plan.After.IsAcker(s.step.Server) || s.plan.Arms(s.step.Server)
}
