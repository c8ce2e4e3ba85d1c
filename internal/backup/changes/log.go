package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var _ binlog.Log = (*Reader)(nil)

// Follow passes the events of all transactions not in without to yield, and keeps following the binary log as it grows. It calls idle
// whenever it has caught up.
func (r *Reader) Follow(ctx context.Context, without gtidset.Set, yield func(binlog.Event) error, idle func() error) error {
	var stream event.BoundaryTracker
	err := r.config.ReadBinlog(ctx, without, func(raw []byte) (bool, error) {
		step, err := stream.Next(raw)
		if err != nil {
			return false, err
		}
		if step.Artificial && !step.Format {
			return true, nil
		}
		e := binlog.Event{Raw: raw, Format: step.Format, Begins: step.Begins, GTID: step.GTID, Committed: step.Committed, Ends: step.Ends}
		return true, yield(e)
	}, func() (bool, error) { return true, idle() })
	if mysql.IsPurged(err) {
		return fmt.Errorf("%w: %w", binlog.ErrPurged, err)
	}
	return err
}

// State returns which transactions the server has, and how current they are. A replica is known to be current as of its source's last
// heartbeat, because the source sends one only when it has nothing else to send. Without running replication, it is not known how current a
// replica is.
func (r *Reader) State(ctx context.Context) (s binlog.State, err error) {
	db := open(r.config)
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	defer conn.Close()
	// The link first: what it had received is in the set that is read after it, or it is not all executed.
	link, err := readLink(ctx, conn)
	if err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	var executed, purged string
	if err := conn.QueryRowContext(ctx, setsSQL).Scan(&s.UUID, &executed, &purged, &s.Writable, &s.SuperReadOnly); err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	if s.Executed, err = gtidset.Parse(executed); err != nil {
		return s, err
	}
	if s.Purged, err = gtidset.Parse(purged); err != nil {
		return s, err
	}
	now := time.Now().UTC()
	if link == nil {
		s.Master, s.Fresh = s.UUID, now
		return s, nil
	}
	if s.Mutual, err = hasReplica(ctx, conn, link.source); err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	s.Master, s.Disconnected, s.Relayed = link.source, !link.receives, !s.Mutual && link.sourceRelays(s.Executed)
	switch backlog := !s.Executed.Contains(link.received); {
	case backlog && !link.applies:
		s.Behind = "its applier is stopped (START REPLICA starts it)"
	case backlog && link.delayed:
		s.Behind = "it applies with a delay (SOURCE_DELAY)"
	case !backlog && link.receives && link.heartbeatAge.Valid:
		s.Fresh = now.Add(-time.Duration(link.heartbeatAge.Int64) * time.Microsecond)
	}
	return s, nil
}

// hasReplica reports whether the server with this UUID is connected as a replica. It returns false if the server refuses the query.
func hasReplica(ctx context.Context, cn *sql.Conn, uuid string) (has bool, err error) {
	var unused, replica sql.NullString
	err = conn.EachRow(ctx, cn, replicasSQL, []any{&unused, &unused, &unused, &unused, &replica}, func() {
		has = has || uuid != "" && replica.String == uuid
	})
	if err != nil && conn.Denied(err) {
		return false, nil
	}
	return has, err
}

// replicationLink is the state of a replica's connection to its source.
type replicationLink struct {
	source                     string // the source's UUID
	receives, applies, delayed bool   // the receiver runs; the applier runs; SOURCE_DELAY is set
	received                   gtidset.Set
	// queued is the GTID that was received last; empty before the first since the server started.
	queued       string
	heartbeatAge sql.NullInt64 // microseconds
}

// sourceRelays reports whether the replica's source seems to be a replica itself, passing on another server's transactions. executed is the
// replica's gtid_executed.
func (l *replicationLink) sourceRelays(executed gtidset.Set) bool {
	if origin, _, is := strings.Cut(l.queued, ":"); is {
		return origin != l.source
	}
	return !executed.Empty() && executed.OfServer(l.source).Empty()
}

// readLink reads the state of the replication link. It returns nil if the server is not a replica.
func readLink(ctx context.Context, conn *sql.Conn) (*replicationLink, error) {
	var l replicationLink
	var received string
	var queued sql.NullString
	err := conn.QueryRowContext(ctx, linkSQL).Scan(&l.source, &l.receives, &received, &queued, &l.heartbeatAge, &l.applies, &l.delayed)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	l.queued = queued.String
	l.received, err = gtidset.Parse(received)
	return &l, err
}
