package dump

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// maxLag is the replication lag up to which a replica's data counts as current.
const maxLag = 10 * time.Second

// replicaState is a replica's replication state when a snapshot is opened. Times are zero where the server does not know them.
type replicaState struct {
	applies, receives bool // the applier runs; the receiver is connected
	// backlog is true if the replica has received transactions that the snapshot lacks.
	backlog bool
	// committed is when the last applied transaction was committed at the master, and applied is when the replica applied it.
	committed, applied time.Time
	heartbeat          time.Time // the source's last heartbeat
}

// staleness returns why and since when the replica's data is behind its source, or nil if it is current.
func (r replicaState) staleness() *snapshot.Staleness {
	s := &snapshot.Staleness{Current: r.committed}
	switch {
	case r.receives && !r.backlog:
		return nil
	case !r.applies:
		s.Why = "its applier is stopped (START REPLICA starts it)"
	case !r.receives:
		s.Why = "it is not connected to its source (SHOW REPLICA STATUS says why)"
	case r.applied.Sub(r.committed) > maxLag:
		s.Why = "its applier lags behind"
	default:
		return nil
	}
	if !r.backlog && !r.committed.IsZero() && r.heartbeat.After(r.committed) {
		s.Current = r.heartbeat
	}
	return s
}

// readStaleness records whether the server is a replica that is behind. The appliers must be stopped; paused is true if the snapshot
// stopped them.
func (p *point) readStaleness(ctx context.Context, paused bool) error {
	rows, err := p.control.rows(ctx, replicationSQL)
	if err != nil {
		return fmt.Errorf("state of replication: %w", err)
	}
	if len(rows) == 0 {
		return nil
	}
	row := rows[0]
	received, err := gtidset.Parse(row[1])
	if err != nil {
		return err
	}
	r := replicaState{applies: paused, receives: row[0] == "ON", backlog: !p.about.GTIDs.Contains(received), heartbeat: parseMicros(row[2]),
		committed: parseMicros(row[3]), applied: parseMicros(row[4])}
	if p.about.Stale = r.staleness(); p.about.Stale == nil && !paused {
		p.about.Warnings = append(p.about.Warnings, "the server's applier is stopped, so later changes will not be backed up: "+
			"START REPLICA starts it")
	}
	return nil
}

// parseMicros converts microseconds since 1970. It returns the zero time for 0 and NULL.
func parseMicros(micros string) time.Time {
	if n, err := strconv.ParseInt(micros, 10, 64); err == nil && n > 0 {
		return time.UnixMicro(n)
	}
	return time.Time{}
}
