package topology

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// Errant returns the transactions that server s, probed as facts, has and the master will never have, or has with other content. The two
// may have been probed in either order, so these do not count: the master's own transactions, which may be waiting for an acknowledgement;
// those received over the link that a new master still has; and the GTIDs that the master is filling with empty transactions
// (Chain.Burning). That last exception applies to a server in rotation or freshly cloned, unless the server has reused an old errant GTID
// of its own. Transactions that were read and found to change nothing do not count either.
func (c Chain) Errant(s Server, facts, master Facts) gtidset.Set {
	errant := c.withoutImported(facts.Executed.WithoutServer(master.UUID).Minus(master.Held()), master)
	errant = c.WithoutEarly(errant, facts)
	copied := s.Replaced(facts)
	if s.Standing == In || copied {
		errant = errant.Minus(c.Burning.WithoutServer(facts.UUID).Union(c.Harmless()))
	}
	if copied {
		return errant
	}
	return errant.Union(facts.Executed.Common(s.ReusedGTIDs)).Minus(s.Harmless)
}

// Surplus returns the transactions in the server's relay log that would be errant once executed. facts and master are the probes of s and
// of the master.
func (c Chain) Surplus(s Server, facts, master Facts) gtidset.Set {
	return c.Errant(s, facts.Drained(), master).Minus(facts.Executed)
}

// UnsavedError reports that some errant transactions could not be saved, because no binary log has them. The rest were saved.
type UnsavedError struct {
	// Set holds the transactions that were not saved.
	Set gtidset.Set
	// Where describes where the other transactions were saved, and how many they are.
	Where string
}

// Error describes which transactions could not be saved.
func (u *UnsavedError) Error() string { return u.Where }

// Replaced reports whether a clone has completed at the server since its rebuild began.
func (s Server) Replaced(facts Facts) bool {
	return s.CloneMark != "" && facts.Clone != nil && facts.Clone.State == CloneCompleted && facts.Clone.Begun != s.CloneMark
}

// GivenAgain returns the transactions that a rebuilt server committed under GTIDs that it had used before the rebuild. Another server may
// hold the earlier transactions with the same GTIDs.
func (c Chain) GivenAgain(f Facts) gtidset.Set {
	return f.Executed.Minus(f.Purged).OfServer(f.UUID).Common(c.Retired)
}

// withoutImported removes from set the transactions that the master replicates from outside the chain. Like its own, they can reach a
// replica before the master shows them.
func (c Chain) withoutImported(set gtidset.Set, master Facts) gtidset.Set {
	if set.Empty() {
		return set
	}
	imported := master.Imported
	if s, _ := c.At(Master); s.UUID == master.UUID && c.FedFromOutside(s, &master) {
		imported = imported.Union(master.Link.Received)
	}
	for _, s := range c.Servers {
		imported = imported.WithoutServer(s.UUID)
	}
	return set.WithoutOrigins(imported)
}
