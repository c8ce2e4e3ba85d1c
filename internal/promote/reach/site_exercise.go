package reach

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// unlinkReplica removes the link of a standby's replica. It gets a moment to catch up, for it stays the site's last copy of production.
func unlinkReplica(ctx context.Context, s stepContext) (string, error) {
	replica, facts, err := s.probe(ctx)
	if err != nil || facts.Link == nil {
		return "", err
	}
	if err := replica.WaitExecuted(ctx, facts.Link.Received, handoverTimeout); err != nil && !errors.Is(err, topology.ErrNotYet) {
		return "", err
	}
	return "", replica.DropRelayLog(ctx)
}

// openForTests makes the master of a site in an exercise writable. It returns a history message.
func openForTests(ctx context.Context, s stepContext) (string, error) {
	info, master, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	if !s.chain.Site.Exercise {
		return "", errors.New("a watcher of an earlier release has recorded no exercise")
	}
	s.TellPeer(s.chain, topology.SignalTests)
	if err := s.Pause(ctx, time.Second); err != nil { // or the peer would see a second writer
		return "", err
	}
	// Offline mode ends the sessions that production's clients may have kept from when this server was their master or reader.
	if facts, err := master.Status(ctx); err != nil || facts.Open() {
		return "at " + info.Addr(), err
	}
	if err := master.SetOffline(ctx, true); err != nil {
		return "", err
	}
	if _, err := fenceServer(ctx, s); err != nil {
		return "", err
	}
	return "at " + info.Addr(), master.SetSuperReadOnly(ctx, false)
}
