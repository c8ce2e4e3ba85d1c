package promote

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// leaveRunning starts the receiver again that a step found running and stopped before it failed, and returns the failure.
// It stays stopped while the relay log drains, so that the next try gets further, and when the server's offer to
// acknowledge has changed: its old source must not get that.
func leaveRunning(ctx context.Context, server Server, found topology.Facts, failure error) error {
	if failure == nil || found.Link == nil || found.Link.IO == topology.Off || errors.Is(failure, ErrNotYet) || ctx.Err() != nil {
		return failure
	}
	now, err := server.Look(ctx)
	if err != nil || now.Link == nil || now.Link.IO != topology.Off || now.Link.SourceAddr != found.Link.SourceAddr ||
		now.ReplicaSemiSync != found.ReplicaSemiSync {
		return failure
	}
	return errors.Join(failure, server.StartReceiver(ctx))
}

// reconnected restarts the receiver alone, so the relay log stays. If its source refuses it, the second restart corrects the link.
func reconnected(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.look(ctx)
	if err != nil || facts.Link == nil {
		return "", err
	}
	if err := restartReceiver(ctx, server); err != nil {
		return "", err
	}
	refused := func(link topology.Link) bool { return link.IO != topology.On && link.Drifted() }
	if err := connectedUnless(ctx, s, server, refused); !errors.Is(err, errLinkRefused) {
		return "", err
	}
	if err := restartReceiver(ctx, server); err != nil {
		return "", err
	}
	return "", connected(ctx, s, server)
}

func restartReceiver(ctx context.Context, server Server) error {
	if err := server.StopReceiver(ctx); err != nil {
		return err
	}
	return server.StartReceiver(ctx)
}

var errLinkRefused = errors.New("its source refuses the link")

// connected waits a moment for a receiver that was started. A link that the configured password does not help either is
// a failure, so that its repair is retried with backoff.
func connected(ctx context.Context, s stepContext, server Server) error {
	return connectedUnless(ctx, s, server, func(topology.Link) bool { return false })
}

// connectedUnless is connected, but returns errLinkRefused as soon as refused holds.
func connectedUnless(ctx context.Context, s stepContext, server Server, refused func(topology.Link) bool) error {
	for look := 0; ; look++ {
		facts, err := server.Look(ctx)
		switch link := facts.Link; {
		case err != nil || link == nil || link.IO == topology.On && link.Drift == "" && !link.UntriedTLS:
			return err
		case refused(*link):
			return errLinkRefused
		case look == receivedLooks:
			return fmt.Errorf("its link is %s (%s): %w", link.IO, cmp.Or(link.IOError, link.Drift, "no error"), ErrNotYet)
		}
		if err := s.Pause(ctx, receivedEvery); err != nil {
			return err
		}
	}
}
