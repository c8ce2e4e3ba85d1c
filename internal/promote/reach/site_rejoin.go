package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// surplusTimeout is how long the peer's writer may take to show a transaction that has already reached the standby.
const surplusTimeout = 500 * time.Millisecond

// comparedWithPeer asks the peer about a master that was just probed. It fails unless the peer's writer answers.
func (s stepContext) comparedWithPeer(ctx context.Context, master topology.Facts) (topology.PeerReplacement, error) {
	view := s.AskPeer(ctx, s.chain)
	if _, writes := s.chain.Site.Writer(view); !writes {
		return topology.PeerReplacement{}, errors.New(s.chain.Site.WhyNoMaster(view))
	}
	return topology.PeerReplacement{Chain: s.chain, Master: master, Peer: view, Saved: s.chain.Errants().Saved()}, nil
}

// readSurplus finds out whether the transactions that a server has and the peer lacks changed data. Those in the feed's relay log are
// only noted. It returns a history message.
func readSurplus(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	set, noted := facts.HeldWithFeed(), s.chain.Site.Errants().Unread()
	if s.step.Server != s.chain.Master() {
		master, err := s.referenceFacts(ctx)
		if set, noted = facts.Executed.Minus(master.HeldWithFeed()), (gtidset.Set{}); err != nil {
			return "", err
		}
	}
	if noted.Common(facts.Executed).Empty() {
		if set, err = s.lackedByPeer(ctx, set); err != nil || set.Empty() {
			return "the peer has all of them", err
		}
	} else {
		set = noted
	}
	if s.note.Unread, set = set.Minus(facts.Executed), set.Common(facts.Executed); set.Empty() {
		return fmt.Sprintf("%s are read when they are executed", s.note.Unread), nil
	}
	what := "too many to read"
	if set.Minus(s.chain.Errants().Burnable()).Count() <= topology.MaxErrantToRead { // an interrupted burn may have any size
		if what, err = changeAt(ctx, server, set); err != nil {
			return "", err
		}
	}
	if what == "" {
		s.note.Burned = set
		return topology.Transactions(set.Count()) + " changed nothing", nil
	}
	s.note.Errant = set
	return fmt.Sprintf("%s lacks %s: %s", s.chain.Site.Peer, set, what), nil
}

// lackedByPeer returns the part of the set that the peer's writer lacks. It may be committing what it replicates from outside, so it is
// asked again a moment later. Transactions of the peer's own hosts count at once, for by then it may have burned their GTIDs.
func (s stepContext) lackedByPeer(ctx context.Context, set gtidset.Set) (gtidset.Set, error) {
	compared, err := s.comparedWithPeer(ctx, topology.Facts{Executed: set})
	if err != nil || compared.Surplus().Empty() {
		return gtidset.Set{}, err
	}
	var certain gtidset.Set
	if set = compared.Surplus(); !s.chain.Site.Peer.Foreign() {
		for _, uuid := range s.chain.Site.PeerUUIDs {
			certain = certain.Union(set.OfServer(uuid))
		}
	}
	if certain.Contains(set) {
		return set, nil
	}
	if err := s.Pause(ctx, surplusTimeout); err != nil {
		return set, err
	}
	if compared, err = s.comparedWithPeer(ctx, topology.Facts{Executed: set}); err != nil {
		return set, err
	}
	return certain.Union(compared.Surplus()), nil
}

// checkPeerClonable returns an error if a clone of the peer would fail or lack rows. The tables here do not tell: they may be old.
func checkPeerClonable(ctx context.Context, s stepContext) (string, error) {
	master, err := s.stepServer()
	if err != nil {
		return "", err
	}
	peer := s.chain.Site.Peer
	if err = master.CheckDonorAtPeer(ctx, topology.PeerServer(s.step.Source), peer); err != nil && peer.Foreign() {
		err = fmt.Errorf("%w. Without CLONE, run \"failoverd leave\" on each host, and begin again with a new dump", err)
	}
	return "", err
}

// clonePeer replaces the data of a fenced site's master by a clone of the peer. It returns ErrUnderway until that is done.
func clonePeer(ctx context.Context, s stepContext) (string, error) {
	info, master, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	facts, err := master.Status(ctx)
	switch {
	case err != nil:
		return "", err
	case info.Replaced(facts):
		return "cloned from " + facts.Clone.Source, master.DropLinkOfPeer(ctx)
	case info.CloneFailure(facts) != "":
		return "", errors.New(info.CloneFailure(facts))
	case facts.Clone != nil && facts.Clone.State == topology.CloneInProgress:
		if err := master.CloneOfPeer(ctx, topology.PeerServer(facts.Clone.Source), s.chain.Site.Peer); err != nil {
			return "", err
		}
		return "", fmt.Errorf("%s clones from %s, %s: %w", info.Name, facts.Clone.Source, facts.Clone.Stage, topology.ErrUnderway)
	case facts.Open():
		return "", fmt.Errorf("%s is writable: it has to be fenced first", info.Name)
	}
	order, err := s.comparedWithPeer(ctx, facts)
	if err != nil {
		return "", err
	}
	agreed := func(o topology.Objection) bool {
		return o.Ask && s.plan.Loss != nil && s.plan.Loss.Known.Contains(o.Lost)
	}
	if against := slices.DeleteFunc(order.Objections(), agreed); len(against) > 0 {
		return "", fmt.Errorf("the data of %s is not replaced: %s", info.Name, topology.JoinObjections(against))
	}
	if err := master.CloneOfPeer(ctx, topology.PeerServer(order.Donor()), s.chain.Site.Peer); err != nil {
		return "", err
	}
	return "", fmt.Errorf("%s begins to clone from %s: %w", info.Name, order.Donor(), topology.ErrUnderway)
}

// surplusOfMaster returns what a fenced site's master has and the peer lacks.
func surplusOfMaster(ctx context.Context, s stepContext, facts topology.Facts) (gtidset.Set, error) {
	compared, err := s.comparedWithPeer(ctx, facts)
	if err != nil {
		return gtidset.Set{}, err
	}
	return compared.Surplus(), nil
}

// rejoinPeer proves that the master has nothing which the peer lacks. The journal makes this site the standby when it records the step.
func rejoinPeer(ctx context.Context, s stepContext) (string, error) {
	if _, err := keepClosed(ctx, s); err != nil {
		return "", err
	}
	_, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	compared, err := s.comparedWithPeer(ctx, facts)
	if err != nil {
		return "", err
	}
	if set := compared.Surplus(); !set.Empty() {
		return "", fmt.Errorf("%s has %s that %s lacks: %s", s.step.Server, topology.Transactions(set.Count()), s.chain.Site.Peer, set)
	}
	writer, _ := s.chain.Site.Writer(compared.Peer)
	s.note.Cut, s.note.HighWater = facts.Executed, writer.Executed
	return "", nil
}
