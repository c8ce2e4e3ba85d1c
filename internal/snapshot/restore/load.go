package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// LoadRequest names a snapshot and the server that it is loaded into.
type LoadRequest struct {
	Store    object.Store
	Codec    *snapshot.Codec
	Manifest snapshot.Manifest
	Target   Target
	Workers  int // at least 1
	// Reduce removes from the job the tables and other objects that are not to be loaded. It may be nil.
	Reduce func(*Job) error
	// Progress is called often and must not block. It may be nil.
	Progress func(Progress)

	filled func(snapshot.TableID) bool // as in Options
	// readBack opens a read view of the target, to check what an earlier attempt loaded. It returns nil if a replay has changed the rows
	// since.
	readBack func(ctx context.Context, workers int) (snapshot.Point, error)
}

// Progress says how far a running restore has got.
type Progress struct {
	Phase  string        `json:"phase"` // such as "create", "load" or "replay"
	Tables int           `json:"tables"`
	Done   int           `json:"done"` // tables that are completely loaded
	Bytes  int64         `json:"bytes"`
	Total  int64         `json:"total"`     // bytes of all rows, uncompressed
	Rate   float64       `json:"rate"`      // bytes/s since the first row was loaded
	Left   time.Duration `json:"leftNanos"` // with the indexes; 0 when not known
	// Unindexed counts the tables whose secondary indexes are not built yet.
	Unindexed int `json:"unindexed,omitempty"`
	// In the phase "replay", Replayed counts the executed transactions and Transactions is their total. Waiting is the reason if the replay
	// has not advanced for some seconds.
	Replayed     int64  `json:"replayed,omitempty"`
	Transactions int64  `json:"transactions,omitempty"`
	Waiting      string `json:"waiting,omitempty"`
}

// Report sums up the load of a snapshot: how much was loaded, how long each phase took, and notes for the operator.
type Report struct {
	Tables int              `json:"tables"`
	Rows   int64            `json:"rows"`
	Bytes  int64            `json:"bytes"` // uncompressed, without what an earlier attempt loaded
	Phases []snapshot.Phase `json:"phases"`
	Notes  []snapshot.Note  `json:"notes,omitempty"`

	corrected []snapshot.TableSummary // the tables whose stored rows have other totals than the manifest
}

// addNotes adds those of the notes that the report lacks.
func (r *Report) addNotes(notes []snapshot.Note) {
	for _, n := range notes {
		if !slices.Contains(r.Notes, n) {
			r.Notes = append(r.Notes, n)
		}
	}
}

// Differs reports whether any note describes a difference between the restored server and the backup.
func (r Report) Differs() bool {
	return slices.ContainsFunc(r.Notes, func(n snapshot.Note) bool { return n.Differs })
}

// Doubt says why the restored server's rows may differ from its source's, now or as it replicates. It is empty if nothing suggests that.
func (r Report) Doubt() string {
	for _, n := range r.Notes {
		if n.Doubt {
			return n.Text
		}
	}
	return ""
}

// LoadSnapshot loads a snapshot into a server: tables first, then each table's rows and indexes, then all other objects. It
// verifies every chunk before it loads its rows. After an error, the same request resumes where it stopped.
func LoadSnapshot(ctx context.Context, req LoadRequest) (Report, error) {
	r := &loader{LoadRequest: req, began: time.Now()}
	r.changed = sync.NewCond(&r.mu)
	if r.Progress == nil {
		r.Progress = func(Progress) {}
	}
	err := r.run(ctx)
	return r.report, err
}

// loader holds the state of one call of LoadSnapshot, which its workers share.
type loader struct {
	LoadRequest
	began  time.Time // when the current phase began
	report Report

	mu       sync.Mutex
	changed  *sync.Cond // is signalled when a task ends or fails
	failed   error
	tables   []*tableWork
	progress Progress
	loading  time.Time // when the first row was loaded
	// indexed and unindexed are the IndexWork that this attempt has done, and has yet to do.
	indexed, unindexed int64
}

// run goes through the phases of a load: read, begin, create, load and finish.
func (r *loader) run(ctx context.Context) error {
	lease, err := snapshot.LeaseSnapshot(ctx, r.Store, r.Manifest.Product, r.Manifest.ID, "restore")
	if errors.Is(err, object.ErrNotFound) || ctx.Err() != nil {
		return fmt.Errorf("snapshot %s: %w", r.Manifest.ID, err)
	}
	defer lease.End()
	metadata, err := readMetadata(ctx, r.Store, r.Codec, r.Manifest)
	if err != nil {
		return err
	}
	if r.Reduce != nil {
		if err := r.Reduce(&metadata.job); err != nil {
			return fmt.Errorf("snapshot %s: %w", r.Manifest.ID, err)
		}
	}
	for id := range metadata.data {
		if r.filled != nil && !r.filled(id) {
			metadata.data[id], metadata.summaries[id] = snapshot.TableData{TableID: id}, snapshot.TableSummary{TableID: id}
		}
	}
	r.report.Notes = metadata.notes
	r.endPhase("read")
	r.progress = Progress{Phase: "begin", Tables: len(metadata.job.Schema.Tables)}
	done, err := r.Target.Begin(ctx, metadata.job)
	if err != nil {
		return err
	}
	r.endPhase("begin")
	r.tables = remainingWork(metadata.job.Schema.Tables, metadata.data, metadata.summaries, done)
	for _, w := range r.tables {
		w.rows = metadata.rowsOf(r.Store, r.Codec, w.table)
		r.progress.Total += w.bytes
		r.report.Rows += w.summary.Rows
	}
	r.report.Tables = len(r.tables)
	r.progress.Phase = "create"
	if err := r.createTables(ctx, done); err != nil {
		return err
	}
	r.endPhase("create")
	r.progress.Phase, r.loading = "load", time.Now()
	for _, w := range r.tables {
		left := int64(0)
		for _, p := range append(slices.Clone(w.chunks), w.deltas...) {
			left += p.bytes
		}
		r.progress.Bytes += w.bytes - left
		if w.indexed {
			r.progress.Done++
		} else if work := snapshot.IndexWork(w.table, w.summary); work > 0 {
			r.unindexed, r.progress.Unindexed = r.unindexed+work, r.progress.Unindexed+1
		}
	}
	before := r.progress.Bytes
	if err := r.loadRows(ctx, before); err != nil {
		return err
	}
	r.report.Bytes = r.progress.Bytes - before
	if err := r.correctTotals(ctx, metadata.summaries); err != nil {
		return err
	}
	if err := r.checkResumed(ctx, metadata.summaries); err != nil {
		return err
	}
	r.endPhase("load")
	r.progress.Phase = "finish"
	r.Progress(r.progress)
	notes, err := r.Target.Finish(ctx)
	r.report.Notes = append(r.report.Notes, notes...)
	if err != nil {
		return err
	}
	r.endPhase("finish")
	return nil
}

// ErrResumed means that rows which an earlier attempt loaded are no longer as in the snapshot.
var ErrResumed = errors.New("the rows of an earlier attempt were changed or lost")

// checkResumed reads back the tables that an earlier attempt began. A crash or a client may have changed them since. want has the
// snapshot's row counts and hashes.
func (r *loader) checkResumed(ctx context.Context, want map[snapshot.TableID]snapshot.TableSummary) error {
	var tables []snapshot.Table
	for _, w := range r.tables {
		if w.resumed && !isMemoryTable(w.table) {
			tables = append(tables, w.table)
		}
	}
	if len(tables) == 0 || r.readBack == nil {
		return nil
	}
	workers := max(1, r.Workers)
	point, err := r.readBack(ctx, workers)
	if err != nil || point == nil {
		return err
	}
	defer point.Close()
	other, err := findRowMismatches(ctx, point, workers, tables, want)
	if len(other) > 0 {
		return fmt.Errorf("%w: %s", ErrResumed, other[0])
	}
	return err
}

// endPhase records how long the named phase took, and starts the clock for the next one.
func (r *loader) endPhase(name string) {
	now := time.Now()
	r.report.Phases = append(r.report.Phases, snapshot.Phase{Name: name, Seconds: now.Sub(r.began).Seconds()})
	r.began = now
}

// metadata is what a load must know of a snapshot: the schema, and each table's chunks, row count and hash.
type metadata struct {
	job       Job
	data      map[snapshot.TableID]snapshot.TableData
	summaries map[snapshot.TableID]snapshot.TableSummary
	notes     []snapshot.Note
}

// readMetadata reads a snapshot's schema and its catalog, which lists each table's chunks.
// It fails if the snapshot's format is too new for this program, or if the catalog lacks a table.
func readMetadata(ctx context.Context, store object.Store, codec *snapshot.Codec, m snapshot.Manifest) (metadata, error) {
	if m.Format > snapshot.Format {
		return metadata{}, fmt.Errorf("snapshot %s has format %d, and this failoverd knows %d: use a newer one", m.ID, m.Format, snapshot.Format)
	}
	p := metadata{job: Job{ID: m.ID, Version: m.Version, At: m.Point, GTIDs: m.GTIDs}}
	var err error
	if p.job.Schema, err = snapshot.LoadSchema(ctx, store, codec, m); err != nil {
		return metadata{}, err
	}
	catalog, err := snapshot.LoadCatalog(ctx, store, codec, m)
	if err != nil {
		return metadata{}, err
	}
	p.data, p.summaries = map[snapshot.TableID]snapshot.TableData{}, m.Summaries()
	for _, d := range catalog.Tables {
		p.data[d.TableID] = d
	}
	for _, t := range p.job.Schema.Tables {
		if _, there := p.data[t.ID()]; !there {
			return metadata{}, fmt.Errorf("snapshot %s: table %s is in the schema, but not in the catalog: %w", m.ID, t.ID(), snapshot.ErrDamaged)
		}
	}
	for _, w := range slices.Concat(m.Warnings, p.job.Schema.UncheckedMembers()) {
		p.notes = append(p.notes, snapshot.Note{Text: "of the snapshot: " + w})
	}
	return p, nil
}

// createTables creates the tables that an earlier attempt has not created yet.
func (r *loader) createTables(ctx context.Context, done Checkpoint) error {
	var missing []*tableWork
	for _, w := range r.tables {
		if d := done[w.table.ID()]; d == nil || !d.Created {
			missing = append(missing, w)
		}
	}
	return r.inParallel(ctx, func(ctx context.Context) error {
		for {
			r.mu.Lock()
			if len(missing) == 0 || r.failed != nil {
				r.mu.Unlock()
				return nil
			}
			w := missing[0]
			missing = missing[1:]
			r.mu.Unlock()
			if err := r.Target.Create(ctx, w.table, w.bytes); err != nil {
				return fmt.Errorf("table %s: %w", w.table.ID(), err)
			}
		}
	})
}

// loadRows loads all rows in parallel, and builds each table's indexes once its rows are loaded.
// The argument before is the number of bytes that earlier attempts loaded.
func (r *loader) loadRows(ctx context.Context, before int64) error {
	return r.inParallel(ctx, func(ctx context.Context) error {
		for {
			t, left := r.waitForTask()
			if !left {
				return nil
			}
			if err := r.runTask(ctx, t); err != nil {
				return fmt.Errorf("table %s: %w", t.table.ID(), err)
			}
			r.mu.Lock()
			t.running--
			r.recordTask(t, before)
			r.Progress(r.progress)
			r.changed.Broadcast()
			r.mu.Unlock()
		}
	})
}

// recordTask adds a finished task to the progress. The caller holds r.mu.
func (r *loader) recordTask(t task, before int64) {
	p := &r.progress
	if t.batch != nil {
		p.Bytes += t.batch.bytes
	} else {
		p.Done++
		if work := snapshot.IndexWork(t.table, t.summary); work > 0 {
			r.indexed, r.unindexed, p.Unindexed = r.indexed+work, r.unindexed-work, p.Unindexed-1
		}
	}
	if gone, done := time.Since(r.loading), p.Bytes-before+r.indexed; gone > 0 && done > 0 {
		p.Rate = float64(p.Bytes-before) / gone.Seconds()
		p.Left = time.Duration(float64(gone) * float64(p.Total-p.Bytes+r.unindexed) / float64(done))
	}
}

// waitForTask blocks until a task can start, and returns it with true. It returns false if no task remains or a worker has failed.
func (r *loader) waitForTask() (t task, left bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.failed == nil {
		if t, left = nextTask(r.tables); t.tableWork != nil || !left {
			return t, left
		}
		r.changed.Wait()
	}
	return task{}, false
}

// runTask loads the task's batch or, without one, builds the table's indexes. Before it indexes a table, it checks the hash of the loaded
// rows and, if incremental changes were applied, also the row count at the server.
func (r *loader) runTask(ctx context.Context, t task) error {
	switch {
	case t.batch == nil:
		if err := t.rows.verify(ctx); err != nil {
			return err
		}
		if t.hasDeltas {
			rows, err := r.Target.Count(ctx, t.table.ID())
			if err != nil {
				return err
			}
			if err := t.checkCount(rows); err != nil {
				return err
			}
		}
		return r.Target.Index(ctx, t.table)
	case t.batch.delta != nil:
		d := t.batch.delta
		return r.Target.Apply(ctx, t.table, t.batch.name, t.rows.delta(ctx, d.Deletes), t.rows.delta(ctx, d.Upserts))
	}
	return r.Target.Load(ctx, t.table, t.batch.name, t.rows.chunks(ctx, t.batch.chunks))
}

// inParallel runs work in r.Workers goroutines. The first error cancels the others and is returned.
func (r *loader) inParallel(ctx context.Context, work func(ctx context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	for range max(1, r.Workers) {
		group.Go(func() {
			err := work(ctx)
			if err == nil {
				return
			}
			r.mu.Lock()
			if r.failed == nil {
				r.failed = err
				if cause := context.Cause(ctx); cause != nil && errors.Is(err, ctx.Err()) {
					r.failed = cause
				}
			}
			r.changed.Broadcast()
			r.mu.Unlock()
			cancel(err)
		})
	}
	group.Wait()
	return r.failed
}
