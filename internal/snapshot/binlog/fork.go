package binlog

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Chain is the state of the backed-up server's replication chain, as the watchers report it.
type Chain struct {
	// Watched is true if watchers are configured. Epoch is 0 until a watcher has answered.
	Watched bool
	Epoch   uint64
	Cuts    []snapshot.Cut // the chain's promotions
	// Wait is the reason why the server's data may differ from the chain's at the moment, or "".
	Wait string
	// Doubt is the reason why the server may lack rows although it has their GTIDs, or "". The watchers noticed that at DoubtSince.
	Doubt      string
	DoubtSince time.Time
	// Empty has the GTIDs that a master filled with empty transactions, or that are known to have changed nothing.
	Empty       gtidset.Set
	Quarantined bool // the watchers have quarantined the server
	Standby     bool // the site does not write, so its master may be behind too
	// Master is nil while the leading watcher reports none. Asked is when the leader was asked.
	Master *Master
	Asked  time.Time
}

// Master is the chain's master, as the watchers saw it at some time.
type Master struct {
	UUID     string
	At       time.Time
	Executed gtidset.Set
	// Lacks has the transactions of the backed-up server that the master never had.
	Lacks gtidset.Set
	// FeedLag is how far a standby's master is behind the peer's, or nil if that is not known.
	FeedLag *time.Duration
}

// DoubtChanged reports whether the watchers' doubt has appeared or ended since timeline t began. It is false until a watcher has answered.
func (c Chain) DoubtChanged(t snapshot.Timeline) bool {
	return c.Epoch != 0 && (c.Doubt == "") != (t.Doubt == "")
}

// timelineHead summarizes the stored backups of one timeline: their GTIDs, highest epoch, servers and last transaction.
type timelineHead struct {
	snapshot.Timeline
	gtids gtidset.Set
	// epoch is the timeline's highest epoch. servers has the UUIDs of the servers that its latest backups came from.
	epoch   uint64
	servers []string
	tip     Tip         // the last transaction that was stored
	errant  gtidset.Set // the server's own transactions that no master committed
	// newest is the timeline's newest snapshot that has not diverged, or zero.
	newest snapshot.Manifest
}

// Contradicts reports whether the watchers were set up anew since the backups of timeline t: their epoch is below the given stored one, or
// their promotions conflict with t's.
func (c Chain) Contradicts(t snapshot.Timeline, epoch uint64) bool {
	return c.Epoch != 0 && c.Epoch < epoch || slices.ContainsFunc(c.Cuts, func(ours snapshot.Cut) bool {
		return slices.ContainsFunc(t.Cuts, func(stored snapshot.Cut) bool { return stored.Epoch == ours.Epoch && !stored.At.Equal(ours.At) })
	})
}

// cutsOf returns the promotions that happened within a timeline.
func (c Chain) cutsOf(t snapshot.Timeline) []snapshot.Cut {
	return slices.DeleteFunc(slices.Clone(c.Cuts), func(cut snapshot.Cut) bool {
		return cut.Epoch <= t.Epoch || t.Epoch == 0 && cut.At.Before(t.Began)
	})
}

// ErrUndecided means that a server does not continue the stored backups, but it is too early to start a new timeline.
var ErrUndecided = errors.New("the server does not continue the stored backups")

// whyFork returns why the server needs a new backup timeline, or "" if it continues the timeline h. reused is true if the server has a
// different transaction under the last shipped GTID.
//
// A restore cannot decide this: it does not know whether its server will become the master. A needless timeline costs one snapshot; a
// missed one mixes two histories.
func whyFork(h timelineHead, server State, chain Chain, reused bool) (string, error) {
	lost := h.gtids.Minus(server.Executed)
	promoted := slices.ContainsFunc(slices.Concat(h.Cuts, chain.Cuts), func(c snapshot.Cut) bool { return c.UUID == server.Master })
	var why string
	switch {
	case !lost.Empty():
		why = fmt.Sprintf("the server does not have %s", lost)
	case reused:
		why = fmt.Sprintf("the server has another transaction as %s", h.tip.GTID)
	case chain.DoubtChanged(h.Timeline):
		why = "the server's data is no longer doubted"
	case chain.Contradicts(h.Timeline, h.epoch):
		why = "the watchers are new"
	case len(h.servers) > 0 && !slices.Contains(h.servers, server.UUID) && server.Master != "" && !promoted &&
		!h.gtids.Empty() && h.gtids.OfServer(server.Master).Empty():
		why = fmt.Sprintf("%s is the master without a promotion, as after a restore", server.Master)
	default:
		return "", nil
	}
	undecided := func(reason string) (string, error) { return "", fmt.Errorf("%w (%s): %s", ErrUndecided, why, reason) }
	switch replica := server.hasSource(); {
	case chain.Wait != "":
		return undecided(chain.Wait)
	case lost.Empty() && !reused: // the new timeline gives up nothing
	case server.Executed.Empty():
		return undecided("it is empty. Restore it, or use another store")
	case chain.Epoch != 0 && !replica:
		return undecided("it does not replicate")
	case replica && h.gtids.Contains(server.Executed) && server.Fresh.IsZero() && !reused:
		return undecided("it has not caught up with its source")
	case chain.Watched && chain.Epoch == 0 && h.gtids.Common(server.Executed).Empty():
		return undecided("it has none of them, and no watcher confirms that it belongs to the product")
	}
	return why, nil
}

// findForkPoint returns the timeline in heads that shares the most GTIDs with the server, and those GTIDs. parent is 0 if none shares any.
// reused is true if the server has a different transaction under the last stored GTID.
func findForkPoint(heads []timelineHead, server State, reused bool) (parent uint64, fork gtidset.Set) {
	for i, h := range heads {
		shared := h.gtids.Common(server.Executed)
		if reused || !h.gtids.Minus(shared).OfServer(server.Master).Empty() {
			// The master gives out GTIDs for the second time, so only what precedes the server's log is known to be the same.
			shared = shared.Minus(shared.OfServer(server.Master).Minus(server.Purged))
		}
		if shared.Count() > fork.Count() || i == len(heads)-1 && !shared.Empty() && shared.Equal(fork) && shared.Equal(h.gtids) {
			parent, fork = h.Number, shared
		}
	}
	return parent, fork
}
