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

	"github.com/failoverd/failoverd/internal/topology"
)

// Server is one MySQL server. Each call has a timeout of its own, and calls may be concurrent.
type Server interface {
	// Check returns the server's UUID. The error is a *DeniedError when the account may not read everything.
	Check(ctx context.Context) (uuid string, err error)
	// Tables lists the tables outside the system schemas.
	Tables(ctx context.Context) (map[Name]Listing, error)
	// Describe returns a table's definition; it is empty when there is no such table.
	Describe(ctx context.Context, name Name) (Table, error)
	// Position has every transaction whose rows can be seen or locked, and may have some that are about to commit.
	Position(ctx context.Context) (topology.GTIDSet, error)
	// Await waits up to MaxLockTime until the set is applied, and says whether it is. It fails when it is not and replication is stopped.
	Await(ctx context.Context, set topology.GTIDSet) (bool, error)
	// Bound is the key of the nth row after a key, nil when there are fewer.
	Bound(ctx context.Context, t Table, after Key, n int) (Key, error)
	// Sum is the checksum of the first rows of a range.
	Sum(ctx context.Context, t Table, r Range, limit int) (Sum, error)
	// Rows are the first rows of a range, in the order of the key.
	Rows(ctx context.Context, t Table, r Range, limit int) ([]Row, error)
	// Row is the checksum of one row, which need not exist.
	Row(ctx context.Context, t Table, key Key) (Sum, error)
	// Snapshot keeps a whole table as it is now, to be read later.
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

// ErrBusy is wrapped when the work of others was in the way. Another try may succeed.
var ErrBusy = errors.New("the table is too busy")

// DeniedError says that the account lacks privileges.
type DeniedError struct {
	// Grants are the statements that give them.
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
