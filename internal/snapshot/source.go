package snapshot

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Source is a MySQL server that a snapshot can be taken from.
type Source interface {
	// Open creates a consistent read view, with one session for each worker. It stops the server's applier meanwhile, and restarts it before
	// it returns, even on an error.
	Open(ctx context.Context, workers int) (Point, error)
}

// Untouched returns the tables of an earlier snapshot that nothing has changed up to the GTIDs of about. It may be asked again for later
// GTIDs.
type Untouched func(ctx context.Context, about PointInfo) (map[TableID]Table, error)

// SparingSource is a Source that need not open every table.
type SparingSource interface {
	// OpenSparing is Open, but takes the definitions of the untouched tables as they are given. Reading one gives ErrBlocksServer.
	OpenSparing(ctx context.Context, workers int, untouched Untouched) (Point, error)
}

// OpenSparing opens a read view, and spares the untouched tables if source can. untouched may be nil.
func OpenSparing(ctx context.Context, source Source, workers int, untouched Untouched) (Point, error) {
	if sparing, can := source.(SparingSource); can {
		return sparing.OpenSparing(ctx, workers, untouched)
	}
	return source.Open(ctx, workers)
}

// ErrBrokenTable means that a table turned out to be damaged while it was read. The Source leaves it out of its next read view.
var ErrBrokenTable = errors.New("the table is damaged")

// Point is a consistent read view of a server at one GTID set. It does not change, however long it is read.
type Point interface {
	// About describes the read view. Its stall time and warnings may grow while the tables are read.
	About() PointInfo
	// Schema returns all definitions and accounts as of the read view.
	Schema(ctx context.Context) (Schema, error)
	// Estimate returns a table's approximate size in bytes. It is only good enough to read the largest tables first.
	Estimate(t Table) int64
	// Ranges splits a table into at most n gapless key ranges that can be read in parallel. It returns one unbounded range for a table
	// without an integer key, and none for a table whose rows belong to another table or server.
	Ranges(ctx context.Context, t Table, n int) ([]Range, error)
	// Slices is Ranges for more kinds of keys. It serves only to read faster: in a rare collation, its ranges overlap.
	Slices(ctx context.Context, t Table, n int) ([]Range, error)
	// Read calls yield with each row of a range, in key order if the key is an integer one. A row is valid only during the call. Workers are
	// numbered from 0, and each reads one range at a time.
	Read(ctx context.Context, worker int, t Table, r Range, yield func(row []byte) error) error
	// Done releases a table that is completely read, so that the server may change it. After the last table, an error means that the data read
	// cannot be trusted.
	Done(ctx context.Context, t Table) error
	Close() error
}

// ErrBlocksServer means that a snapshot was abandoned, because it held a table that the server was waiting for and could not read it in
// time. A Source gives up only a few times in a row for the same table.
var ErrBlocksServer = errors.New("the snapshot gave way")

// Staleness says that a replica was behind its source when a snapshot was taken.
type Staleness struct {
	// Why is a clause about the server, such as "its applier is stopped".
	Why string
	// Current is when the master had the data that the replica has now. It is zero if the replica does not know.
	Current time.Time
}

// PointInfo describes a consistent read view: its GTID set, server, time and warnings.
type PointInfo struct {
	// GTIDs is exactly the set of transactions that the view contains.
	GTIDs gtidset.Set
	// UUID and Version identify the server.
	UUID, Version string
	// At is when the server had this data, by this machine's clock.
	At time.Time
	// Stale is nil unless the master already had newer data at that time.
	Stale *Staleness
	// Stall is how long the applier was stopped or, on a writable server, how long writes were blocked.
	Stall time.Duration
	// Warnings describe what the view cannot capture exactly.
	Warnings []string
}

// Range is the rows of a table with After < key <= Upto. A nil bound is open.
type Range struct{ After, Upto RowKey }

// Progress is the progress of a running snapshot.
type Progress struct {
	ID string
	// Tables is the total number of tables, and Done the number that are completely read.
	Tables, Done int
	// Rows and Bytes count what was read from the server. Stored counts the compressed bytes written.
	Rows, Bytes, Stored int64
	// Estimate is the server's estimate of the total bytes to read.
	Estimate int64
	Elapsed  time.Duration
}
