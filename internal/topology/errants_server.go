package topology

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// ServerErrants is the part of Errants that needs only one server's record.
type ServerErrants struct{ server *Server }

// Errants returns what is recorded about the server's errant GTIDs.
func (s *Server) Errants() ServerErrants { return ServerErrants{s} }

// Harmless returns the errant transactions that were read, and change neither rows nor definitions.
func (e ServerErrants) Harmless() gtidset.Set { return e.server.Harmless }

// WithRows returns the errant transactions that were read, and are not harmless.
func (e ServerErrants) WithRows() gtidset.Set { return e.server.Real }

// Reused returns the GTIDs under which the server may hold other transactions than its chain.
func (e ServerErrants) Reused() gtidset.Set { return e.server.ReusedGTIDs }

// Skipped returns the GTIDs that the server counts as executed without having their rows.
func (e ServerErrants) Skipped() gtidset.Set { return e.server.Skipped }

// Filtered returns the errant transactions whose rows a filter may have kept out of the binary log.
func (e ServerErrants) Filtered() gtidset.Set { return e.server.Filtered }

// changedRows reports whether these errant transactions of the server are known to change rows or definitions. A read gives one result
// for a whole set: if the master has part of that set by now, the rest may be harmless.
func (e ServerErrants) changedRows(errant gtidset.Set) bool {
	return errant.Count() > MaxErrantToRead || !e.server.Real.Empty() && errant.Contains(e.server.Real)
}

// copyFrom takes all sets from an earlier record of the server.
func (e ServerErrants) copyFrom(known Server) {
	s := e.server
	s.ReusedGTIDs, s.Harmless, s.Real, s.Filtered, s.Skipped = known.ReusedGTIDs, known.Harmless, known.Real, known.Filtered, known.Skipped
}
