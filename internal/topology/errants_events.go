package topology

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Reading is what a server's binary log has shown of its errant transactions.
type Reading struct {
	// Harmless changed neither rows nor definitions. Errant did, or may have.
	Harmless, Errant gtidset.Set
	// Filtered are those of Errant whose rows a filter may have kept out of the log.
	Filtered gtidset.Set
	// Unread are still in the feed's relay log.
	Unread gtidset.Set
	// Absent are the servers that could not be asked what they hold under the GTIDs of Harmless.
	Absent []string
}

// RecordRead records a reading of the named replica's errant transactions. A saved GTID that it has given again is its own again.
func (e Errants) RecordRead(name string, r Reading) {
	e.chain.Retired, e.chain.Burning = e.chain.Retired.Minus(r.Harmless), e.chain.Burning.Union(r.Harmless)
	e.markReused(r.Harmless, func(s Server) bool { return slices.Contains(r.Absent, s.Name) })
	e.update(name, func(s *Server) {
		s.Harmless, s.Real, s.ReusedGTIDs = s.Harmless.Union(r.Harmless), r.Errant, s.ReusedGTIDs.Minus(r.Harmless)
		s.Filtered = s.Filtered.Union(r.Filtered).Minus(r.Harmless)
	})
}

// RecordSaved records that these transactions of the named server are in the store. Harmless ones stay so: other servers hold them too.
func (e Errants) RecordSaved(name string, set gtidset.Set) {
	e.chain.Retired = e.chain.Retired.Union(set.Minus(e.Harmless()))
	if e.chain.Site != nil && name == e.chain.Master() { // a clone of the peer replaces its data, and its replicas keep what it saved
		e.markReused(set, func(s Server) bool { return s.Seat != Master })
	}
}

// RecordReplaced records that a clone has replaced the named server's data. undone are burned GTIDs that only this server had.
func (e Errants) RecordReplaced(name string, undone gtidset.Set) {
	e.update(name, func(s *Server) { s.Skipped = gtidset.Set{} })
	if server, _ := e.chain.Server(name); e.chain.Site != nil {
		e.chain.UpdateSite(func(site *Site) { site.Own = site.Own.WithoutServer(server.UUID) })
		e.forgetBurn(undone)
	}
}

// RecordChecked records that no server holds these saved transactions, except perhaps the absent ones.
func (e Errants) RecordChecked(set gtidset.Set, absent []string) {
	e.chain.Burning = e.chain.Burning.Union(set)
	e.markReused(set, func(s Server) bool { return slices.Contains(absent, s.Name) })
}

// RecordBurned records that the named master has committed empty transactions under these GTIDs.
func (e Errants) RecordBurned(name string, set gtidset.Set) {
	c := e.chain
	c.Retired, c.Burning, c.Burned = c.Retired.Minus(set), c.Burning.Minus(set), c.Burned.Union(set)
	c.UpdateServers(func(s *Server) { s.Harmless = s.Harmless.Minus(set) })
	if master, _ := c.Server(name); c.Standby() {
		own := set.OfServer(master.UUID)
		c.UpdateSite(func(site *Site) { site.Own, site.Unread = site.Own.Union(own), site.Unread.Minus(own) })
	}
}

// RecordInRotation records that the named server was proved to have nothing errant.
func (e Errants) RecordInRotation(name string) {
	e.update(name, func(s *Server) { s.Errants().copyFrom(Server{Skipped: s.Skipped}) })
}

// RecordSkipped records that the named server is about to count these GTIDs as executed, without their rows.
func (e Errants) RecordSkipped(name string, set gtidset.Set) {
	e.update(name, func(s *Server) { s.Skipped, s.ReusedGTIDs = s.Skipped.Union(set), s.ReusedGTIDs.Minus(set) })
}

// RecordAdopted records the errant and skipped GTIDs that a master brings along.
func (e Errants) RecordAdopted(set gtidset.Set) { e.chain.Adopted = e.chain.Adopted.Union(set) }

// RecordPromoted follows a change of master. Where another server has the rows of GTIDs that the new master skipped, they are errant from
// now on, so that no rebuild replaces them unasked. With pardon the chain now has rows that were errant: all servers are read again.
func (e Errants) RecordPromoted(pardon bool) {
	master, _ := e.chain.At(Master)
	e.chain.UpdateServers(func(s *Server) {
		s.ReusedGTIDs, s.Skipped = s.ReusedGTIDs.Union(master.Skipped.Minus(s.Skipped)), s.Skipped.Minus(master.Skipped)
		if !pardon {
			return
		}
		if s.Real = (gtidset.Set{}); s.Seat == Master {
			s.CloneMark, s.ReusedGTIDs = "", gtidset.Set{}
		}
	})
}

// forgetBurn makes GTIDs saved again whose empty transactions a clone has removed. A write would take them, and pass for an empty one.
func (e Errants) forgetBurn(gone gtidset.Set) {
	e.chain.Burned, e.chain.Retired = e.chain.Burned.Minus(gone), e.chain.Retired.Union(gone)
}

// markReused makes the set errant at the chosen servers, whatever their master has.
func (e Errants) markReused(set gtidset.Set, chosen func(Server) bool) {
	e.chain.UpdateServers(func(s *Server) {
		if chosen(*s) {
			s.ReusedGTIDs = s.ReusedGTIDs.Union(set)
		}
	})
}

func (e Errants) update(name string, change func(*Server)) {
	e.chain.UpdateServers(func(s *Server) {
		if s.Name == name {
			change(s)
		}
	})
}
