package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// resumeReceiver restarts the receiver that a failed step had stopped, and returns failure, the step's error. found is the probe from
// before the step. The receiver stays stopped while the relay log drains, so that the next try gets further, and if the server's semi-sync
// setting has changed: its old source must not see the new setting.
func resumeReceiver(ctx context.Context, server Server, found topology.Facts, failure error) error {
	if failure == nil || found.Link == nil || found.Link.IO == topology.Off || errors.Is(failure, topology.ErrNotYet) || ctx.Err() != nil {
		return failure
	}
	now, err := server.Status(ctx)
	if err != nil || now.Link == nil || now.Link.IO != topology.Off || now.Link.SourceAddr != found.Link.SourceAddr ||
		now.ReplicaSemiSync != found.ReplicaSemiSync {
		return failure
	}
	return errors.Join(failure, server.StartReceiver(ctx))
}

// reconnectReceiver restarts only the IO thread, so the relay log stays. If the source refuses it, a second restart corrects the link. It
// returns a history message.
func reconnectReceiver(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil || facts.Link == nil {
		return "", err
	}
	if err := restartReceiver(ctx, server); err != nil {
		return "", err
	}
	refused := func(link topology.Link) bool { return link.IO != topology.On && link.Drifted() }
	if err := awaitConnectedUnless(ctx, s, server, refused); !errors.Is(err, errLinkRefused) {
		return "", err
	}
	if err := restartReceiver(ctx, server); err != nil {
		return "", err
	}
	return "", awaitConnected(ctx, s, server)
}

// restartReceiver stops and starts the server's IO thread.
func restartReceiver(ctx context.Context, server Server) error {
	if err := server.StopReceiver(ctx); err != nil {
		return err
	}
	return server.StartReceiver(ctx)
}

// errLinkRefused says that a replica's IO thread was started, and its source refused the connection.
var errLinkRefused = errors.New("its source refuses the link")

// awaitConnected waits briefly for a started IO thread to connect. If even the configured password does not help, it fails, so that the
// repair is retried with backoff.
func awaitConnected(ctx context.Context, s stepContext, server Server) error {
	return awaitConnectedUnless(ctx, s, server, func(topology.Link) bool { return false })
}

// awaitConnectedUnless waits briefly for a started IO thread to connect, but returns errLinkRefused as soon as refused returns true for the
// link.
func awaitConnectedUnless(ctx context.Context, s stepContext, server Server, refused func(topology.Link) bool) error {
	for look := 0; ; look++ {
		facts, err := server.Status(ctx)
		switch link := facts.Link; {
		case err != nil || link == nil || link.IO == topology.On && link.Drift == "" && !link.UntriedTLS:
			return err
		case refused(*link):
			return errLinkRefused
		case look == maxIdleProbes:
			return fmt.Errorf("its link is %s (%s): %w", link.IO, cmp.Or(link.IOError, link.Drift, "no error"), topology.ErrNotYet)
		}
		if err := s.Pause(ctx, receivedEvery); err != nil {
			return err
		}
	}
}
