package restore

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Target is a MySQL server that a snapshot is loaded into. It loads rows in named batches, called pieces.
// Its methods may be called concurrently for different tables or pieces.
type Target interface {
	// Begin prepares the server and returns what an earlier attempt of the same job has done. It refuses a server that is
	// incompatible or holds other data.
	Begin(ctx context.Context, job Job) (Checkpoint, error)
	// Create creates a table and its database. If bytes, the size of its rows, is large, it may leave secondary indexes to Index.
	Create(ctx context.Context, t snapshot.Table, bytes int64) error
	// Load inserts rows and records the piece as done, in one transaction if the engine has transactions. It fails if the server
	// would change a value.
	Load(ctx context.Context, t snapshot.Table, piece string, rows Rows) error
	// Apply deletes the rows whose keys are in deletes, then inserts or replaces those in upserts. Like Load, it records the piece as done.
	Apply(ctx context.Context, t snapshot.Table, piece string, deletes, upserts Rows) error
	// Count returns the number of rows in a table.
	Count(ctx context.Context, t snapshot.TableID) (int64, error)
	// Index builds the indexes that Create left out.
	Index(ctx context.Context, t snapshot.Table) error
	// Finish creates all other objects and the accounts, sets the executed GTIDs, and leaves the server read-only. The notes
	// tell the operator what differs from the backup or needs attention.
	Finish(ctx context.Context) (notes []snapshot.Note, err error)
	// Close ends the sessions. A server whose restore is unfinished stays read-only.
	Close() error
}

// Rows is an iterator: it calls yield with each encoded row and stops at the first error. yield must not keep row after it returns.
type Rows func(yield func(row []byte) error) error

// Job describes what to load into a Target: the snapshot's name, schema and GTIDs.
type Job struct {
	ID      string // the snapshot's name, followed by what is left out
	Version string // MySQL version of the server that was backed up
	Schema  snapshot.Schema
	// Partial means that only the tables of Schema are restored, into a server that may hold others. Accounts and GTIDs are not
	// restored, and the server is not made read-only.
	Partial bool
	// Others lists the backup's tables that are not restored, if Partial is set.
	Others []snapshot.Table
	// Grants has the GRANT statements of the accounts that are not restored, if Partial is set.
	Grants []string
	// Notes has the warnings known in advance, if Partial is set. The target reports them before it changes anything.
	Notes []snapshot.Note
	// WithoutAccounts is true if accounts are not restored. The target then adds no note about the server's existing accounts.
	WithoutAccounts bool
	// At is the time of the snapshot. Objects are created with the session's clock set to it.
	At    time.Time
	GTIDs gtidset.Set
	// Temporary is true for a server from which a part is copied afterwards.
	Temporary bool
}

// Checkpoint records, for each table, what an interrupted restore has already done.
type Checkpoint map[snapshot.TableID]*TableCheckpoint

// TableCheckpoint records whether a table is created and indexed, and which of its pieces are loaded.
type TableCheckpoint struct {
	Created bool
	Indexed bool
	Pieces  map[string]bool
}
