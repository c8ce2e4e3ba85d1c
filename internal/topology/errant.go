package topology

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// Surplus returns the transactions in the server's relay log that would be errant once executed. facts and master are the probes of s and
// of the master.
func (c Chain) Surplus(s Server, facts, master Facts) gtidset.Set {
	return c.Errants().At(s, facts.Drained(), master).Minus(facts.Executed)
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
