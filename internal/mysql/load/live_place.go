package load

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
	return exec(ctx, cn, addPlanSQL, string(text))
}

// finishInterrupted completes the stored plan of an earlier restore if its tables are in place, and drops whatever else that restore has
// left. same is true if it completed a plan for the same selection of tables.
func (l *Live) finishInterrupted(ctx context.Context, cn *sql.Conn) (same bool, err error) {
	texts, err := conn.Column[string](ctx, cn, readPlanSQL)
	if n := conn.ErrorNumber(err); n == errNoSuchTable || n == errUnknownDB || err == nil && len(texts) == 0 {
		return false, dropWorkDatabases(ctx, cn)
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
	if len(p.Moves) == 0 || hasKey(present, p.Moves[0].Work) {
		return false, dropWorkDatabases(ctx, cn)
	}
	l.notify(snapshot.Note{Text: fmt.Sprintf("an earlier restore was interrupted after it had put %s in place: it is completed now",
		p.Moves[0].To)})
	err = l.applyPlan(ctx, cn, &p, true)
	for _, n := range l.server.notes {
		if n.Differs && err == nil {
			err = restore.ErrIncomplete
		}
		l.notify(n)
	}
	l.server.notes = nil
	return reflect.DeepEqual(p.Part, l.part), err
}

// applyPlan renames the restored tables into place as p says, and drops the temporary databases. renamed says that an earlier attempt has
// already run its RENAME TABLE.
func (l *Live) applyPlan(ctx context.Context, cn *sql.Conn, p *placement, renamed bool) error {
	s := l.server
	l.placing = renamed
	if err := exec(ctx, cn, shortLockWaitSQL); err != nil {
		return err
	}
	if !renamed {
		for _, statement := range p.Databases {
			if err := exec(ctx, cn, s.fitEncryption(statement)); err != nil {
				return err
			}
		}
	}
	if len(p.Moves) > 0 {
		if err := l.retryOnLockWait(ctx, cn, p, func() error { return l.switchTables(ctx, cn, p) }); err != nil {
			return err
		}
	}
	s.notes = append(s.notes, p.Notes...)
	if err := l.retryOnLockWait(ctx, cn, &placement{}, func() error { return l.createObjects(ctx, cn, p) }); err != nil {
		return err
	}
	if err := exec(ctx, cn, normalLockWaitSQL); err != nil {
		return err
	}
	if err := dropWorkDatabases(ctx, cn); err != nil {
		return err
	}
	l.placing = false
	l.noteOrphans(ctx, cn, p)
	return nil
}

// tables returns the tables of the plan, by all names that they have before and after it.
func (p *placement) tables() map[snapshot.TableID]bool {
	all := map[snapshot.TableID]bool{}
	for _, m := range p.Moves {
		all[m.Work], all[m.To], all[m.Kept] = true, true, true
	}
	for _, id := range p.Neighbours {
		all[id] = true
	}
	return all
}

// retryOnLockWait repeats do while it fails with a lock timeout or deadlock. It does not try while another session holds one of the plan's
// tables for long, because all clients of a table queue behind a waiting session.
func (l *Live) retryOnLockWait(ctx context.Context, cn *sql.Conn, p *placement, do func() error) error {
	told, notes := "", len(l.server.notes)
	for began, pause := time.Now(), longLock; ; {
		holder, err := findLongLock(ctx, cn, p.tables())
		if err != nil {
			return err
		}
		if holder == "" {
			l.server.notes = l.server.notes[:notes]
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
			l.notify(snapshot.Note{Text: fmt.Sprintf("waiting at %s: %s", l.server.cfg.Addr, holder)})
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
	present, err := readTables(ctx, cn)
	if err != nil {
		return err
	}
	var names []string
	for _, id := range sortedIDs(p.tables()) {
		if hasKey(present, id) {
			names = append(names, quoteID(id))
		}
	}
	if len(names) == 0 {
		return nil // somebody has dropped them since an interrupted restore
	}
	// A server with GTIDs does not lock tables with and without transactions together. Then only the renaming is one step.
	if err := execf(ctx, cn, lockTablesSQL, strings.Join(names, " WRITE, ")); err != nil && conn.ErrorNumber(err) != errMixedEngines {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchTimeout)
	defer cancel()
	defer func() { err = errors.Join(err, exec(ctx, cn, unlockSQL)) }()
	if !l.placing {
		if err := l.rename(ctx, cn, p); err != nil {
			return err
		}
	}
	for _, step := range p.After {
		if err := l.server.noteFailure(step.Of, step.SQL, step.run(ctx, cn)); err != nil {
			return err
		}
	}
	return l.server.createEach(ctx, cn, p.Triggers)
}

// run executes the statement, and ignores the error that means it has run before.
func (s step) run(ctx context.Context, cn *sql.Conn) error {
	if err := exec(ctx, cn, s.SQL); err != nil && conn.ErrorNumber(err) != s.Done {
		return err
	}
	return nil
}

// rename runs the RENAME TABLE that moves the tables into place. Each first takes over a higher AUTO_INCREMENT from the table that it
// replaces, so that no ID is used twice.
func (l *Live) rename(ctx context.Context, cn *sql.Conn, p *placement) error {
	for _, m := range p.Moves {
		next, err := one[uint64](ctx, cn, counterSQL, m.Former.Database, m.Former.Name)
		if err != nil {
			return err
		}
		if own, err := one[uint64](ctx, cn, counterSQL, m.Work.Database, m.Work.Name); err != nil {
			return err
		} else if next > max(own, 1) {
			if err := execf(ctx, cn, alterSQL, quoteID(m.Work), fmt.Sprintf(counterClause, next)); err != nil {
				return err
			}
		}
	}
	for _, step := range p.Before {
		if err := step.run(ctx, cn); err != nil {
			return err
		}
	}
	err := exec(ctx, cn, p.renameStatement())
	l.placing = conn.ErrorNumber(err) == 0 // without an answer it may have been done
	return err
}

// noteOrphans adds notes on rows without a parent, which arise when only one of two related tables is restored. A failed check is only
// noted, because the restore is complete without it.
func (l *Live) noteOrphans(ctx context.Context, cn *sql.Conn, p *placement) {
	for _, k := range p.keys {
		switch rows, err := one[int64](ctx, cn, k.countOrphansSQL()); {
		case conn.ErrorNumber(err) == errNoSuchTable || conn.ErrorNumber(err) == errUnknownDB: // the plan has a note on it
		case err != nil:
			l.server.addNote(snapshot.Note{Text: fmt.Sprintf("it was not checked that all rows of %s have their parent in %s: %s",
				k.Child, k.Parent, err), SQL: k.countOrphansSQL()})
		case rows > 0:
			l.server.addNote(snapshot.Note{Text: fmt.Sprintf("rows of %s without their parent in %s: %d", k.Child, k.Parent, rows),
				SQL: k.countOrphansSQL()})
		}
	}
}
