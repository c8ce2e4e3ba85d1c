package snapshot

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Source is a MySQL server that a snapshot can be taken from.
type Source interface {
	// Open fixes a Point with so many sessions to read it. The server's applier stands
	// still for as long as that takes, and runs again before Open returns, whatever it
	// returns.
	Open(ctx context.Context, workers int) (Point, error)
}

// Point is a consistent read view of a server at one GTID set. It does not change, however long it is read.
type Point interface {
	// About may say more of Stall and Warnings once the tables are read.
	About() PointInfo
	// Schema is everything but the rows, at the same point.
	Schema(ctx context.Context) (Schema, error)
	// Estimate is about how large a table is, bytes: good enough to begin with the
	// largest, and for nothing else.
	Estimate(t Table) int64
	// Ranges cuts a table into at most n ranges that leave no gap and can be read side
	// by side. It gives one without bounds for a table that is not Seekable, and none for
	// one whose rows are another table's or another server's.
	Ranges(ctx context.Context, t Table, n int) ([]Range, error)
	// Read gives the canonical rows of a range to yield, in the order of the key if the
	// table is Seekable. Workers are numbered from 0, and each reads one range at a time.
	// A row is only good during the call.
	Read(ctx context.Context, worker int, t Table, r Range, yield func(row []byte) error) error
	// Done says that nothing more is read of a table, so that the server may change it. After the last table, an error says
	// that what was read cannot be trusted.
	Done(ctx context.Context, t Table) error
	Close() error
}

// ErrBlocksServer means that a snapshot was abandoned, because the server was waiting for a table that could not be read in time. A
// Source does that only a few times in a row for one table.
var ErrBlocksServer = errors.New("the snapshot gave way")

// Staleness says that a replica was behind its source when a snapshot was taken.
type Staleness struct {
	// Why is a clause about the server, such as "its applier is stopped".
	Why string
	// Current is when the master had this data. It is zero if the server does not know.
	Current time.Time
}

// PointInfo describes a consistent read view: its GTID set, server, time and warnings.
type PointInfo struct {
	// GTIDs is exactly what the point holds.
	GTIDs topology.GTIDSet
	// UUID and Version are the server's.
	UUID, Version string
	// At is when the server had the data of the point, by the own clock.
	At time.Time
	// Stale is nil unless the master had newer data by then.
	Stale *Staleness
	// Stall is for how long the applier stood still, or, at a server that takes writes,
	// for how long those waited.
	Stall time.Duration
	// Warnings are sentences on what the point cannot hold exactly.
	Warnings []string
}

// Range is the rows of a table with After < key <= Upto. A nil bound is open.
type Range struct{ After, Upto RowKey }
