package binlog

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Log reads the binary log of a running server.
type Log interface {
	// State returns the server's GTID sets and replication state. The log holds the executed transactions that are not purged.
	State(ctx context.Context) (State, error)
	// Follow calls yield with the events of all transactions except those in without, in log order, and then waits for new ones. It calls idle
	// whenever it has caught up. It returns the first error of a callback or its own; ErrPurged means that the log lacks a part.
	Follow(ctx context.Context, without gtidset.Set, yield func(Event) error, idle func() error) error
}

// ErrPurged says that a server no longer has a part of its binary log.
var ErrPurged = errors.New("the server no longer has that part of its binary log")

// State is the replication state of the backed-up server: its GTID sets, its source and how current it is.
type State struct {
	// UUID identifies the server. Master is its source's UUID, or its own if it has no source, or "" until a replica reaches its source.
	UUID, Master     string
	Executed, Purged gtidset.Set
	// Fresh is a time at which the source had nothing that Executed lacks, or zero if unknown. A server without a source is always up to date.
	// In a Log that a Witness wraps, the chain's master takes the place of the source.
	Fresh time.Time
	// Behind is the reason why Fresh is unknown, such as "its applier is stopped". It is empty for a lag that passes by itself.
	Behind string
	// Disconnected is true if the server has a source but receives nothing. Relayed is true if the source did not itself commit the last
	// transaction that it sent, so that the source may be a replica.
	Disconnected, Relayed bool
	// Mutual is true if the source also replicates from this server, as in a master-master pair.
	Mutual bool
	// Writable is true if read_only is off.
	Writable, SuperReadOnly bool

	// Only a Witness, which compares the server with its master, sets the remaining fields. Local has a replica's transactions that no master
	// committed. Errant is the part of Local that may have changed rows or definitions.
	Local, Errant gtidset.Set
	Quarantined   bool
	Role          snapshot.Role
}

// hasSource reports whether the server replicates from another.
func (s State) hasSource() bool { return s.Master != s.UUID }

// ownGTIDs returns the transactions that the server committed itself.
func (s State) ownGTIDs() gtidset.Set { return s.Executed.OfServer(s.UUID) }
