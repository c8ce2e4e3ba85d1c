package topology

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// PeerReplacement is a request to replace the data of a standby's master by a clone of the peer. Like a Replacement, it is checked when
// it is planned, and again just before the data is erased.
type PeerReplacement struct {
	Chain  Chain
	Master Facts
	Peer   PeerView
	// Saved holds the master's transactions that are in the object store, or will be before its data is erased.
	Saved gtidset.Set
}

// Surplus returns the master's transactions that a clone of the peer would lack. Those that were recorded count even if the peer has
// since committed empty transactions under their GTIDs.
func (r PeerReplacement) Surplus() gtidset.Set {
	writer, _ := r.Chain.Site.Writer(r.Peer)
	recorded := r.Chain.Site.Errants().WithRows().Union(r.Chain.Site.Errants().Unread()).Common(r.Master.Executed)
	if master, _ := r.Chain.At(Master); master.Replaced(r.Master) {
		recorded = gtidset.Set{}
	}
	return r.Chain.Errants().SurplusOver(writer, r.Master.Executed).Union(recorded)
}

// Donor returns the host of the peer to clone, or "".
func (r PeerReplacement) Donor() string {
	for _, h := range r.Chain.Site.SafeSources(r.Peer, gtidset.Set{}) {
		if mysqlversion.Parse(h.Version).ClonesWith(mysqlversion.Parse(r.Master.Version)) {
			return h.Addr
		}
	}
	return ""
}

// Objections returns all reasons against the clone.
func (r PeerReplacement) Objections() (out []Objection) {
	site, master := r.Chain.Site, r.Chain.Master()
	writer, writes := site.Writer(r.Peer)
	switch {
	case !writes:
		return []Objection{hardObjection("%s", site.WhyNoMaster(r.Peer))}
	case r.Chain.Policy.Rebuild == RebuildNever:
		return []Objection{hardObjection("the policy of %s says rebuild: never", r.Chain.Product)}
	case r.Donor() == "":
		return []Objection{hardObjection("no host of %s can be cloned: it must be an acker without errant transactions, or a master "+
			"without semi-sync, and CLONE needs the series of %s (MySQL %s)", site.Peer, master, r.Master.Version)}
	case r.Master.cloneUnfinished():
		return nil
	}
	if !r.Master.Executed.Empty() && WithoutBatons(r.Master.Executed.Common(writer.Executed)).Empty() {
		out = append(out, softObjection("%s shares no history with %s: it may be another product's master", writer.Addr, master))
	}
	if lost := r.Surplus().Minus(r.Saved); !lost.Empty() {
		server, _ := r.Chain.At(Master)
		o := softObjection("%s that %s lacks cannot be saved, for the binary log of %s %s: %s", Transactions(lost.Count()), site.Peer,
			master, server.whyUnsavable(r.Master), lost)
		o.Lost = lost
		out = append(out, o)
	}
	return out
}

// NeedsCopyOfPeer reports whether the master of a standby cannot be fed as it is. The master must answer.
func (p *Assessment) NeedsCopyOfPeer() bool {
	mf := p.masterFacts()
	safe := p.Chain.Site.SafeSources(p.Peer, mf.HeldWithFeed())
	purged := len(safe) > 0 && (mf.Feed == nil || mf.Feed.IO != On) &&
		!slices.ContainsFunc(safe, func(h PeerHost) bool { return mf.HeldWithFeed().Contains(h.Purged) })
	tested := p.Chain.Site.Exercise // even without a GTID, as with sql_log_bin = 0
	filtered := p.Chain.Site.LogFilter != ""
	return tested || filtered || purged || !p.SameMaster() || mf.cloneUnfinished() || p.master.CloneMark != "" || p.master.Doubt != nil ||
		mf.Feed != nil && mf.Feed.SQLError != "" || p.forkedFromPeer() || p.whyMasterLostOwn() != "" ||
		!PeerReplacement{Chain: p.Chain, Master: *mf, Peer: p.Peer}.Surplus().Empty()
}
