package changes

import (
	"context"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// A statement on a table without transactions, such as MyISAM, can fail after it has changed rows. MySQL then counts its GTID as executed.
// No later attempt would come past it again, so the replay finishes it at once, also without RepairRows.

func (r *replay) tablesWithoutTransactions(ctx context.Context) (ids []snapshot.TableID, err error) {
	var id snapshot.TableID
	err = conn.EachRow(ctx, r.db, withoutTransactionsSQL, []any{&id.Database, &id.Name}, func() { ids = append(ids, id) })
	return ids, err
}

// stopApplier stops replication, and settles what the applier has left half applied. Only then are its errors certain.
func (r *replay) stopApplier(ctx context.Context) error {
	if err := r.exec(ctx, stopReplicaSQL); err != nil {
		return err
	}
	_, err := r.settleFailures(ctx)
	return err
}

// otherWorkerFailed is the error of a worker that may not commit, because an earlier transaction has failed.
const otherWorkerFailed = 3030

// applierFailure is the error of one of the applier's threads. gtid is empty for the coordinator.
type applierFailure struct {
	number        int
	message, gtid string
}

// settleFailures settles the failed transactions that have changed rows for good, and reports whether there are any. Each worker may
// have one.
func (r *replay) settleFailures(ctx context.Context) (some bool, err error) {
	var failures []applierFailure
	var f applierFailure
	err = conn.EachRow(ctx, r.db, applierErrorsSQL, []any{&f.number, &f.message, &f.gtid}, func() { failures = append(failures, f) })
	if err != nil || len(failures) == 0 {
		return false, err
	}
	executed, err := r.executed(ctx)
	if err != nil {
		return false, err
	}
	for _, f := range failures {
		settle := r.settleHalfApplied
		if f.number == otherWorkerFailed {
			settle = r.settleFollower
		}
		half, err := settle(ctx, executed, f)
		if err != nil {
			return some, err
		}
		some = some || half
	}
	return some, nil
}

// executed returns the server's gtid_executed.
func (r *replay) executed(ctx context.Context) (gtidset.Set, error) {
	var version, executed string
	if err := r.db.QueryRowContext(ctx, serverSQL).Scan(&version, &executed); err != nil {
		return gtidset.Set{}, err
	}
	return gtidset.Parse(executed)
}

// settleHalfApplied reports whether a failed transaction counts as executed. It then finishes it, or else names its tables as wrong.
func (r *replay) settleHalfApplied(ctx context.Context, executed gtidset.Set, f applierFailure) (bool, error) {
	failed, err := gtidset.Parse(f.gtid)
	if err != nil || failed.Empty() || !executed.Contains(failed) || isForeignKeyError(f.number) { // passForeignKey has committed that one
		return false, nil
	}
	if r.finished.Contains(failed) {
		return true, nil
	}
	t, err := r.findTransaction(ctx, r.all.Minus(failed), func(transaction) bool { return true })
	if err != nil || len(t.tables) == 0 && reachOf(t.statement) == reachNone {
		return false, err
	}
	var stopped error = newStoppedError(t, f.number, f.message)
	if len(t.tables) > 0 && (f.number == keyNotFound || f.number == duplicateEntry) {
		if err = r.finishHalfApplied(ctx, t, f.message); err == nil {
			r.finished = r.finished.Union(failed)
			return true, nil
		}
		stopped = fmt.Errorf("%w, and %w", stopped, err)
	}
	return true, r.noteHalfApplied(ctx, t, stopped)
}

// noteHalfApplied names the tables of transaction t as wrong. stopped says why it is not whole.
func (r *replay) noteHalfApplied(ctx context.Context, t transaction, stopped error) error {
	if ctx.Err() != nil { // the clean-up tries again
		return ctx.Err()
	}
	n := snapshot.Note{Differs: true, Doubt: true, Text: fmt.Sprintf("ROWS ARE WRONG: %s. That table has no transactions, so the change "+
		"is there in part. A snapshot from after it has the right rows", stopped)}
	if len(t.tables) == 0 {
		return r.addDifference(ctx, n)
	}
	for _, id := range t.tables {
		n.Of = "table " + id.String()
		if err := r.addDifference(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// settleFollower finishes a transaction that was stopped for another's failure and could not be rolled back, and reports whether it did.
// The applier would change those rows twice. One that counts as executed was stopped at its COMMIT, and is whole.
func (r *replay) settleFollower(ctx context.Context, executed gtidset.Set, f applierFailure) (bool, error) {
	stopped, err := gtidset.Parse(f.gtid)
	if err != nil || stopped.Empty() || executed.Contains(stopped) {
		return false, nil
	}
	lasting, err := r.tablesWithoutTransactions(ctx)
	if err != nil || len(lasting) == 0 {
		return false, err
	}
	t, err := r.findTransaction(ctx, r.all.Minus(stopped), func(transaction) bool { return true })
	if err != nil || !slices.ContainsFunc(t.tables, func(id snapshot.TableID) bool { return slices.Contains(lasting, id) }) {
		return false, err
	}
	if err := r.finishHalfApplied(ctx, t, ""); err != nil {
		return false, r.noteHalfApplied(ctx, t, fmt.Errorf("the server gave up transaction %s, and %w", stopped, err))
	}
	return true, r.exec(ctx, fmt.Sprintf(skipSQL, stopped))
}

// finishHalfApplied gives the tables the rows that transaction t left, however far the applier came. message is the applier's.
func (r *replay) finishHalfApplied(ctx context.Context, t transaction, message string) error {
	tables, err := r.readTransaction(ctx, t)
	if err != nil || len(tables) == 0 {
		return err
	}
	for _, m := range tables {
		note := r.noteKeyless
		if failedAt(m.id, message) {
			note = r.noteRepair
		}
		if err := note(ctx, m.id); err != nil {
			return err
		}
	}
	return r.writeImages(ctx, tables[0].format, gtidset.Set{}, func(w *imageWriter) error {
		for _, m := range tables {
			w.delete(m, m.written)
			w.replace(m)
		}
		return w.err
	})
}
