// Package verify compares the data of a chain's replicas with the master's while the master takes writes. It writes nothing
// and stops nothing.
//
// A replica is read after it has applied all that the master had when the master was read. Rows that match then are equal.
// Rows that do not may have been written in between, so a difference counts only when it is seen under a lock at the master.
package verify

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Server is one MySQL server. Each call has a timeout of its own, and calls may be concurrent.
type Server interface {
	// Check returns the server's UUID. The error is a *DeniedError when the account may not read everything.
	Check(ctx context.Context) (uuid string, err error)
	// Tables lists the tables outside the system schemas.
	Tables(ctx context.Context) (map[Name]Listing, error)
	// Activity reads the counters by which the load of a dump is noticed.
	Activity(ctx context.Context) (Activity, error)
	// Recent lists the tables that were created since a time; with written, also those that were written.
	Recent(ctx context.Context, since time.Time, written bool) (map[Name]Listing, error)
	// Describe returns a table's definition; it is empty when there is no such table.
	Describe(ctx context.Context, name Name) (Table, error)
	// Catalog reads all objects by a few queries, for which no write waits.
	Catalog(ctx context.Context) (Catalog, error)
	// Source reads the statements that make a view, a stored program, time zones, or a table's checks or partitions.
	Source(ctx context.Context, o Object) (Source, error)
	// Position returns a GTID set with every transaction whose rows can be seen or locked. It may include some that are about to commit.
	Position(ctx context.Context) (gtidset.Set, error)
	// Await waits up to MaxLockTime, and reports whether the set is applied. It fails if the set is not applied and replication is stopped.
	Await(ctx context.Context, set gtidset.Set) (bool, error)
	// Bound returns the key of the nth row after the given key, or nil if there are fewer rows.
	Bound(ctx context.Context, t Table, after Key, n int) (Key, error)
	// Sum returns the checksum of the first limit rows of a range.
	Sum(ctx context.Context, t Table, r Range, limit int) (Sum, error)
	// Rows returns the keys and checksums of the first limit rows of a range, in key order.
	Rows(ctx context.Context, t Table, r Range, limit int) ([]Row, error)
	// Row returns the checksum of one row, which need not exist.
	Row(ctx context.Context, t Table, key Key) (Sum, error)
	// Snapshot opens a consistent read view of a table, to be read later.
	Snapshot(ctx context.Context, t Table) (Snapshot, error)
	// Lock keeps the row of a key from being written, or the whole table when key is nil. The server ends the lock by itself
	// after a second. unlock fails unless the lock was held all the time.
	Lock(ctx context.Context, t Table, key Key) (unlock func() error, err error)
	Close()
}

// Snapshot is a consistent read view of one table.
type Snapshot interface {
	// Sum reads the table and ends the snapshot.
	Sum(ctx context.Context) (Sum, error)
	Close()
}

// MaxLockTime is the longest that a lock at the master is held.
const MaxLockTime = 500 * time.Millisecond

// ErrBusy is wrapped by errors that other sessions' work on a table caused. Another try may succeed.
var ErrBusy = errors.New("the table is too busy")

// DeniedError says that the account lacks privileges.
type DeniedError struct {
	// Grants are the GRANT statements for the missing privileges.
	Grants string
}

func (e *DeniedError) Error() string {
	return "the control account lacks privileges: run as root at the master: " + e.Grants
}

// Range is the rows after one key, up to and including another. A nil key leaves that end open.
type Range struct{ After, UpTo Key }

// Sum is the checksum of some rows, whatever their order.
type Sum struct {
	Rows int
	Hash string
}

// Row is the key and the checksum of one row.
type Row struct {
	Key  Key
	Hash string
}
