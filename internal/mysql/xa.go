package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// PreparedXA counts the XA transactions that are prepared. It waits half a second for a moment without any, because an application
// commits its own at once. It implements reach.Server.
func (s *Server) PreparedXA(ctx context.Context) (n int, err error) {
	err = s.withReadSession(ctx, "list XA transactions", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		xids, err := preparedXA(ctx, cn)
		for began := time.Now(); err == nil && len(xids) > 0 && time.Since(began) < 500*time.Millisecond; {
			retry.Sleep(ctx, 10*time.Millisecond)
			xids, err = preparedXA(ctx, cn)
		}
		if n = len(xids); !isXARecoverDenied(err) {
			return err
		}
		if ended, err := writersEnd(ctx, cn); ended || err != nil {
			return err
		}
		return fmt.Errorf("a transaction stays open, and the control account may not see whether it is a prepared one. Run at the master: "+
			"GRANT %s ON *.* TO %s", conn.XAPrivilege, conn.Grantee(s.cfg.Account))
	})
	return n, err
}

// writersEnd reports whether all transactions that have changed a table by now end within half a second. A prepared one keeps its locks.
func writersEnd(ctx context.Context, cn *sql.Conn) (bool, error) {
	var open []uint64
	for round := range 11 {
		var id uint64
		var still []uint64
		err := conn.EachRow(ctx, cn, writersSQL, []any{&id}, func() {
			if round == 0 || slices.Contains(open, id) {
				still = append(still, id)
			}
		})
		if open = still; err != nil || len(open) == 0 {
			return err == nil, err
		}
		retry.Sleep(ctx, 50*time.Millisecond)
	}
	return false, nil
}

// preparedXA lists the prepared XA transactions, as XIDs in the syntax of XA COMMIT and XA ROLLBACK.
func preparedXA(ctx context.Context, cn *sql.Conn) ([]string, error) {
	rows, err := cn.QueryContext(ctx, recoverXASQL)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var xids []string
	for rows.Next() {
		var format int64
		var global, branch uint8
		var data []byte
		if err := rows.Scan(&format, &global, &branch, &data); err != nil {
			return nil, err
		}
		if int(global)+int(branch) != len(data) {
			return nil, fmt.Errorf("XA RECOVER shows %d bytes for an XID of %d and %d", len(data), global, branch)
		}
		xids = append(xids, fmt.Sprintf("X'%x',X'%x',%d", data[:global], data[global:], format))
	}
	return xids, rows.Err()
}

// isXARecoverDenied reports whether err means that the account lacks XA_RECOVER_ADMIN. XA RECOVER returns a generic error for that.
func isXARecoverDenied(err error) bool {
	return conn.ErrorNumber(err) == conn.CodeXAFailed || conn.Denied(err)
}

// rollBackXA ends the prepared XA transactions of a server whose data CLONE is dropping: they survive restarts, and CLONE waits for their
// locks. It must not run before the drop begins: a server whose clone is refused keeps its data, and still needs them for their XA COMMIT.
// Nothing is written to the binary log, so the server gets no GTID of its own.
func rollBackXA(ctx context.Context, cn *sql.Conn) error {
	xids, err := preparedXA(ctx, cn)
	if err != nil || len(xids) == 0 {
		return err
	}
	defer discardConn(cn) // no other statement may run without the binary log
	if err := exec(ctx, cn, unloggedSessionSQL); err != nil {
		return err
	}
	for _, xid := range xids {
		err = errors.Join(err, exec(ctx, cn, fmt.Sprintf(rollBackXASQL, xid)))
	}
	return err
}

// checkXA refuses a clone that would drop half of the data and then wait for XA transactions that the account cannot list. At a
// read-only server whose applier is stopped, hardly anything else holds write locks.
func (s *Server) checkXA(ctx context.Context, cn *sql.Conn) error {
	if _, err := preparedXA(ctx, cn); !isXARecoverDenied(err) {
		return err
	}
	var locked bool
	if err := cn.QueryRowContext(ctx, writeLocksSQL).Scan(&locked); err != nil || !locked {
		return err
	}
	return fmt.Errorf("tables are locked, probably by a prepared XA transaction, and the control account lacks %s. As root at this "+
		"server: SET sql_log_bin = 0; XA RECOVER; then XA ROLLBACK for each. For the next time, at the master: GRANT %[1]s ON *.* TO %s",
		conn.XAPrivilege, conn.Grantee(s.cfg.Account))
}

// discardConn ends a session, so that it does not return to its pool.
func discardConn(cn *sql.Conn) { _ = cn.Raw(func(any) error { return driver.ErrBadConn }) }
