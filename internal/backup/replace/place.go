package replace

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

const (
	// lockTimeout is how long a restore tries to lock its tables.
	lockTimeout = 5 * time.Minute
	// longLock is the age from which another session's lock counts as long. The restore does not queue behind such a lock.
	longLock = 200 * time.Millisecond
	// switchTimeout bounds the statements that swap in the restored tables under LOCK TABLES, which Ctrl-C does not interrupt.
	switchTimeout = 10 * time.Minute
)

// savePlan stores the plan for renaming the restored tables into place in a table on the server, so that the next restore can complete it
// after a crash.
func (l *Live) savePlan(ctx context.Context, cn *sql.Conn, p *placement) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if err := conn.Exec(ctx, cn, makePlanSQL...); err != nil {
		return err
	}
	_, err = cn.ExecContext(ctx, addPlanSQL, string(text))
	return conn.WithoutValues(err)
}

// finishInterrupted completes the stored plan of an earlier restore if it has begun to change tables in use, and drops whatever else that
// restore has left. same is true if it completed a plan for the same selection of tables.
func (l *Live) finishInterrupted(ctx context.Context, cn *sql.Conn) (same bool, err error) {
	texts, err := conn.Column[string](ctx, cn, readPlanSQL)
	if conn.NoSuchTable(err) || err == nil && len(texts) == 0 {
		return false, l.dropWork(ctx, cn)
	} else if err != nil {
		return false, err
	}
	var p placement
	if err := json.Unmarshal([]byte(texts[0]), &p); err != nil {
		return false, fmt.Errorf("read %s: %w", planTable, err)
	}
	present, err := readTables(ctx, cn)
	if err != nil {
		return false, err
	}
	if len(p.Moves) == 0 || len(texts) == 1 && hasKey(present, p.Moves[0].Work) {
		return false, l.dropWork(ctx, cn)
	}
	l.notify(snapshot.Note{Text: fmt.Sprintf("an earlier restore was interrupted while it put %s in place: it is completed now",
		p.Moves[0].To)})
	l.server.Resume(p.Examined)
	err = l.applyPlan(ctx, cn, &p, true)
	for _, n := range l.server.Notes() {
		if n.Differs && err == nil {
			err = restore.ErrIncomplete
		}
		l.notify(n)
	}
	l.server.SetNotes(nil)
	return reflect.DeepEqual(p.Part, l.part), err
}

// applyPlan renames the restored tables into place as p says, and drops the stored plan. begun says that an earlier attempt has
// already changed tables in use.
func (l *Live) applyPlan(ctx context.Context, cn *sql.Conn, p *placement, begun bool) error {
	s := l.server
	l.placing = begun
	if err := conn.Exec(ctx, cn, shortLockWaitSQL); err != nil {
		return err
	}
	if len(p.Moves) > 0 {
		if err := l.retryOnLockWait(ctx, cn, p, func() error { return l.switchTables(ctx, cn, p) }); err != nil {
			if l.placing {
				return fmt.Errorf("%w. The tables are partly in place, and may lack keys and triggers until the command is repeated", err)
			}
			return err
		}
	}
	l.created = nil
	s.SetNotes(append(s.Notes(), p.Notes...))
	if err := l.retryOnLockWait(ctx, cn, &placement{}, func() error { return l.createObjects(ctx, cn, p) }); err != nil {
		return err
	}
	if err := conn.Exec(ctx, cn, normalLockWaitSQL); err != nil {
		return err
	}
	for _, m := range p.Moves { // a replica that ignores the table has filled its work table, and skipped the RENAME TABLE
		for _, id := range m.workTables() {
			if err := dropWorkTable(ctx, cn, id); err != nil {
				return err
			}
		}
	}
	if err := l.dropWork(ctx, cn); err != nil {
		return err
	}
	l.placing = false
	l.noteOrphans(ctx, cn, p)
	return nil
}

// workTables returns the tables that exist only during the move.
func (m tableMove) workTables() []snapshot.TableID {
	if m.Own == nil {
		return []snapshot.TableID{m.Work}
	}
	return []snapshot.TableID{m.Work, m.Own.Spare}
}

// tables returns the tables of the plan, by all names that they have before and after it.
func (p *placement) tables() map[snapshot.TableID]bool {
	all := map[snapshot.TableID]bool{}
	for _, m := range p.Moves {
		for _, id := range append(m.workTables(), m.To, m.Kept) {
			all[id] = true
		}
	}
	for _, id := range p.Neighbours {
		all[id] = true
	}
	return all
}

// retryOnLockWait repeats do while it fails with a lock timeout or deadlock. It does not try while another session holds one of the plan's
// tables for long, because all clients of a table queue behind a waiting session.
func (l *Live) retryOnLockWait(ctx context.Context, cn *sql.Conn, p *placement, do func() error) error {
	told, notes := "", len(l.server.Notes())
	for began, pause := time.Now(), longLock; ; {
		holder, err := findLongLock(ctx, cn, p.tables())
		if err != nil {
			return err
		}
		if holder == "" {
			l.server.SetNotes(l.server.Notes()[:notes])
			if err = do(); conn.ErrorNumber(err) != errLockWait && conn.ErrorNumber(err) != errDeadlock {
				return err
			}
			holder, pause = "another session holds a lock that the restore needs", min(2*pause, 10*time.Second)
		}
		if time.Since(began) > lockTimeout {
			return fmt.Errorf("gave up after %s: %s. End that session with KILL, and repeat the command", lockTimeout, holder)
		}
		if holder != told && time.Since(began) > time.Second {
			told = holder
			l.notify(snapshot.Note{Text: fmt.Sprintf("waiting at %s: %s", l.addr, holder)})
		}
		if !retry.Sleep(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

// findLongLock describes a session that has held a lock on one of the tables for longLock, or returns "".
func findLongLock(ctx context.Context, cn *sql.Conn, tables map[snapshot.TableID]bool) (string, error) {
	type lock struct {
		table          snapshot.TableID
		session, event uint64
		account        string
	}
	held := func() (locks []lock, err error) {
		var k lock
		err = conn.EachRow(ctx, cn, holdersSQL, []any{&k.table.Database, &k.table.Name, &k.session, &k.event, &k.account}, func() {
			if tables[k.table] {
				locks = append(locks, k)
			}
		})
		return locks, err
	}
	before, err := held()
	if err != nil || len(before) == 0 {
		return "", err
	}
	if !retry.Sleep(ctx, longLock) {
		return "", context.Cause(ctx)
	}
	after, err := held()
	for _, k := range after {
		if slices.Contains(before, k) {
			return fmt.Sprintf("session %d (%s) uses %s in a long statement or transaction", k.session, k.account, k.table), err
		}
	}
	return "", err
}

// switchTables renames the tables into place and creates their foreign keys and triggers. It holds LOCK TABLES, so that no client writes in
// between.
func (l *Live) switchTables(ctx context.Context, cn *sql.Conn, p *placement) (err error) {
	if err := l.createMissing(ctx, cn, p); err != nil {
		return err
	}
	present, err := readTables(ctx, cn)
	if err != nil {
		return err
	}
	var names []string
	for _, id := range sortedIDs(p.tables()) {
		if hasKey(present, id) {
			names = append(names, id.Quoted())
		}
	}
	if len(names) == 0 {
		return nil // somebody has dropped them since an interrupted restore
	}
	refills := slices.ContainsFunc(p.Moves, tableMove.refills)
	if refills {
		names = append(names, planTable)
	}
	// A server with GTIDs does not lock tables with and without transactions together. Then only the renaming is one step.
	if err := conn.Exec(ctx, cn, fmt.Sprintf(lockTablesSQL, strings.Join(names, " WRITE, "))); err != nil &&
		(refills || conn.ErrorNumber(err) != errMixedEngines) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchTimeout)
	defer cancel()
	defer func() { err = errors.Join(err, conn.Exec(ctx, cn, unlockSQL)) }()
	if err := l.rename(ctx, cn, p, present); err != nil {
		return err
	}
	if err := l.runSteps(ctx, cn, p.After); err != nil {
		return err
	}
	return l.server.CreatePrograms(ctx, cn, p.Triggers)
}

// runSteps runs the steps in order, and adds a note for each that the server refuses.
func (l *Live) runSteps(ctx context.Context, cn *sql.Conn, steps []step) error {
	for _, s := range steps {
		err, statement := s.run(ctx, cn), s.SQL
		if s.In != "" {
			statement = fmt.Sprintf(useSQL+"; %s", sqltext.Identifier(s.In), s.SQL)
		}
		if n := conn.ErrorNumber(err); s.Broken && n != 0 && n != errLockWait && n != errDeadlock {
			l.server.AddNote(brokenKeyNote(s.Of, err.Error(), statement))
		} else if err := l.server.NoteFailure(s.Of, statement, err); err != nil {
			return err
		}
	}
	return nil
}

// run executes the statement, and ignores the error that means it has run before.
func (s step) run(ctx context.Context, cn *sql.Conn) error {
	if s.In != "" {
		if err := use(ctx, cn, s.In); err != nil {
			return err
		}
	}
	if err := conn.Exec(ctx, cn, s.SQL); err != nil && (s.Done == 0 || conn.ErrorNumber(err) != s.Done) {
		return err
	}
	return nil
}

// rename moves those work tables into place that are still present. Each has its own RENAME TABLE, because a replica may have only some.
func (l *Live) rename(ctx context.Context, cn *sql.Conn, p *placement, present map[snapshot.TableID]bool) error {
	if hasKey(present, p.Moves[0].Work) { // afterwards these steps would meet the restored tables
		if err := l.prepareRename(ctx, cn, p); err != nil {
			return err
		}
	}
	for i, m := range p.Moves {
		if !hasKey(present, m.Work) {
			continue
		}
		if m.Own != nil {
			if done, err := l.moveUnderOwnName(ctx, cn, m, firstRefillID+i, present); err != nil {
				return fmt.Errorf("put %s in place: %w", m.To, err)
			} else if done {
				continue
			}
		}
		err := m.renameStep(present).run(ctx, cn)
		l.placing = l.placing || conn.ErrorNumber(err) == 0 // without an answer it may have been done
		if err != nil {
			return fmt.Errorf("put %s in place: %w", m.To, err)
		}
	}
	return nil
}

// prepareRename runs the steps before the first RENAME TABLE. Each work table takes over a higher AUTO_INCREMENT from the table that it
// replaces, so that no ID is used twice.
func (l *Live) prepareRename(ctx context.Context, cn *sql.Conn, p *placement) error {
	for _, m := range p.Moves {
		if err := raiseCounter(ctx, cn, m.Work, m.Former); err != nil {
			return err
		}
	}
	var err error
	if slices.ContainsFunc(p.Moves, tableMove.refills) {
		err = l.markBegun(ctx, cn)
	} else if len(p.Before) > 0 { // the plan's table is not locked, so this session cannot write to it
		err = l.server.WithSession(ctx, func(other *sql.Conn) error { return l.markBegun(ctx, other) })
	}
	if err != nil {
		return err
	}
	return l.runSteps(ctx, cn, p.Before)
}

// markBegun records that a table in use may be changed from now on.
func (l *Live) markBegun(ctx context.Context, cn *sql.Conn) error {
	err := step{In: planDatabase, SQL: beginPlanSQL}.run(ctx, cn)
	l.placing = l.placing || err == nil
	return err
}

// raiseCounter gives a table the AUTO_INCREMENT of another, if that is higher.
func raiseCounter(ctx context.Context, cn *sql.Conn, table, other snapshot.TableID) error {
	next, err := conn.Value[uint64](ctx, cn, counterSQL, other.Database, other.Name)
	if err != nil {
		return err
	}
	own, err := conn.Value[uint64](ctx, cn, counterSQL, table.Database, table.Name)
	if err != nil || next <= max(own, 1) {
		return err
	}
	return alterStep(table, fmt.Sprintf(counterClause, next), 0).run(ctx, cn)
}

// noteOrphans adds notes on rows without a parent, which arise when only one of two related tables is restored. A failed check is only
// noted, because the restore is complete without it.
func (l *Live) noteOrphans(ctx context.Context, cn *sql.Conn, p *placement) {
	for _, k := range p.keys {
		switch rows, err := conn.Value[int64](ctx, cn, k.countOrphansSQL()); {
		case conn.NoSuchTable(err): // the plan has a note on it
		case err != nil:
			l.server.AddNote(snapshot.Note{Text: fmt.Sprintf("it was not checked that all rows of %s have their parent in %s: %s",
				k.Child, k.Parent, err), SQL: k.countOrphansSQL()})
		case rows > 0:
			l.server.AddNote(snapshot.Note{Text: fmt.Sprintf("rows of %s without their parent in %s: %d", k.Child, k.Parent, rows),
				SQL: k.countOrphansSQL()})
		}
	}
}
