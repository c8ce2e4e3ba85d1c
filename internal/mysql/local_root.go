package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// LocalRoot logs in as root without a password at a Unix socket, as auth_socket lets the system's root do.
type LocalRoot struct{}

const (
	localRootTimeout   = 10 * time.Second
	readCommitDelaySQL = `SELECT @@GLOBAL.binlog_group_commit_sync_delay, @@GLOBAL.binlog_group_commit_sync_no_delay_count`
	// isRelaxedByFailoverdSQL knows failoverd's accounts by the names that it gives them. 8.0. Privilege: SELECT on performance_schema.
	isRelaxedByFailoverdSQL = isRelaxedSQL + ` AND EXISTS (SELECT 1 FROM performance_schema.variables_info
 WHERE VARIABLE_NAME = 'sync_binlog' AND SET_USER LIKE 'failoverd%')`
)

// CommitDelay reads the server's current group commit delay.
func (r LocalRoot) CommitDelay(ctx context.Context, socket string) (d topology.CommitDelay, err error) {
	err = r.withSession(ctx, socket, func(ctx context.Context, db *sql.DB) error {
		return db.QueryRowContext(ctx, readCommitDelaySQL).Scan(&d.Micros, &d.Count)
	})
	return d, err
}

// SetCommitDelay sets the group commit delay until the server restarts.
func (r LocalRoot) SetCommitDelay(ctx context.Context, socket string, d topology.CommitDelay) error {
	return r.withSession(ctx, socket, func(ctx context.Context, db *sql.DB) error {
		_, err := db.ExecContext(ctx, fmt.Sprintf(commitDelaySQL, d.Micros, d.Count))
		return err
	})
}

// RestoreSyncs makes a server that skips its syncs sync each commit again, until it restarts. Unless whoever is true, it does so only if
// an account of failoverd has switched them off. restored is false if nothing was changed.
func (r LocalRoot) RestoreSyncs(ctx context.Context, socket string, whoever bool) (restored bool, err error) {
	isDue := isRelaxedByFailoverdSQL
	if whoever {
		isDue = isRelaxedSQL
	}
	err = r.withSession(ctx, socket, func(ctx context.Context, db *sql.DB) error {
		if err := db.QueryRowContext(ctx, isDue).Scan(&restored); err != nil || !restored {
			return err
		}
		_, err := db.ExecContext(ctx, strictSyncsSQL)
		return err
	})
	return restored, err
}

// withSession calls do with a connection as root, without a password, to the local server's Unix socket, within localRootTimeout.
func (LocalRoot) withSession(ctx context.Context, socket string, do func(context.Context, *sql.DB) error) error {
	ctx, cancel := context.WithTimeout(ctx, localRootTimeout)
	defer cancel()
	cfg := conn.Login{Addr: socket, Account: Account{User: "root"}}.DriverConfig()
	cfg.Net = "unix"
	db := sql.OpenDB(conn.NewConnector(cfg))
	defer db.Close()
	if err := do(ctx, db); err != nil {
		return fmt.Errorf("as root at %s: %w", socket, err)
	}
	return nil
}
