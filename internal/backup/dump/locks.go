package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// mvccEngines are the storage engines that support consistent reads.
var mvccEngines = []string{"InnoDB", "ndbcluster"}

// rowlessEngines are the engines that store no rows, or show those of another table or another server.
var rowlessEngines = []string{"BLACKHOLE", "MRG_MYISAM", "FEDERATED"}

// needsReadLock says whether only a read lock keeps a table's rows as they are: MyISAM, ARCHIVE, CSV, MEMORY.
func needsReadLock(t snapshot.Table) bool {
	return !slices.Contains(mvccEngines, t.Engine) && !slices.Contains(rowlessEngines, t.Engine)
}

// tableLocks are locks of one kind on many tables. A session cannot release only some of its locks, so there are two sessions: spare takes
// the locks that must stay, and then holder releases all of its own.
type tableLocks struct {
	holder, spare *session                                                // nil if no table needs such a lock
	take          func(context.Context, *session, []snapshot.Table) error // takes the locks in a session
	releaseSQL    string                                                  // releases all of a session's locks
	tables        map[snapshot.TableID]snapshot.Table
}

// setTables records which tables are locked at present, by the session l.holder.
func (l *tableLocks) setTables(tables []snapshot.Table) {
	l.tables = make(map[snapshot.TableID]snapshot.Table, len(tables))
	for _, t := range tables {
		l.tables[t.ID()] = t
	}
}

func (l *tableLocks) has(id snapshot.TableID) bool {
	_, has := l.tables[id]
	return has
}

// keepOnly releases the locks of the tables for which keep is false. Success also proves that the locking session was not killed since it
// took its locks. After a lock timeout (errBlocked) the locks are unchanged.
func (l *tableLocks) keepOnly(ctx context.Context, keep func(snapshot.Table) bool) error {
	if len(l.tables) == 0 {
		return nil
	}
	var kept []snapshot.Table
	for _, t := range l.tables {
		if keep(t) {
			kept = append(kept, t)
		}
	}
	if err := l.take(ctx, l.spare, kept); errorNumber(err) == errDeadlock {
		return err // its view is gone
	} else if err != nil {
		if released := l.spare.exec(ctx, l.releaseSQL); released != nil {
			return released
		}
		return err
	}
	if err := l.holder.exec(ctx, l.releaseSQL); err != nil {
		return fmt.Errorf("the session that locked the tables is lost: %w", err)
	}
	l.holder, l.spare = l.spare, l.holder
	l.setTables(kept)
	return nil
}

// openTables takes metadata locks on tables, and returns the readable ones with their CREATE TABLE. It works in batches, so that a server
// with more tables than table_definition_cache loads each only once.
func (p *point) openTables(ctx context.Context, tables []snapshot.Table) (readable []snapshot.Table, err error) {
	opened := slices.DeleteFunc(slices.Clone(tables), func(t snapshot.Table) bool { return p.isSpared(t) || p.isBroken(t) })
	p.definitionLocks.setTables(opened)
	s, creates := p.definitionLocks.holder, map[snapshot.TableID]string{}
	for some := range slices.Chunk(opened, tablesPerLock) {
		if err := lockDefinitions(ctx, s, some); err != nil {
			return nil, err
		}
		if err := p.findBroken(ctx, s, some); err != nil {
			return nil, err
		}
		for _, t := range slices.DeleteFunc(some, p.isBroken) {
			create, err := s.row(ctx, fmt.Sprintf(createTableSQL, t.ID().Quoted()))
			if err != nil {
				return nil, fmt.Errorf("table %s: %w", t.ID(), err)
			}
			creates[t.ID()] = create[1]
		}
	}
	for _, t := range tables {
		if t.Create = creates[t.ID()]; p.isBroken(t) {
			p.about.Warnings = append(p.about.Warnings, fmt.Sprintf("table %s cannot be read and is left out: %s", t.ID(), p.broken[t.ID()]))
		} else {
			readable = append(readable, t)
		}
	}
	return readable, nil
}

// lockNonMVCC read-locks the tables whose engines have no consistent reads. DDL must be blocked when it is called.
func (p *point) lockNonMVCC(ctx context.Context, tables []snapshot.Table) error {
	bounded, cancel := context.WithTimeoutCause(ctx, maxWriteStall, fmt.Errorf("lock tables that are not InnoDB: %w", errBlocked))
	defer cancel()
	p.rowLocks.setTables(tables)
	if err := lockRows(bounded, p.rowLocks.holder, tables); err != nil {
		return errors.Join(err, killSession(ctx, p.cfg, p.rowLocks.holder))
	}
	return nil
}

// listNonMVCC lists all tables. It returns the readable ones whose rows must be locked, and connects the sessions for that.
func (p *point) listNonMVCC(ctx context.Context) (tables []snapshot.Table, err error) {
	p.listed, err = listTables(ctx, p.control)
	tables = slices.DeleteFunc(slices.Clone(p.listed), func(t snapshot.Table) bool { return !needsReadLock(t) })
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	for some := range slices.Chunk(tables, tablesPerLock) { // a crashed table cannot even be locked
		if err := p.findBroken(ctx, p.control, some); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(tables, p.isBroken), connectAll(ctx, p.cfg, &p.rowLocks.holder, &p.rowLocks.spare)
}

// lockRows keeps writers out of tables until UNLOCK TABLES.
func lockRows(ctx context.Context, s *session, tables []snapshot.Table) error {
	if len(tables) == 0 {
		return nil
	}
	var parts []string
	for _, t := range tables {
		parts = append(parts, t.ID().Quoted()+" READ")
	}
	if err := s.exec(ctx, "LOCK TABLES "+strings.Join(parts, ", ")); err != nil {
		return wrapLockError("lock tables that are not InnoDB", err)
	}
	return nil
}

// tablesPerLock is how many tables one statement locks. A join can have at most 61.
const tablesPerLock = 50

// lockDefinitions blocks DDL on the tables until the session rolls back to its savepoint.
func lockDefinitions(ctx context.Context, s *session, tables []snapshot.Table) error {
	for some := range slices.Chunk(tables, tablesPerLock) {
		err := lockMetadata(ctx, s, some...)
		if err == nil {
			continue
		}
		if errorNumber(err) == errLockWait || errorNumber(err) == errDeadlock {
			return wrapLockError("hold the definitions of tables", err)
		}
		for _, t := range some { // which of them is it?
			if err := lockMetadata(ctx, s, t); err != nil {
				return wrapLockError("hold the definition of "+t.ID().String(), err)
			}
		}
	}
	return nil
}

// lockMetadata takes metadata locks by opening tables without reading them. The locks last until the transaction ends or rolls back
// to a savepoint (MySQL manual, "Metadata Locking").
func lockMetadata(ctx context.Context, s *session, tables ...snapshot.Table) error {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.ID().Quoted()
	}
	return s.exec(ctx, "SELECT 1 FROM "+strings.Join(names, ", ")+" WHERE FALSE")
}
