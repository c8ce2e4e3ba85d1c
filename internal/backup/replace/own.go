package replace

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file gives tables their rows under their own name, as own_plan.go has decided.

// createMissing creates each missing table with its rows, unless an earlier attempt has.
func (l *Live) createMissing(ctx context.Context, cn *sql.Conn, p *placement) error {
	present, err := readTables(ctx, cn)
	if err != nil {
		return err
	}
	for _, m := range p.Moves {
		if !m.creates() || !hasKey(present, m.Work) || hasKey(present, m.Own.Spare) || hasKey(present, m.To) {
			continue
		}
		if err := l.markBegun(ctx, cn); err != nil {
			return err
		}
		if err := l.createWithRows(ctx, cn, m); err != nil {
			return fmt.Errorf("create %s: %w", m.To, err)
		}
	}
	return nil
}

// createWithRows creates one missing table. If the server refuses that, the work table gets its checks back, to be renamed into place.
func (l *Live) createWithRows(ctx context.Context, cn *sql.Conn, m tableMove) error {
	for _, item := range m.Own.Checks {
		name, _ := sqltext.CutCheck(item)
		if err := alterStep(m.Work, "DROP CHECK "+sqltext.Identifier(name), errNoCheck).run(ctx, cn); err != nil {
			return err
		}
	}
	refusal, err := l.createAndHide(ctx, cn, m)
	if err != nil {
		return err
	}
	if refusal == nil {
		// A replica that takes work tables and ignores this table judges the last RENAME TABLE by Spare, and so must have one.
		like := fmt.Sprintf(createLikeSQL, sqltext.Identifier(m.Own.Spare.Name), sqltext.Identifier(m.Work.Name))
		return step{In: m.To.Database, SQL: like}.run(ctx, cn)
	} else if !isRefusal(refusal) {
		return refusal
	}
	l.notify(renamedNote(m.To, refusal.Error()))
	for _, item := range m.Own.Checks {
		if err := alterStep(m.Work, "ADD "+item, 0).run(ctx, cn); err != nil {
			return err
		}
	}
	return nil
}

// isRefusal reports whether the server would answer the same statement with this error again.
func isRefusal(err error) bool {
	n := conn.ErrorNumber(err)
	return n != 0 && n != errLockWait && n != errDeadlock && !slices.Contains(load.ServerWideErrors, n)
}

// createAndHide runs CREATE TABLE … SELECT, which is one transaction also at the replicas. MySQL refuses it under LOCK TABLES, and
// clients must not write to the table before it has its keys and triggers. So cn holds it up at the work table, until a RENAME TABLE to
// Spare waits for the new name. That goes before all clients. refusal is the error of the CREATE TABLE.
func (l *Live) createAndHide(ctx context.Context, cn *sql.Conn, m tableMove) (refusal, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchTimeout)
	defer cancel()
	l.server.Pool().SetMaxOpenConns(max(l.opts.Workers+1, 4)) // cn, the two statements, and one that watches them
	if err := conn.Exec(ctx, cn, fmt.Sprintf(lockTablesSQL, m.Work.Quoted())); err != nil {
		return nil, err
	}
	create := l.server.FitEncryption(m.Own.Create) + fmt.Sprintf(selectSQL, m.Own.Columns, sqltext.Identifier(m.Work.Name))
	created, err := l.startWaiting(ctx, step{In: m.To.Database, SQL: create})
	hidden, taken := func() error { return nil }, false
	if err == nil {
		taken, err = conn.Value[bool](ctx, cn, hasTableSQL, m.To.Database, m.To.Name)
	}
	if err == nil && !taken {
		names := sqltext.Identifiers([]string{m.To.Name, m.Own.Spare.Name}, " TO ")
		hidden, err = l.startWaiting(ctx, step{In: m.To.Database, SQL: fmt.Sprintf(renameSQL, names)})
	}
	err = errors.Join(err, conn.Exec(ctx, cn, unlockSQL))
	refusal = created()
	if hiding := hidden(); refusal == nil {
		err = errors.Join(err, hiding)
	}
	return refusal, err
}

// queueTimeout is how long a statement may take to reach the lock that it is meant to wait for.
const queueTimeout = 10 * time.Second

// startWaiting starts a statement in another session, and returns when it waits for a table or has ended. result waits for its end.
func (l *Live) startWaiting(ctx context.Context, s step) (result func() error, err error) {
	ids, ended := make(chan uint64, 1), make(chan struct{})
	var failure error
	go func() {
		defer close(ended)
		failure = l.server.WithSession(ctx, func(other *sql.Conn) error {
			id, err := conn.Value[uint64](ctx, other, sessionIDSQL)
			if err != nil {
				return err
			}
			ids <- id
			return s.run(ctx, other)
		})
	}()
	result = func() error { <-ended; return failure }
	var id uint64
	for began := time.Now(); time.Since(began) < queueTimeout && retry.Sleep(ctx, time.Millisecond); {
		select {
		case <-ended:
			return result, nil
		case id = <-ids:
		default:
		}
		var waits bool
		if err := l.server.Pool().QueryRowContext(ctx, waitsSQL, id).Scan(&waits); err != nil || waits {
			return result, err
		}
	}
	return result, nil
}

// moveUnderOwnName finishes the move of a locked table. done is false if the work table has to be renamed into place after all.
func (l *Live) moveUnderOwnName(ctx context.Context, cn *sql.Conn, m tableMove, number int, present map[snapshot.TableID]bool) (
	done bool, err error) {
	if err := use(ctx, cn, m.To.Database); err != nil {
		return false, err
	}
	to := m.Kept
	if m.refills() {
		done, err = l.refill(ctx, cn, m, number, present)
	} else if to = m.To; hasKey(present, m.To) {
		done, err = conn.Value[bool](ctx, cn, hasCheckSQL, m.To.Database, m.To.Name, m.Own.Spare.Name)
	} else {
		done = hasKey(present, m.Own.Spare)
	}
	if err != nil || !done {
		return false, err
	}
	if hasKey(present, m.Own.Spare) && (m.refills() || !hasKey(present, m.To)) {
		if err := conn.Exec(ctx, cn, fmt.Sprintf(renameSQL, sqltext.Identifiers([]string{m.Own.Spare.Name, to.Name}, " TO "))); err != nil {
			return false, err
		}
	}
	if err := raiseCounter(ctx, cn, m.To, m.Work); err != nil {
		return false, err
	}
	return true, dropWorkTable(ctx, cn, m.Work)
}

// refill copies a table's rows to Spare. Then one transaction replaces them, and records that beside the plan under number. The triggers
// are dropped by then, and nothing cascades without foreign_key_checks. done is false if the table has changed, or the server refuses.
func (l *Live) refill(ctx context.Context, cn *sql.Conn, m tableMove, number int, present map[snapshot.TableID]bool) (
	done bool, err error) {
	if done, err = conn.Value[bool](ctx, cn, isRefilledSQL, number); err != nil || done {
		return done, err
	}
	same := hasKey(present, m.To) && hasKey(present, m.Own.Spare)
	if same {
		text, err := load.ShowTable(ctx, cn, m.To)
		if err != nil {
			return false, err
		}
		triggered, err := conn.Value[bool](ctx, cn, hasTriggerSQL, m.To.Database, m.To.Name)
		if err != nil {
			return false, err
		}
		d, _ := sqltext.ParseDefinition(text)
		same = !triggered && hasDefinition(d, m.Own.Create)
	}
	if !same {
		l.notify(renamedNote(m.To, "it was changed during the restore"))
		return false, nil
	}
	replace := func(table, from snapshot.TableID) []string {
		return []string{fmt.Sprintf(deleteAllSQL, table.Quoted()),
			fmt.Sprintf(copyRowsSQL, table.Quoted(), m.Own.Columns) + fmt.Sprintf(selectSQL, m.Own.Columns, from.Quoted())}
	}
	var failed error
	err = l.server.InZoneOf(ctx, cn, m.Own.Zone, func() error {
		// START TRANSACTION would unlock the tables, and UNLOCK TABLES would commit half of a transaction.
		failed = conn.WithoutValues(conn.Exec(ctx, cn, slices.Concat(replace(m.Own.Spare, m.To), []string{manualCommitSQL},
			replace(m.To, m.Work), []string{fmt.Sprintf(refilledSQL, number), "COMMIT"})...))
		return conn.Exec(ctx, cn, "ROLLBACK", autocommitSQL)
	})
	if err == nil && isRefusal(failed) {
		l.notify(renamedNote(m.To, failed.Error()))
		return false, nil
	}
	return true, errors.Join(failed, err)
}
