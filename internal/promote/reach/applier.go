package reach

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// How often and how long a restarted applier is probed: an error that lasts shows at once.
const (
	applierProbeEvery = 50 * time.Millisecond
	applierProbes     = 10
)

// resumeApplier restarts an applier that stopped with an error, and checks that it keeps running. It returns a history message.
func resumeApplier(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil || facts.Link == nil || facts.Link.SQLError == "" {
		return "", err
	}
	if facts.RelayLogLost() {
		return refetchTornRelayLog(ctx, s, server)
	}
	if err := retryApplier(ctx, s, server); err != nil && facts.Link.Torn { // START REPLICA itself may fail
		return refetchTornRelayLog(ctx, s, server)
	} else if err != nil {
		return "", err
	}
	return "went on after: " + facts.Link.ApplierFault(), nil
}

// retryApplier starts the applier and returns errApplierStuck when it stops again.
func retryApplier(ctx context.Context, s stepContext, server Server) error {
	if err := server.StartApplier(ctx); err != nil {
		return err
	}
	for range applierProbes {
		if err := s.Pause(ctx, applierProbeEvery); err != nil {
			return err
		}
		facts, err := server.Status(ctx)
		switch {
		case err != nil:
			return err
		case facts.Link == nil || facts.Link.Received.Minus(facts.Executed).Empty():
			return nil
		case facts.Link.SQLError != "" && s.plan.Rule == topology.RuleApplierStopped: // the plan's reason has MySQL's text
			return fmt.Errorf("%w again: %s", errApplierStuck, facts.Link.ApplierFault())
		case facts.Link.SQL != topology.On || facts.Link.SQLError != "":
			return fmt.Errorf("%w again: %s", errApplierStuck, facts.Link.SQLError)
		}
	}
	return nil
}
