package binlog

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// Log reads the binary log of a running server.
type Log interface {
	// State says what the server has. The log holds what is executed and not purged.
	State(ctx context.Context) (State, error)
	// Follow gives the events of all transactions but those in without to yield, in the
	// order of the log, and goes on with what is written later. Each time there is no
	// more for the moment it calls idle. It ends with the first error of either, or of
	// its own: ErrPurged when the log lacks what was asked for.
	Follow(ctx context.Context, without topology.GTIDSet, yield func(Event) error, idle func() error) error
}

// ErrPurged says that a server no longer has a part of its binary log.
var ErrPurged = errors.New("the server no longer has that part of its binary log")

// State is the replication state of the backed-up server: its GTID sets, its source and how current it is.
type State struct {
	// Master is the UUID of its source, or its own if it has none. It is empty while a replica has not reached its source.
	UUID, Master     string
	Executed, Purged topology.GTIDSet
	// Fresh says that Executed has everything that the server's source had at that time; zero when that is not known. A
	// server without a source is always up to date. A Witness says this of the master instead.
	Fresh time.Time
	// Behind is a clause on why Fresh is not known, such as "its applier is stopped". It is empty for a lag that passes by itself.
	Behind string
	// Disconnected says that it has a link and receives nothing. Relayed says that its source has not itself committed the last
	// transaction that it sent, so that the source may be a replica.
	Disconnected, Relayed bool
	// Mutual says that its source also replicates from it, as in a master-master pair.
	Mutual bool
	// Writable says that read_only is off.
	Writable, SuperReadOnly bool

	// The rest is known to a Witness only. Local are the transactions of a replica that no master committed. Errant are those of
	// them that may have changed rows or definitions.
	Local, Errant topology.GTIDSet
	Quarantined   bool
	Role          snapshot.Role
}

func (s State) hasSource() bool { return s.Master != s.UUID }

// ownGTIDs returns the transactions that the server committed itself.
func (s State) ownGTIDs() topology.GTIDSet { return s.Executed.OfServer(s.UUID) }
