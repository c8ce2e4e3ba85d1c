package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// waiterPollInterval is how often the server is asked whether a session waits for the snapshot.
	waiterPollInterval = 100 * time.Millisecond
	// maxApplierWait and maxClientWait limit how long a replica's applier, and a client of a writable server, wait while rows are
	// spooled.
	maxApplierWait = 5 * time.Second
	maxClientWait  = 700 * time.Millisecond
	// maxAborts is how many snapshots in a row are aborted to release one table. The next one reads it, however long that takes.
	maxAborts = 2
)

// waiter is a session that waits for a lock of the snapshot, or for a table that the snapshot has open.
type waiter struct {
	who   string // names the session in messages
	table snapshot.TableID
	// exclusive is true if the session also waits for the table's readers, as DDL does.
	exclusive bool
}

// yielder releases a snapshot's table locks when other sessions wait for them. It first reads those tables into a temporary file at full
// speed. If that takes too long, it aborts the snapshot.
type yielder struct {
	*point
	limit time.Duration // how long another session may be kept waiting
	// byName indexes the tables by lower-case name, because a server may name its locks that way (lower_case_table_names).
	byName map[string][]snapshot.TableID
	// flushes has the time at which each session was first seen to wait in FLUSH TABLES.
	flushes map[string]time.Time
	// since is when the current wait began, and executed is gtid_executed at that time: one statement may wait for many tables in turn.
	since    time.Time
	last     time.Time // when something was last released
	executed string
}

// yieldToWaiters releases table locks that other sessions wait for, until the snapshot has read all tables, is aborted, or ctx ends.
func (p *point) yieldToWaiters(ctx context.Context) {
	defer close(p.released)
	y := &yielder{point: p, limit: p.server.applierWaits, byName: map[string][]snapshot.TableID{}}
	if !p.superReadOnly {
		y.limit = maxClientWait
	}
	for id := range p.definitionLocks.tables {
		key := strings.ToLower(id.Quoted())
		y.byName[key] = append(y.byName[key], id)
	}
	err := y.run(ctx)
	if err == nil || ctx.Err() != nil {
		return
	}
	err = p.abortCause(err)
	p.abortErr.Store(&err)
	for _, s := range p.sessions() {
		if s != p.control {
			_ = p.control.exec(ctx, fmt.Sprintf(killSQL, s.conn.GetConnectionID())) // one that is gone holds nothing
			s.close()
		}
	}
}

// run polls for sessions that wait for the snapshot's table locks, and releases those locks, until all tables are read.
func (y *yielder) run(ctx context.Context) error {
	for {
		waiters, err := y.findWaiters(ctx)
		if err != nil {
			return fmt.Errorf("look for sessions that wait for the snapshot: %w", err)
		}
		rest := waiterPollInterval
		if len(waiters) > 0 {
			if err := y.releaseFor(ctx, waiters); err != nil {
				return err
			}
			rest = 5 * time.Millisecond // the statement may want the next table
		}
		select {
		case <-y.allDone:
			none := func(snapshot.Table) bool { return false }
			return errors.Join(y.definitionLocks.keepOnly(ctx, none), y.rowLocks.keepOnly(ctx, none))
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(rest):
		}
	}
}

// findWaiters returns the sessions that wait for the snapshot. It reads metadata_locks only if some session waits, because there may be
// thousands of locks.
func (y *yielder) findWaiters(ctx context.Context) (waiters []waiter, err error) {
	stalled, err := y.control.rows(ctx, stalledSQL)
	if err != nil {
		return nil, err
	}
	scans, flushes := y.tables.runningScans(), map[string]time.Time{}
	for _, row := range stalled {
		if row[2] != "1" {
			continue
		}
		since, known := y.flushes[row[0]]
		if !known {
			since = time.Now()
		}
		flushes[row[0]] = since
		who := fmt.Sprintf("session %s of %s", row[0], row[1])
		for id := range y.rowLocks.tables {
			waiters = append(waiters, waiter{who: who, table: id})
		}
		for _, c := range scans {
			if c.began.Before(since) { // later ones have opened their table anew
				c.hurry()
				waiters = append(waiters, waiter{who: who, table: c.table})
			}
		}
	}
	if y.flushes = flushes; len(stalled) == len(flushes) {
		return waiters, nil
	}
	pending, err := y.control.rows(ctx, waitingSQL)
	for _, row := range pending {
		for _, id := range y.byName[strings.ToLower(snapshot.TableID{Database: row[2], Name: row[3]}.Quoted())] {
			w := waiter{who: fmt.Sprintf("session %s of %s", row[0], row[1]), table: id, exclusive: row[4] == "1"}
			if y.rowLocks.has(id) || w.exclusive && y.definitionLocks.has(id) {
				waiters = append(waiters, w)
			}
		}
	}
	return waiters, err
}

// releaseFor finishes reading the tables that these sessions wait for, and then releases the snapshot's locks on them.
func (y *yielder) releaseFor(ctx context.Context, waiters []waiter) error {
	executed, err := y.control.row(ctx, executedSQL)
	if err != nil {
		return err
	}
	began := time.Now()
	if executed[0] != y.executed || began.Sub(y.last) > time.Second {
		y.since, y.executed = began, executed[0]
	}
	var definitions, rows bool
	for _, w := range waiters {
		if err := y.finishTable(ctx, w); err != nil {
			return err
		}
		definitions, rows = definitions || w.exclusive, rows || y.rowLocks.has(w.table)
	}
	if definitions {
		err = y.definitionLocks.keepOnly(ctx, func(t snapshot.Table) bool { return !needsReadLock(t) && y.tables.isHeld(t.ID()) })
	}
	if rows && err == nil {
		err = y.rowLocks.keepOnly(ctx, func(t snapshot.Table) bool { return y.tables.isHeld(t.ID()) })
	}
	y.last = time.Now()
	y.recordStall(y.last.Sub(began), "")
	if errors.Is(err, errBlocked) { // behind a session that has begun to wait since; the next look finds it
		return nil
	}
	return err
}

// finishTable reads what the snapshot still needs of the waiter's table. It returns snapshot.ErrBlocksServer if that takes too long.
func (y *yielder) finishTable(ctx context.Context, w waiter) error {
	t, held := y.tables.table(w.table)
	// The clients of a server that takes writes queue up behind DDL, so it never waits for long there.
	patient := y.server.abortCount(w.table) >= maxAborts && (y.superReadOnly || !w.exclusive)
	tooLong := fmt.Errorf("%w to %s at %s, which waited for %s: that table cannot be read within %s: %w", snapshot.ErrBlocksServer, w.who,
		y.cfg.Addr, w.table, y.limit, ErrBusy)
	bounded := ctx
	if !patient {
		var cancel context.CancelFunc
		bounded, cancel = context.WithDeadlineCause(ctx, y.since.Add(y.limit), tooLong)
		defer cancel()
	}
	began := time.Now()
	whole, err := y.finishScans(bounded, w.table)
	switch {
	case err != nil || !held || !w.exclusive && !y.rowLocks.has(w.table): // FLUSH TABLES waits for no lock of a definition
	case whole:
		y.tables.release(w.table)
	default:
		if err = y.spoolTable(bounded, t); err == nil {
			_, err = y.finishScans(bounded, w.table)
		}
	}
	if errors.Is(err, snapshot.ErrBlocksServer) {
		y.server.countAbort(w.table)
	}
	if took := time.Since(began); patient && err == nil {
		y.since = y.since.Add(took)
		if took > y.limit {
			y.recordStall(took, fmt.Sprintf("%s waited %s for %s (%s), and log shipping with it: %d snapshots before had given way over that table",
				w.who, took.Round(time.Millisecond), w.table, t.Engine, maxAborts))
		}
	}
	return err
}

// finishScans runs the scans of a table at full speed and waits for them. whole is true if one of them has read the entire table.
func (y *yielder) finishScans(ctx context.Context, id snapshot.TableID) (whole bool, err error) {
	scans := slices.DeleteFunc(y.tables.runningScans(), func(c *scan) bool { return c.table != id })
	for _, c := range scans {
		c.hurry()
	}
	for _, c := range scans {
		select {
		case <-c.ended:
			whole = whole || c.whole && c.err == nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
	return whole, nil
}

// spoolTable reads a table into the spool file. It uses the session that holds the table's lock, because any other would queue behind the
// waiting client. It stops early if the snapshot turns out not to need the table.
func (y *yielder) spoolTable(ctx context.Context, t snapshot.Table) error {
	s := y.definitionLocks.holder
	if needsReadLock(t) {
		s = y.rowLocks.holder
	}
	for y.tables.isHeld(t.ID()) {
		var batches []batch
		needless := false
		err := streamBatches(ctx, s, t, snapshot.Range{}, func(plain []byte) ([]byte, error) {
			switch {
			case needless:
				return plain[:0], nil
			case !y.tables.isHeld(t.ID()):
				needless = true
				return plain[:0], y.control.exec(ctx, fmt.Sprintf(killQuerySQL, s.conn.GetConnectionID()))
			}
			b, err := y.spool.add(plain)
			batches = append(batches, b)
			return plain[:0], err
		})
		switch {
		case needless && (err == nil || errorNumber(err) == errInterrupted):
		case errorNumber(err) == errLockWait: // behind a FLUSH TABLES
			retry.Sleep(ctx, waiterPollInterval)
		case err != nil:
			return fmt.Errorf("read %s: %w", t.ID(), y.server.noteBroken(t, err))
		default:
			y.tables.markSpooled(t.ID(), batches)
		}
	}
	return nil
}

// recordStall records, for the result of About, how long other sessions were blocked, and the warning unless it is empty.
func (p *point) recordStall(took time.Duration, warning string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.about.Stall = max(p.about.Stall, took)
	if warning != "" {
		p.about.Warnings = append(p.about.Warnings, warning)
	}
}

// Done records that a table needs no more reads. After the last table it waits for the release of all locks, which proves that they were
// held throughout.
func (p *point) Done(ctx context.Context, t snapshot.Table) error {
	if !p.tables.markDone(t.ID()) {
		return nil
	}
	close(p.allDone)
	select {
	case <-p.released:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if gone := p.abortErr.Load(); gone != nil {
		return *gone
	}
	p.server.resetAborts()
	return nil
}

// abortCause returns why the snapshot was aborted, if it was, and otherwise err.
func (p *point) abortCause(err error) error {
	if gone := p.abortErr.Load(); err != nil && gone != nil {
		return *gone
	}
	if errorNumber(err) == errDeadlock { // DROP DATABASE waits for a table, and keeps it from being opened
		return fmt.Errorf("%w to DDL at %s: %w: %w", snapshot.ErrBlocksServer, p.cfg.Addr, err, ErrBusy)
	}
	return err
}
