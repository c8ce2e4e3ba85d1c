package reach

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// quietFor is how long a foreign peer must take no write before a cut-over.
const quietFor = 2 * time.Second

// drainPeer proves that a foreign peer takes no writes, and waits until the standby's master has executed all of it. It returns the proof
// as a history message.
func drainPeer(ctx context.Context, s stepContext) (string, error) {
	master, err := s.stepServer()
	if err != nil {
		return "", err
	}
	all, err := provePeerQuiet(ctx, s, master)
	if err != nil {
		return "", err
	}
	announced := s.AnnounceSwitchover(ctx, s.chain.Product, s.chain.Epoch)
	if err := master.WaitExecuted(ctx, all, catchUpTimeout); err != nil {
		_, executed, _ := master.Position(ctx)
		return "", fmt.Errorf("%s lacks the peer's %s: %w", s.step.Server, all.Minus(executed), err)
	}
	return joinNotes(fmt.Sprintf("the peer took no write for %s, and %s has executed all that it has: %s", quietFor, s.step.Server, all),
		announced), nil
}

// provePeerQuiet returns what the peer has executed. read_only does not bind every account, and a vendor goes on writing to tables of its
// own. So the transactions of a while are read.
func provePeerQuiet(ctx context.Context, s stepContext, master Server) (all gtidset.Set, err error) {
	var view topology.PeerView
	for _, pause := range []time.Duration{0, 0, quietFor} { // the second answer has the commits that were under way during the first
		if err := s.Pause(ctx, pause); err != nil {
			return all, err
		}
		all, view = view.Executed(), s.AskPeer(ctx, s.chain)
		if why := s.chain.Site.WhyPeerMayWrite(view); why != "" {
			return all, errors.New(why)
		}
	}
	for _, h := range view {
		what, err := master.WriteAtPeer(ctx, h, s.chain.Site.Peer, h.Executed.Minus(all))
		if err != nil {
			return all, err
		}
		if all = all.Union(h.Executed); what != "" {
			return all, fmt.Errorf("%s still takes writes, such as %s. read_only binds no account with SUPER or CONNECTION_ADMIN: stop that "+
				"client or event, and give this command again", h.Addr, what)
		}
	}
	return all, nil
}
