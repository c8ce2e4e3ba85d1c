package dump

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// errBlocked says that a lock was not granted within a second (maxWriteStall).
var errBlocked = fmt.Errorf("a session holds a lock: %w", ErrBusy)

// maxWriteStall is the longest that writes on a writable server are blocked, including the wait for the lock.
const maxWriteStall = time.Second

// openViewsUnderLock opens the read views under FLUSH TABLES WITH READ LOCK, and returns the prepared XA transactions. unversioned are the
// tables without MVCC. The flush makes every later use of a table wait for the statements that have it open, even after the lock is given
// up, so the flush is not tried while a long statement runs.
func (p *point) openViewsUnderLock(ctx context.Context, unversioned []snapshot.Table) (prepared []string, err error) {
	if who, err := describeBlockers(ctx, p.control); err != nil { // any other session would list the backup lock of control
		return nil, err
	} else if len(who) > 0 {
		return nil, errBlocked
	}
	began := time.Now()
	bounded, cancel := context.WithTimeoutCause(ctx, maxWriteStall, fmt.Errorf("lock against writes: %w", errBlocked))
	defer cancel()
	defer func() {
		if err != nil {
			err = errors.Join(err, killSession(ctx, p.cfg, p.control))
		}
	}()
	if err := p.control.exec(bounded, lockReadSQL); err != nil {
		return nil, wrapLockError("lock against writes", err)
	}
	if err := p.lockNonMVCC(bounded, unversioned); err != nil {
		return nil, err
	}
	if prepared, err = p.openReadViews(bounded, false); err != nil {
		return nil, err
	}
	if err := p.control.exec(bounded, unlockReadSQL); err != nil {
		return nil, err
	}
	p.about.Stall = time.Since(began)
	return prepared, nil
}

// killSession kills a session that waits for a lock: the server would not notice a closed connection, and others queue behind it. It
// completes even if ctx is cancelled.
func killSession(ctx context.Context, cfg mysql.Config, s *session) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	other, err := connect(ctx, cfg)
	if err != nil {
		return err
	}
	defer other.close()
	err = other.exec(ctx, fmt.Sprintf(killSQL, s.conn.GetConnectionID()))
	if errorNumber(err) == errNoSuchThread {
		return nil
	}
	return err
}

// describeBlockers returns a text for each session that has held a lock for a long time.
func describeBlockers(ctx context.Context, s *session) (who []string, err error) {
	rows, err := s.rows(ctx, blockersSQL)
	if err != nil {
		return nil, fmt.Errorf("who holds locks: %w", err)
	}
	for _, row := range rows {
		who = append(who, fmt.Sprintf("session %s of %s (%s, for %s s)", row[0], row[1], row[3], row[2]))
	}
	return who, nil
}

// withBlockers adds to an error the sessions that hold the lock, and the prepared XA transactions: they keep their locks
// without a session.
func withBlockers(ctx context.Context, cfg mysql.Config, err error) error {
	s, connectErr := connect(ctx, cfg)
	if connectErr != nil {
		return err
	}
	defer s.close()
	who, _ := describeBlockers(ctx, s)
	xids, _ := s.rows(ctx, preparedSQL)
	for _, row := range xids {
		who = append(who, describePrepared(row))
	}
	if len(who) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s", err, strings.Join(who, ", "))
}

// describePrepared describes a prepared XA transaction (a row of XA RECOVER), with the statements that would end it.
func describePrepared(row []string) string {
	data := strings.TrimPrefix(row[3], "0x")
	length, _ := strconv.Atoi(row[1]) // the server's number
	global, branch := data[:min(2*length, len(data))], data[min(2*length, len(data)):]
	text, _ := hex.DecodeString(global)
	return fmt.Sprintf("the prepared XA transaction %q (XA COMMIT or XA ROLLBACK X'%s',X'%s',%s ends it)", text, global, branch, row[0])
}

// wrapLockError adds op to err, and wraps errBlocked if the error is a lock timeout.
func wrapLockError(op string, err error) error {
	switch errorNumber(err) {
	case errLockWait, errInstanceLocked:
		return fmt.Errorf("%s: %w: %w", op, errBlocked, err)
	}
	return fmt.Errorf("%s: %w", op, err)
}

// Error numbers of the MySQL 9.7 Error Message Reference.
const (
	errDatabaseDenied = 1044
	errNoSuchThread   = 1094
	errLockWait       = 1205
	errDeadlock       = 1213
	errInterrupted    = 1317
	errInstanceLocked = 3857 // an applier cannot be stopped: another copy is being begun
)
