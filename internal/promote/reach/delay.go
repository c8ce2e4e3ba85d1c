package reach

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// applyDelay sets the inventory's SOURCE_DELAY, or puts back one that the plan had to lift. It returns a history message.
func applyDelay(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if delay := s.dueDelay(facts); delay > 0 {
		return fmt.Sprintf("its delay is set to %s", delay), server.SetDelay(ctx, delay)
	}
	if facts.Link == nil || facts.Link.Delay > 0 {
		return "", nil
	}
	delay := time.Duration(s.step.Need) * time.Second
	return fmt.Sprintf("its delay of %s is put back", delay), server.SetDelay(ctx, delay)
}

// dueDelay returns the inventory's SOURCE_DELAY if the step has to set it at a server with these facts, and 0 otherwise.
func (s stepContext) dueDelay(facts topology.Facts) time.Duration {
	if info, _ := s.chain.Server(s.step.Server); s.chain.NeedsDelay(info, facts) && s.startsApplier(facts) {
		return info.Delay.Std()
	}
	return 0
}

// keepDelay sets the inventory's SOURCE_DELAY at the step's server. A server without one is not even probed.
func keepDelay(ctx context.Context, s stepContext, server Server) error {
	if info, _ := s.chain.Server(s.step.Server); info.Delay == 0 {
		return nil
	}
	facts, err := server.Status(ctx)
	if delay := s.dueDelay(facts); err == nil && delay > 0 {
		return server.SetDelay(ctx, delay)
	}
	return err
}
