package promote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// How often and how long a restarted applier is probed: an error that lasts shows at once.
const (
	applyingEvery = 50 * time.Millisecond
	applyingLooks = 10
)

// applying restarts an applier that stopped with an error, and checks that it keeps running.
func applying(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.look(ctx)
	if err != nil || facts.Link == nil || facts.Link.SQLError == "" {
		return "", err
	}
	if err := restart(ctx, s, server); errors.Is(err, errStuck) && facts.Link.Torn {
		return fetchAgain(ctx, s, server)
	} else if err != nil {
		return "", err
	}
	return "went on after: " + facts.Link.SQLError, nil
}

// restart starts the applier and returns errStuck when it stops again.
func restart(ctx context.Context, s stepContext, server Server) error {
	if err := server.StartApplier(ctx); err != nil {
		return err
	}
	for range applyingLooks {
		if err := s.Pause(ctx, applyingEvery); err != nil {
			return err
		}
		facts, err := server.Look(ctx)
		switch {
		case err != nil:
			return err
		case facts.Link == nil || facts.Link.Received.Minus(facts.Executed).Empty():
			return nil
		case facts.Link.SQL != topology.On || facts.Link.SQLError != "":
			return fmt.Errorf("%w again: %s", errStuck, facts.Link.SQLError)
		}
	}
	return nil
}
