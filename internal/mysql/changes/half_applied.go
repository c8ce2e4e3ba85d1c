package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// A statement on a table without transactions, such as MyISAM, can fail after it has changed rows. MySQL then counts its GTID as executed.

// stopApplier stops replication, and notes a transaction that the applier has left half applied. Only then is its last error certain.
func (r *replay) stopApplier(ctx context.Context) error {
	if err := r.exec(ctx, stopReplicaSQL); err != nil {
		return err
	}
	var number int
	var message, gtid string
	if err := r.db.QueryRowContext(ctx, applierErrorSQL).Scan(&number, &message, &gtid); errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	executed, err := r.executed(ctx)
	if err == nil {
		_, err = r.noteHalfApplied(ctx, executed, number, message, gtid)
	}
	return err
}

// executed returns the server's gtid_executed.
func (r *replay) executed(ctx context.Context) (topology.GTIDSet, error) {
	var version, executed string
	if err := r.db.QueryRowContext(ctx, serverSQL).Scan(&version, &executed); err != nil {
		return topology.GTIDSet{}, err
	}
	return topology.ParseGTIDSet(executed)
}

// noteHalfApplied reports whether the transaction gtid, at which the applier failed with this error, counts as executed. It then names its
// tables as wrong.
func (r *replay) noteHalfApplied(ctx context.Context, executed topology.GTIDSet, number int, message, gtid string) (bool, error) {
	failed, err := topology.ParseGTIDSet(gtid)
	if err != nil || failed.Empty() || !executed.Contains(failed) {
		return false, nil
	}
	t, err := r.findTransaction(ctx, r.all.Minus(failed), func(transaction) bool { return true })
	if err != nil || len(t.tables) == 0 && reachOf(t.statement) == reachNone {
		return false, err
	}
	n := snapshot.Note{Differs: true, Doubt: true, Text: fmt.Sprintf("ROWS ARE WRONG: %s. That table has no transactions, so the change "+
		"is there in part. A snapshot from after it has the right rows", newStoppedError(t, number, message))}
	if len(t.tables) == 0 {
		return true, r.addDifference(ctx, n)
	}
	for _, id := range t.tables {
		n.Of = "table " + id.String()
		if err := r.addDifference(ctx, n); err != nil {
			return true, err
		}
	}
	return true, nil
}
