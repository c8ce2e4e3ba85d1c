package replace

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// Options configure a restore into a server in use.
type Options struct {
	load.Options
	// InPlace is true if the rows of the tables are to be logged under their own names: see own_plan.go.
	InPlace bool
}

// Live is a restore.Target that restores selected tables or databases into a server in use. It writes like any client, so replicas and
// backups get the rows, and it changes no setting. It loads work tables beside the real ones, and Finish moves their rows into place
// at once. The rows of an interrupted attempt are dropped. replicas.go says how replicas with filters follow.
type Live struct {
	server *load.Partial
	addr   string
	opts   Options
	part   restore.Selection // the tables or databases to restore
	// began is when the restore started. It becomes part of the new names under which replaced tables are kept.
	began time.Time
	// work has each table of the job as its work table is defined.
	work map[snapshot.TableID]snapshot.Table
	// loaded counts the bytes of the rows that each table was given.
	loaded map[snapshot.TableID]*atomic.Int64
	// replicas is how many connected replicas may list a restored table in a filter.
	replicas int
	// created are the databases that were made for the work tables. A failed restore drops those that are empty.
	created []string
	// placing is true if tables in use may have been changed while later steps remain. The stored plan must then stay for the next attempt.
	placing bool
}

var _ restore.Target = (*Live)(nil)

// Open begins a restore of part, the selected tables, into a server in use, and locks other restores out. It refuses a server that is
// not a master, or already has a selected table. It completes an earlier restore that was killed while it put its tables in place; if that
// restore had the same selection, finished is true and nothing is left to do. The callback Options.Tell gets each message for the operator
// once, before the server is changed if possible.
func Open(ctx context.Context, cfg mysql.Config, opts Options, part restore.Selection) (_ *Live, finished bool, err error) {
	opts.Tell = dedupeNotes(opts.Tell)
	l := &Live{addr: cfg.Addr, opts: opts, part: part, began: time.Now()}
	if l.server, err = load.OpenPartial(ctx, cfg, opts.Options); err != nil {
		return nil, false, err
	}
	err = l.namedSession(ctx, func(cn *sql.Conn) (err error) {
		if err := checkMaster(ctx, cn); err != nil {
			return err
		}
		if finished, err = l.finishInterrupted(ctx, cn); err != nil || finished {
			return err
		}
		present, err := readTables(ctx, cn)
		if err != nil {
			return err
		}
		return checkNamesFree(part.Tables, part, present)
	})
	if err != nil {
		return nil, false, errors.Join(err, l.server.Close())
	}
	return l, finished, nil
}

// dedupeNotes returns a callback that passes each distinct note to tell only once. tell may be nil.
func dedupeNotes(tell func(snapshot.Note)) func(snapshot.Note) {
	told := map[snapshot.Note]bool{}
	var mu sync.Mutex
	return func(n snapshot.Note) {
		mu.Lock()
		defer mu.Unlock()
		if tell != nil && !told[n] {
			told[n] = true
			tell(n)
		}
	}
}

// notify reports the notes to the operator, through the callback Options.Tell.
func (l *Live) notify(notes ...snapshot.Note) {
	for _, n := range notes {
		l.opts.Tell(n)
	}
}

// namedSession runs do on its own connection, and adds the server's address to an error.
func (l *Live) namedSession(ctx context.Context, do func(cn *sql.Conn) error) error {
	if err := l.server.WithSession(ctx, do); err != nil {
		return fmt.Errorf("server %s: %w", l.addr, err)
	}
	return nil
}

// checkMaster refuses a server at which a write would fail, or be an errant transaction.
func checkMaster(ctx context.Context, cn *sql.Conn) error {
	closed, err := variables.Global(ctx, cn, "super_read_only")
	if err != nil {
		return err
	}
	sources, err := conn.Column[string](ctx, cn, liveSourcesSQL)
	switch {
	case err != nil:
		return err
	case len(sources) > 0:
		return &restore.NotMasterError{Source: sources[0]}
	case closed == "ON":
		return &restore.NotMasterError{}
	}
	return nil
}

// Begin checks that the server is a compatible master, reports what the restore will change, and creates the missing databases. It
// returns an empty checkpoint, because a partial restore starts its rows afresh.
func (l *Live) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	s := l.server
	if err := s.Begin(ctx, job); err != nil {
		return nil, err
	}
	return restore.Checkpoint{}, l.namedSession(ctx, func(cn *sql.Conn) error {
		if err := checkMaster(ctx, cn); err != nil {
			return err
		}
		if err := s.CheckCompatible(ctx, cn); err != nil {
			return err
		}
		p, err := l.plan(ctx, cn)
		if err != nil {
			return err
		}
		l.notify(slices.Concat(job.Notes, p.Notes)...)
		l.work, l.loaded = p.work, map[snapshot.TableID]*atomic.Int64{}
		for id := range p.work {
			l.loaded[id] = new(atomic.Int64)
		}
		for _, d := range p.databases {
			l.created = append(l.created, d.Name)
			if err := conn.Exec(ctx, cn, s.FitEncryption(d.Create)); err != nil {
				return err
			}
		}
		return nil
	})
}

// plan reads the server's current schema, and plans how the restored tables are moved into place.
func (l *Live) plan(ctx context.Context, cn *sql.Conn) (*placement, error) {
	found, err := readCatalog(ctx, cn, l.server.Job(), l.part)
	if err != nil {
		return nil, err
	}
	if found.chain, err = l.readChainFacts(ctx, cn); err != nil {
		return nil, err
	}
	found.loaded = map[snapshot.TableID]int64{}
	for id, bytes := range l.loaded {
		found.loaded[id] = bytes.Load()
	}
	if found.chain.inPlace && !l.part.Renames() {
		l.replicas = found.chain.replicas
		if found.extents, err = l.measure(ctx, cn, found); err != nil {
			return nil, err
		}
	}
	return planPlacement(l.server.Job(), l.part, found, l.began)
}

// createDatabaseAs returns the statement that creates a database under another name. A replica with filters may have kept the database.
func createDatabaseAs(d snapshot.Database, name string) string {
	return strings.Replace(d.Create, sqltext.Identifier(d.Name), "IF NOT EXISTS "+sqltext.Identifier(name), 1)
}

// Create creates an empty work table, with all indexes: adding them to a full table would hold up every replica.
func (l *Live) Create(ctx context.Context, t snapshot.Table, bytes int64) error {
	if bytes > maxLockedCopy && l.replicas > 0 { // the plan knows that only after the load
		l.notify(renamedNote(t.ID(), tooLarge))
	}
	return l.inWorkDatabase(ctx, t, func(cn *sql.Conn) error { return l.server.CreateTable(ctx, cn, l.work[t.ID()]) })
}

// Load inserts rows into the work table, in many small transactions.
func (l *Live) Load(ctx context.Context, t snapshot.Table, _ string, rows restore.Rows) error {
	return l.inWorkDatabase(ctx, t, func(cn *sql.Conn) error {
		return l.server.Insert(ctx, cn, "", l.work[t.ID()], l.counted(t, rows))
	})
}

// counted returns rows that add their size to l.loaded when they are read.
func (l *Live) counted(t snapshot.Table, rows restore.Rows) restore.Rows {
	return func(yield func(row []byte) error) error {
		var bytes int64
		defer func() { l.loaded[t.ID()].Add(bytes) }()
		return rows(func(row []byte) error {
			bytes += int64(len(row))
			return yield(row)
		})
	}
}

// Apply deletes and replaces rows in the work table, in many small transactions.
func (l *Live) Apply(ctx context.Context, t snapshot.Table, _ string, deletes, upserts restore.Rows) error {
	return l.inWorkDatabase(ctx, t, func(cn *sql.Conn) error {
		if deletes != nil {
			if err := l.server.Delete(ctx, cn, l.work[t.ID()], deletes); err != nil {
				return err
			}
		}
		if upserts == nil {
			return nil
		}
		return l.server.Insert(ctx, cn, "REPLACE ", l.work[t.ID()], l.counted(t, upserts))
	})
}

// Count returns the number of rows in the work table.
func (l *Live) Count(ctx context.Context, id snapshot.TableID) (int64, error) {
	return l.server.Count(ctx, l.work[id].ID())
}

// Index does nothing: Create has built all indexes, and Finish computes the histograms.
func (l *Live) Index(context.Context, snapshot.Table) error { return nil }

// Finish renames the loaded tables into place, and creates their foreign keys, triggers and the other objects. It returns notes for the
// operator.
func (l *Live) Finish(ctx context.Context) ([]snapshot.Note, error) {
	s := l.server
	err := l.namedSession(ctx, func(cn *sql.Conn) error {
		p, err := l.prepare(ctx, cn)
		if err != nil {
			return err
		}
		return l.applyPlan(ctx, cn, p, false)
	})
	return append(s.Notes(), s.ZoneNotes()...), err
}

// prepare computes the histograms of the loaded work tables, and stores the plan for renaming those tables into place.
func (l *Live) prepare(ctx context.Context, cn *sql.Conn) (*placement, error) {
	for _, t := range l.server.Job().Schema.Tables { // they follow the table when it is renamed
		if len(t.Histograms) == 0 {
			continue
		}
		if err := use(ctx, cn, l.work[t.ID()].Database); err != nil {
			return nil, err
		}
		if err := l.server.CreateHistograms(ctx, cn, l.work[t.ID()]); err != nil {
			return nil, err
		}
	}
	p, err := l.plan(ctx, cn)
	if err != nil {
		return nil, err
	}
	l.notify(slices.Concat(l.server.Notes(), l.server.ZoneNotes(), p.Notes)...) // the server may have changed since Begin
	for _, m := range p.Moves {
		if m.refills() {
			if err := l.server.CreateTable(ctx, cn, m.Own.spare); err != nil {
				return nil, fmt.Errorf("make a table for the former rows of %s: %w", m.To, err)
			}
		}
	}
	return p, l.savePlan(ctx, cn, p)
}

// cleanupTimeout bounds how long a partial restore's work tables may take to be dropped after a failure.
const cleanupTimeout = time.Minute

// Close releases the lock against other restores, and drops the work tables of an unfinished restore.
func (l *Live) Close() (err error) {
	if l.work != nil && !l.placing {
		ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
		defer cancel()
		if err = l.namedSession(ctx, func(cn *sql.Conn) error { return l.dropWork(ctx, cn) }); err != nil {
			err = fmt.Errorf("the tables …_%sN stay until the next restore of a table: %w", workPrefix, err)
		}
	}
	return errors.Join(err, l.server.Close())
}
