package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

var _ binlog.Log = (*Reader)(nil)

// Follow implements binlog.Log.
func (r *Reader) Follow(ctx context.Context, without topology.GTIDSet, yield func(binlog.Event) error, idle func() error) error {
	var stream transactions
	err := r.config.ReadBinlog(ctx, without, func(raw []byte) (bool, error) {
		step, err := stream.event(raw)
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

// State implements binlog.Log. A replica's state is as fresh as its source's last heartbeat, because the source sends
// one only when it has nothing else to send. Without a running link the state is not known.
func (r *Reader) State(ctx context.Context) (s binlog.State, err error) {
	db, err := open(r.config)
	if err != nil {
		return s, err
	}
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	defer conn.Close()
	// The link first: what it had received is in the set that is read after it, or it is not all executed.
	link, err := linkOf(ctx, conn)
	if err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	var executed, purged string
	if err := conn.QueryRowContext(ctx, setsSQL).Scan(&s.UUID, &executed, &purged); err != nil {
		return s, fmt.Errorf("state of the binary log: %w", err)
	}
	if s.Executed, err = topology.ParseGTIDSet(executed); err != nil {
		return s, err
	}
	if s.Purged, err = topology.ParseGTIDSet(purged); err != nil {
		return s, err
	}
	if s.Master = s.UUID; link != nil {
		s.Master = link.source
	}
	switch now := time.Now().UTC(); {
	case link == nil:
		s.Fresh = now
	case link.running && s.Executed.Contains(link.received):
		s.Fresh = now.Add(-link.heartbeatAge)
	}
	return s, nil
}

// link is how a replica hears from its source.
type link struct {
	source       string // its UUID
	running      bool
	received     topology.GTIDSet
	heartbeatAge time.Duration
}

// linkOf is nil for a server that is no replica.
func linkOf(ctx context.Context, conn *sql.Conn) (*link, error) {
	var source, state, received string
	var age sql.NullInt64
	err := conn.QueryRowContext(ctx, linkSQL).Scan(&source, &state, &received, &age)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	l := &link{source: source, running: state == "ON" && age.Valid, heartbeatAge: time.Duration(age.Int64) * time.Microsecond}
	l.received, err = topology.ParseGTIDSet(received)
	return l, err
}
