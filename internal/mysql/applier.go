package mysql

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// stopApplier runs statement, which stops the applier. MySQL refuses that under LOCK INSTANCE FOR BACKUP: the applier is killed then, which
// rolls back its open transaction, and the backup goes on.
func stopApplier(ctx context.Context, cn *sql.Conn, statement string) error {
	return stopOrKill(ctx, cn, statement, coordinatorSQL)
}

// stopOrKill is stopApplier for any channel. The query coordinator names its applier's session.
func stopOrKill(ctx context.Context, cn *sql.Conn, statement, coordinator string) error {
	if err := exec(ctx, cn, statement); conn.ErrorNumber(err) != conn.CodeLockedForBackup {
		return err
	}
	if err := killApplier(ctx, cn, coordinator); err != nil {
		return err
	}
	if err := exec(ctx, cn, statement); conn.ErrorNumber(err) != conn.CodeLockedForBackup {
		return err
	}
	return nil // some versions refuse also when it does not run
}

// killPartialTransaction kills an applier that is stuck in a partly received transaction, because the receiver has stopped. STOP REPLICA
// would wait a minute for the rest; KILL rolls the partial transaction back at once. Complete transactions have been executed or are still
// in the relay log. The applier shows error 1756 until it is started again. START REPLICA repairs what that error warns of, because with
// GTIDs it knows what is executed.
func killPartialTransaction(ctx context.Context, cn *sql.Conn) error {
	return killApplier(ctx, cn, partialApplierSQL)
}

// killApplier kills the applier session whose ID the query returns, if any, and waits until the query returns no row.
func killApplier(ctx context.Context, cn *sql.Conn, query string) error {
	var coordinator uint64
	err := cn.QueryRowContext(ctx, query).Scan(&coordinator)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := killIfExists(ctx, cn, killSQL, coordinator); err != nil {
		return err
	}
	for {
		err := cn.QueryRowContext(ctx, query).Scan(&coordinator)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		if err != nil {
			return err
		}
		if !retry.Sleep(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
}
