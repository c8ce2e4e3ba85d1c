package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// peerPollEvery is the pause between two questions to the peer while a step waits for it.
	peerPollEvery = 10 * time.Millisecond
	// peerCatchUpLag is the lag that the peer must reach before the master is closed.
	peerCatchUpLag = time.Second
	// peerHoldTimeout is how long a change of master waits for the proxies of the standby.
	peerHoldTimeout = 2 * time.Second
	// peerJudgesWithin is the time that a standby gets to withdraw its readiness after a write at its master. A controller that is in a
	// long step takes longer.
	peerJudgesWithin = 3 * time.Second
	// recordTimeout is how long a hand-over waits for the site's record, which is written once a second.
	recordTimeout = 5 * time.Second
	// maxOffers is how often a hand-over is offered to a peer that keeps getting transactions of its own, such as FLUSH.
	maxOffers = 4
)

// awaitPeer asks the peer until missing returns "", and gives it the signal meanwhile. At the timeout the error says what is missing.
func (s stepContext) awaitPeer(ctx context.Context, signal topology.Signal, timeout time.Duration,
	missing func(topology.PeerView) string) error {
	for waited := time.Duration(0); ; waited += peerPollEvery {
		s.TellPeer(s.chain, signal)
		view := s.AskPeer(ctx, s.chain)
		why := missing(view)
		if why == "" {
			return nil
		}
		var took topology.Duration
		for _, h := range view.Answering() {
			took = max(took, h.Age)
		}
		if waited += took.Std(); waited >= timeout {
			return fmt.Errorf("%s: %w", why, topology.ErrNotYet)
		}
		if err := s.Pause(ctx, peerPollEvery); err != nil {
			return err
		}
	}
}

// peerLacks returns a test for awaitPeer: the peer is ready, and has executed the set. Any host of a foreign peer may become its master.
func (s stepContext) peerLacks(set gtidset.Set) func(topology.PeerView) string {
	return func(view topology.PeerView) string {
		if why := promote.WhyPeerNotReady(s.chain, view); why != "" {
			return why
		}
		if !s.chain.Site.Peer.Foreign() {
			view = topology.PeerView{view.Master()}
		}
		for _, h := range view {
			if missing := set.Minus(h.Executed); !missing.Empty() {
				return fmt.Sprintf("%s has not executed %s of this site", h.Addr, topology.Transactions(missing.Count()))
			}
		}
		return ""
	}
}

// awaitPeerCaughtUp waits, while writes go on, until the peer is close behind the master. It returns a history message.
func awaitPeerCaughtUp(ctx context.Context, s stepContext) (string, error) {
	master, err := s.stepServer()
	if err != nil {
		return "", err
	}
	if err := awaitEventsRecorded(ctx, s, master); err != nil {
		return "", err
	}
	var executed gtidset.Set
	for waited := time.Duration(0); waited == 0 || errors.Is(err, topology.ErrNotYet) && waited < catchUpTimeout; waited += peerCatchUpLag {
		if _, executed, err = master.Position(ctx); err == nil {
			err = s.awaitPeer(ctx, topology.SignalWrites, peerCatchUpLag, s.peerLacks(executed))
		}
	}
	if err != nil {
		return "", err
	}
	return skipPeersHarmless(ctx, s, master)
}

// awaitEventsRecorded waits until the site's record has the events that are disabled by now. A site without a record was warned.
func awaitEventsRecorded(ctx context.Context, s stepContext, master Server) error {
	const every = 100 * time.Millisecond
	for range recordTimeout / every {
		record, err := master.SiteRecord(ctx, s.chain.Site.Name)
		if err != nil || s.chain.Site.Peer.Foreign() || slices.Equal(record.EventsFor(s.chain.Site), s.chain.DisabledEvents) {
			return nil
		}
		if err := s.Pause(ctx, every); err != nil {
			return err
		}
	}
	return fmt.Errorf("the table failoverd.sites at %s lacks the disabled events: \"failoverd status %s\" says why", s.step.Server,
		s.chain.Product)
}

// skipPeersHarmless commits empty transactions for what a ready standby has beyond this site. That changed nothing there, but replayed
// here after the switch, the TRUNCATE of a MEMORY table would remove newer rows. It returns a history message.
func skipPeersHarmless(ctx context.Context, s stepContext, master Server) (string, error) {
	peer := s.AskPeer(ctx, s.chain).Master()
	_, executed, err := master.Position(ctx)
	surplus := topology.WithoutBatons(peer.Executed).Minus(executed)
	if err != nil || !peer.Signal.Ready() || surplus.Empty() {
		return "", err
	}
	for range peerJudgesWithin / time.Second {
		if err := s.Pause(ctx, time.Second); err != nil {
			return "", err
		}
		if err := s.awaitPeer(ctx, topology.SignalWrites, handoverTimeout, s.peerLacks(surplus)); err != nil {
			return "", err
		}
	}
	if err = master.Burn(ctx, surplus); errors.Is(err, topology.ErrNotYet) {
		err = fmt.Errorf("%s commits empty transactions for the peer's harmless ones: %w", s.step.Server, topology.ErrUnderway)
	}
	return "empty transactions stand for the peer's harmless " + surplus.String(), err
}

// holdAtPeer asks a ready standby to have its proxies hold new connections, and waits until they do.
func (s stepContext) holdAtPeer(ctx context.Context, signal topology.Signal, timeout time.Duration) error {
	return s.awaitPeer(ctx, signal, timeout, func(view topology.PeerView) string {
		if view.Master().Signal == topology.SignalReady {
			return fmt.Sprintf("%s does not answer the announcement", s.chain.Site.Peer)
		}
		return ""
	})
}

// errPeerBurns says that the peer shows topology.SignalBurns.
var errPeerBurns = errors.New("the peer takes GTIDs out of use")

// awaitOffered waits until the peer is ready and has executed the set. It returns all that its master has then, except batons. That is
// empty for a foreign peer, which may write by itself.
func (s stepContext) awaitOffered(ctx context.Context, set gtidset.Set) (far gtidset.Set, err error) {
	var peer topology.PeerHost
	err = s.awaitPeer(ctx, topology.SignalOffers, handoverTimeout, func(view topology.PeerView) string {
		if peer = view.Master(); peer.Signal == topology.SignalBurns {
			return ""
		}
		return s.peerLacks(set)(view)
	})
	if peer.Signal == topology.SignalBurns {
		err = errPeerBurns
	}
	return topology.WithoutBatons(peer.Executed), err
}

// offerToPeer waits until the peer is ready, and its proxies hold new connections. A site that has rejoined answers an offer by burning
// the GTIDs of its surplus, which can take minutes: the error is ErrUnderway meanwhile. The offer is then withdrawn until the master has
// them too.
func (s stepContext) offerToPeer(ctx context.Context, master Server) error {
	for offer := 1; ; offer++ {
		if err := s.holdAtPeer(ctx, topology.SignalOffers, maxCatchUpTime); err != nil {
			return err
		}
		far, err := s.awaitOffered(ctx, gtidset.Set{})
		if errors.Is(err, errPeerBurns) {
			return fmt.Errorf("%s: %w", promote.BurnsSurplus(s.chain.Site.Peer.String()), topology.ErrUnderway)
		}
		if err != nil || offer == maxOffers {
			return err
		}
		if _, executed, err := master.Position(ctx); err != nil || executed.Contains(far) {
			return err
		}
		s.TellPeer(s.chain, topology.SignalWrites)
		if _, err := skipPeersHarmless(ctx, s, master); err != nil {
			return err
		}
	}
}

// handOverSite closes the master, and proves that the peer has executed all of it, and no more. The journal makes this site the standby
// when it records the step. It returns the proof as a history message.
func handOverSite(ctx context.Context, s stepContext) (string, error) {
	info, master, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	if err := errors.Join(CheckNoPreparedXA(ctx, master), master.AwaitStatements(ctx)); err != nil {
		return "", err
	}
	if err := s.offerToPeer(ctx, master); err != nil {
		return "", err // writes would stop in vain
	}
	announced := s.AnnounceSwitchover(ctx, s.chain.Product, s.chain.Epoch)
	if err := master.SetSuperReadOnly(ctx, true); err != nil {
		return "", err
	}
	if err := CheckNoPreparedXA(ctx, master); err != nil {
		return "", err
	}
	facts, err := master.Status(ctx)
	switch {
	case err != nil:
		return "", err
	case facts.Process != s.step.Process || facts.UUID != info.UUID:
		return "", fmt.Errorf("%s has restarted since the plan was made", info.Name)
	case !facts.SuperReadOnly || facts.Source.Waiting > 0:
		return "", fmt.Errorf("%s still commits", info.Name)
	}
	unthrottle(ctx, info, master, facts)
	far, err := s.awaitOffered(ctx, facts.Executed)
	if err != nil {
		return "", err
	}
	if more := far.Minus(facts.Executed); !more.Empty() { // they would come here after newer writes
		return "", fmt.Errorf("%s has executed %s that %s lacks: %s", s.chain.Site.Peer, topology.Transactions(more.Count()), info.Name, more)
	}
	s.note.Cut = facts.Executed
	return joinNotes(fmt.Sprintf("%s has executed all that %s has: %s", s.chain.Site.Peer, info.Name, facts.Executed), announced), nil
}

// CheckNoPreparedXA returns an error if the server has a prepared XA transaction: MySQL commits one even when it is read-only.
func CheckNoPreparedXA(ctx context.Context, server Server) error {
	n, err := server.PreparedXA(ctx)
	if err == nil && n > 0 {
		return fmt.Errorf("XA RECOVER lists %s that a read-only master would still commit: end each with XA COMMIT or XA ROLLBACK",
			topology.Transactions(n))
	}
	return err
}

// commitBaton commits the step's baton at the master. It returns a history message.
func commitBaton(ctx context.Context, s stepContext) (string, error) {
	master, err := s.stepServer()
	if err != nil {
		return "", err
	}
	site := s.chain.Site
	if s.step.Baton != site.Baton { // it would fence a peer that has come back since the plan was made
		if err := s.checkPeerClosed(ctx, gtidset.Set{}); err != nil {
			return "", err
		}
	}
	if s.chain.Standby() {
		facts, err := master.Status(ctx)
		// MySQL takes up to a second to switch semi-sync off, and no site writes meanwhile. So a hand-over lets its ackers acknowledge.
		acked := facts.SuperReadOnly && !facts.Offline && facts.Source.Waiting == 0 && facts.Source.Clients >= max(1, facts.Source.Acks)
		if err == nil && (!acked || s.plan.Purpose != promote.HandsOverSite) {
			facts, err = keepClosed(ctx, s)
		}
		if err != nil {
			return "", err
		}
		if missing := site.Shared.Minus(facts.Executed); s.step.Baton == site.Baton && !missing.Empty() {
			return "", fmt.Errorf("%s lacks a part of what was handed over: %s", s.step.Server, missing)
		}
		s.TellPeer(s.chain, topology.SignalStandby)
	}
	return fmt.Sprintf("term %d", s.step.Baton.Term), master.Burn(ctx, s.step.Baton.GTID())
}

// checkPeerClosed asks the peer, and returns an error if this site may not take over. executed is what its master has.
func (s stepContext) checkPeerClosed(ctx context.Context, executed gtidset.Set) error {
	site, view, why := s.chain.Site, s.AskPeer(ctx, s.chain), ""
	switch highest := s.step.Baton.Highest(view.Executed()).Highest(executed); {
	case s.plan.Purpose == promote.TakesOverSite:
		why = site.WhyNotTake(view, executed, s.step.Baton)
	case highest != s.step.Baton:
		why = fmt.Sprintf("%s has term %d by now", site.Peer, highest.Term)
	case s.plan.Purpose == promote.TakesOverForeign || len(view.Writable()) > 0:
		why = site.WhyPeerMayWrite(view)
	}
	if why != "" {
		return errors.New(why)
	}
	return nil
}

// awaitPeerOpened waits until the peer writes, and notes its master for the published config. It returns a history message.
func awaitPeerOpened(ctx context.Context, s stepContext) (string, error) {
	err := s.awaitPeer(ctx, topology.SignalStandby, handoverTimeout, func(view topology.PeerView) string {
		writer, writes := s.chain.Site.Writer(view)
		if s.note.FarWriter = (topology.FarWriter{Addr: writer.Addr, UUID: writer.UUID}); !writes {
			return s.chain.Site.WhyNoMaster(view)
		}
		return ""
	})
	return s.note.FarWriter.Addr + " is writable", err
}

// takeOverSite proves that the master has the baton, that the peer is closed, and that the first acker has everything. The journal gives
// this site the right to write when it records the step. It returns a history message.
func takeOverSite(ctx context.Context, s stepContext) (string, error) {
	master, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if err := checkMasterData(ctx, s, s.step.Server, facts); err != nil {
		return "", err
	}
	if !facts.Executed.Contains(s.step.Baton.GTID()) {
		return "", fmt.Errorf("%s lacks the baton of term %d", s.step.Server, s.step.Baton.Term)
	}
	if acker := s; s.step.Source != "" {
		acker.step = promote.Step{Server: s.step.Source, Source: s.step.Server}
		if _, err := awaitReceived(ctx, acker); err != nil {
			return "", fmt.Errorf("acker %s: %w", s.step.Source, err)
		}
	}
	if record, err := master.SiteRecord(ctx, s.chain.Site.Peer.Name); err == nil { // else the journal has what was known last
		s.note.Events = record.EventsFor(s.chain.Site)
	}
	s.note.Cut = facts.Executed
	return fmt.Sprintf("term %d", s.step.Baton.Term), s.checkPeerClosed(ctx, facts.Executed)
}

// checkSiteMayWrite asks the peer before a master is opened. A silent peer is no obstacle.
func checkSiteMayWrite(ctx context.Context, s stepContext, server Server, facts topology.Facts) error {
	if s.step.Server == s.chain.Master() {
		s.TellPeer(s.chain, s.chain.Site.WritingSignal())
	}
	if why := s.chain.Site.WhyNotOpen(s.AskPeer(ctx, s.chain), facts.Executed); why != "" {
		return errors.New(why)
	}
	_, err := withoutFeed(ctx, server, facts)
	return err
}
