package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// gtidOwner matches the session ID that follows each GTID in gtid_owned.
var gtidOwner = regexp.MustCompile(`#\d+`)

// Logged returns the server's UUID, and the GTIDs that are executed or being committed. It implements reach.Server. A GTID moves
// atomically from gtid_owned to gtid_executed, so the two are read in that order.
func (s *Server) Logged(ctx context.Context) (uuid string, logged gtidset.Set, err error) {
	err = s.withReadSession(ctx, "read what is logged", s.cfg.StatusTimeout, func(ctx context.Context, conn *sql.Conn) error {
		var owned, executed string
		if err := conn.QueryRowContext(ctx, ownedSQL).Scan(&owned); err != nil {
			return err
		}
		if err := conn.QueryRowContext(ctx, positionSQL).Scan(&uuid, &executed); err != nil {
			return err
		}
		committing, err := gtidset.Parse(gtidOwner.ReplaceAllString(owned, ""))
		if err != nil {
			return fmt.Errorf("gtid_owned: %w", err)
		}
		logged, err = gtidset.Parse(executed)
		logged = logged.Union(committing)
		return err
	})
	return uuid, logged, err
}

// SetCommitDelay sets the group commit delay, which throttles writes. It implements reach.Server. It is sent several times a second to a
// master that may just have frozen, so the call waits only briefly, and does not kill its session after a timeout: a setting that arrives
// late is seen and corrected.
func (s *Server) SetCommitDelay(ctx context.Context, d topology.CommitDelay) error {
	return s.withReadSession(ctx, "set commit delay", s.cfg.Timeout/8, func(ctx context.Context, conn *sql.Conn) error {
		return exec(ctx, conn, fmt.Sprintf(commitDelaySQL, d.Micros, d.Count))
	})
}

// SetSyncs turns the disk sync at each commit on or off. It turns the sync off only at a read-only server. It implements reach.Server. It
// waits only briefly, for the leader sends it between two looks at the master.
func (s *Server) SetSyncs(ctx context.Context, on bool) error {
	statement := relaxSyncsSQL
	if on {
		statement = strictSyncsSQL
	}
	return s.withWriteSession(ctx, "set syncs", s.cfg.Timeout/4, func(ctx context.Context, conn *sql.Conn) error {
		return exec(ctx, conn, statement)
	})
}

// FlushLogs syncs the redo log and the binary log. It implements reach.Server.
func (s *Server) FlushLogs(ctx context.Context) error {
	return s.withWriteSession(ctx, "flush logs", 2*s.cfg.Timeout, func(ctx context.Context, conn *sql.Conn) error {
		return exec(ctx, conn, flushLogsSQL)
	})
}
