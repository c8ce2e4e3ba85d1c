package topology

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// Errants owns a chain's sets of errant GTIDs. They are stored in Chain, Server and Site, and only the files errants*.go read or change
// them. A rebuilt or rewound server keeps its server_uuid, and would give the GTIDs of its errant transactions again. So each such GTID
// takes one of two ways, until the master has *burned* it: committed an empty transaction under it.
//
//	unread ─RecordRead─┬─► harmless ──────────────────────────────────────────────┬─RecordBurned─► burned
//	                   └─► errant ─RecordSaved─► saved ─RecordChecked─► checked ──┘
//
//	unread    in no set: At computes it from the probes
//	harmless  Server.Harmless and Chain.Burning
//	errant    Server.Real
//	saved     Chain.Retired
//	checked   Chain.Retired and Chain.Burning; Server.ReusedGTIDs of each server that could not be asked
//	burned    Chain.Burned
//
// A standby commits nothing of its own, so it puts the burn off: see errants_site.go.
type Errants struct{ chain *Chain }

// Errants returns the owner of the chain's errant GTIDs. Its Record methods change c, and no other copy of the chain.
func (c *Chain) Errants() Errants { return Errants{c} }

// At returns the transactions that server s, probed as facts, has and the master will never have, or has with other content. The two
// may have been probed in either order, so these do not count: the master's own transactions, which may be waiting for an acknowledgement;
// those received over the link that a new master still has; and the GTIDs that the master is filling with empty transactions
// (Chain.Burning). That last exception applies to a server in rotation or freshly cloned, unless the server has reused an old errant GTID
// of its own. Transactions that were read and found to change nothing do not count either.
func (e Errants) At(s Server, facts, master Facts) gtidset.Set {
	errant := e.chain.withoutImported(facts.Executed.WithoutServer(master.UUID).Minus(master.Held()), master)
	errant = e.WithoutEarly(errant, facts)
	copied := s.Replaced(facts)
	if s.Standing == In || copied {
		errant = errant.Minus(e.chain.Burning.WithoutServer(facts.UUID).Union(e.Harmless()))
	}
	if copied {
		return errant
	}
	return errant.Union(facts.Executed.Common(s.ReusedGTIDs)).Minus(s.Harmless)
}

// Unaccounted returns the transactions that a replica has executed and that its master is not known to have. It serves while the master
// is gone. seen is what the master had at its last probe, which counts where the journal has no record, as with durability async. With
// neither, it knows only of reused GTIDs.
func (e Errants) Unaccounted(s Server, f Facts, seen gtidset.Set) gtidset.Set {
	master, _ := e.chain.At(Master)
	known := e.chain.knownOnMaster()
	if known.Empty() {
		known = seen
	}
	if known.Empty() || master.UUID == "" {
		return f.Executed.Common(s.ReusedGTIDs)
	}
	return e.At(s, f, Facts{UUID: master.UUID, Executed: known.Union(e.chain.Burned)})
}

// WithoutMaster returns the part of Unaccounted that is certainly errant: it was committed at a replica of the chain, or found to
// be errant before. What has any other origin may have reached the master in its last seconds, as by a channel or from mysqlbinlog.
func (e Errants) WithoutMaster(s Server, f Facts, seen gtidset.Set) gtidset.Set {
	all := e.Unaccounted(s, f, seen)
	if all.Empty() {
		return all
	}
	certain := all.OfServer(f.UUID).Union(s.ReusedGTIDs)
	for _, other := range e.chain.Servers {
		certain = certain.Union(all.OfServer(other.UUID)).Union(other.Real)
	}
	return all.Common(certain)
}

// Harmless returns the GTIDs of errant transactions that changed no rows or definitions. The master has yet to commit empty transactions
// under them.
func (e Errants) Harmless() gtidset.Set { return e.chain.Burning.Minus(e.chain.Retired) }

// Saved returns the GTIDs whose transactions are in the store, and which are not burned yet.
func (e Errants) Saved() gtidset.Set { return e.chain.Retired }

// Burnable returns the GTIDs that are harmless or checked. Replicas receive their empty transactions before the master shows them.
func (e Errants) Burnable() gtidset.Set { return e.chain.Burning }

// Burned returns the GTIDs under which a master has committed empty transactions.
func (e Errants) Burned() gtidset.Set { return e.chain.Burned }

// Expendable returns the GTIDs whose transactions may be erased: they are saved, or harmless.
func (e Errants) Expendable() gtidset.Set { return e.chain.Retired.Union(e.chain.Burning) }

// Empty returns the GTIDs that stand for empty transactions at the master, or are about to.
func (e Errants) Empty() gtidset.Set { return e.chain.Burned.Union(e.chain.Burning) }

// Reserved returns the GTIDs that no new write may take. They may arrive in any order.
func (e Errants) Reserved() gtidset.Set { return e.Empty().Union(e.chain.Retired) }

// Adopted returns the errant and skipped GTIDs that masters brought along in forced failovers.
func (e Errants) Adopted() gtidset.Set { return e.chain.Adopted }

// FormerOf returns the GTIDs of the errant transactions that the server with this UUID had created before it was rebuilt.
func (e Errants) FormerOf(uuid string) gtidset.Set {
	return e.chain.Retired.Union(e.chain.Burned).OfServer(uuid)
}

// EmptyAt returns the GTIDs that are known to change no data at the server.
func (e Errants) EmptyAt(s Server) gtidset.Set {
	empty := e.Empty().Union(s.Harmless).Minus(s.Real)
	if e.chain.Standby() {
		empty = empty.Union(e.chain.Site.Harmless)
	}
	return empty.Minus(s.ReusedGTIDs)
}

// GivenAgain returns the transactions that a rebuilt server committed under GTIDs that it had used before the rebuild. Another server may
// hold the earlier transactions with the same GTIDs.
func (e Errants) GivenAgain(f Facts) gtidset.Set {
	return f.Executed.Minus(f.Purged).OfServer(f.UUID).Common(e.chain.Retired)
}

// TakenBack returns the GTIDs that the server has committed although a rewind removed them from its binary log. No other server can get
// them, and none needs to: they were never acknowledged.
func (e Errants) TakenBack(f Facts) gtidset.Set {
	return f.Purged.Common(e.chain.Retired).OfServer(f.UUID)
}

// SavedByRewind returns the server's purged transactions that are known to be in the store. At a standby none are: it burns a retired GTID
// only before it writes, so a later transaction may have that GTID.
func (e Errants) SavedByRewind(f Facts) gtidset.Set {
	if e.chain.Standby() {
		return gtidset.Set{}
	}
	return e.TakenBack(f)
}
