package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// point implements snapshot.Point: a consistent view of a server at one GTID set, shared by several reading sessions. One session holds a
// metadata lock on every unread table, so that rows always match the saved schema. A background goroutine, the yielder, releases a lock
// that another client waits for.
type point struct {
	server        *Server
	cfg           mysql.Config
	superReadOnly bool // the server has super_read_only on
	schema        snapshot.Schema
	sizes         map[snapshot.TableID]int64
	// listed has the names and engines of all tables. Those in broken are left out, and those in spared are neither opened nor locked.
	listed []snapshot.Table
	broken map[snapshot.TableID]error
	spared map[snapshot.TableID]snapshot.Table

	mu    sync.Mutex // guards about, once the point is open
	about snapshot.PointInfo

	// control is the session that stops appliers, locks the instance and reads status. It has no read view and holds no metadata locks,
	// because UNLOCK INSTANCE releases them (seen with MySQL 9.7.4).
	control *session
	seeker  *session   // finds the keys at which Ranges splits a table
	seeking sync.Mutex // guards seeker
	workers []*session
	// definitionLocks block DDL, and their sessions have read views. rowLocks block writes to tables without MVCC.
	definitionLocks, rowLocks tableLocks

	tables *heldTables
	spool  spool // temporary file for rows that were read early to release a lock
	// allDone is closed when the snapshot needs no more tables. released is closed when the yielder has ended.
	allDone, released chan struct{}
	stopYielder       context.CancelFunc // ends the yielder; nil before it runs
	// abortErr is why the snapshot was aborted, such as to unblock another session, or nil.
	abortErr atomic.Pointer[error]
}

const (
	// maxAttempts limits the tries to open a consistent view when transactions commit meanwhile or a lock times out.
	maxAttempts = 5
	// locklessAttempts is how many of the first tries do not lock a writable server.
	locklessAttempts = 2
	// retryBackoff is the wait before the next try, in which the applier catches up. After a lock timeout it grows each time, because other
	// sessions waited too.
	retryBackoff = 200 * time.Millisecond
)

// openPoint opens a consistent view of the server with workers reading sessions, and retries after concurrent commits and lock timeouts.
func openPoint(ctx context.Context, server *Server, workers int, untouched snapshot.Untouched) (*point, error) {
	for try := 1; ; try++ {
		p, err := tryOpenPoint(ctx, server, workers, try, untouched)
		if err == nil || try == maxAttempts {
			return p, err
		}
		rest := retryBackoff
		switch {
		case errors.Is(err, errBlocked):
			rest = retryBackoff << try
		case !errors.Is(err, errNotConsistent) && errorNumber(err) != errDeadlock:
			return p, err
		}
		if !retry.Sleep(ctx, rest) {
			return nil, context.Cause(ctx)
		}
	}
}

// errNotConsistent says that transactions committed, or were prepared, while the read views were being opened.
var errNotConsistent = fmt.Errorf("transactions came in between: %w", ErrBusy)

// tryOpenPoint makes attempt number try (from 1) to open a consistent view of the server, with workers reading sessions. The last attempt
// accepts prepared XA transactions, and leaves them out with a warning.
func tryOpenPoint(ctx context.Context, server *Server, workers, try int, untouched snapshot.Untouched) (_ *point, err error) {
	cfg := server.cfg
	p := &point{server: server, cfg: cfg, workers: make([]*session, workers), allDone: make(chan struct{}), released: make(chan struct{}),
		broken:          server.brokenTables(),
		definitionLocks: tableLocks{take: lockDefinitions, releaseSQL: releaseSQL},
		rowLocks:        tableLocks{take: lockRows, releaseSQL: unlockReadSQL}}
	defer func() {
		if err != nil {
			p.Close()
		}
		if errors.Is(err, errBlocked) {
			err = withBlockers(ctx, cfg, err)
		}
	}()
	// Whatever can be done before the applier stands still is.
	sessions := []**session{&p.control, &p.seeker, &p.definitionLocks.holder, &p.definitionLocks.spare}
	for i := range p.workers {
		sessions = append(sessions, &p.workers[i])
	}
	if err := connectAll(ctx, cfg, sessions...); err != nil {
		return nil, err
	}
	about, err := p.control.row(ctx, aboutSQL)
	if err != nil {
		return nil, err
	}
	p.about.UUID, p.about.Version = about[0], about[1]
	if about[2] != "ON" {
		return nil, fmt.Errorf("server %s has gtid_mode %s: without GTIDs a snapshot's place in the history is not known", cfg.Addr, about[2])
	}
	p.superReadOnly = about[3] == "1"
	if err := p.lookAhead(ctx, untouched); err != nil {
		return nil, err
	}
	if err := awaitLongTransaction(ctx, cfg, p.control, server.stopWithin); err != nil {
		return nil, err
	}
	prepared, err := p.freeze(ctx, try <= locklessAttempts)
	if err != nil {
		return nil, err
	}
	if len(prepared) > 0 {
		if try < maxAttempts {
			return nil, errNotConsistent
		}
		p.schema.Prepared = prepared
		p.about.Warnings = append(p.about.Warnings, fmt.Sprintf(
			"%d XA transactions were prepared and neither committed nor rolled back (%s): the snapshot lacks them, "+
				"and counts their preparation as executed", len(prepared), strings.Join(prepared, ", ")))
	}
	for _, s := range p.viewSessions() {
		if err := s.exec(ctx, savepointSQL); err != nil {
			return nil, err
		}
	}
	if err := p.spare(ctx, untouched); err != nil {
		return nil, err
	}
	if err := p.readSchema(ctx); err != nil {
		return nil, err
	}
	if err := p.control.exec(ctx, unlockInstanceSQL); err != nil {
		return nil, err
	}
	p.tables = newHeldTables(p.schema.Tables)
	for id := range p.spared {
		p.tables.release(id)
	}
	watch, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p.stopYielder = cancel
	go p.yieldToWaiters(watch)
	return p, nil
}

// freeze opens the read views of all sessions at one GTID set, and returns the prepared XA transactions. It leaves DDL blocked and the
// applier as it was. A writable server is locked briefly; if quietly is true, freeze waits for a moment without commits instead.
func (p *point) freeze(ctx context.Context, quietly bool) (prepared []string, err error) {
	appliers := &applierPause{cfg: p.cfg}
	defer func() {
		stall, startErr := appliers.end(ctx)
		err = errors.Join(err, startErr)
		p.about.Stall = max(p.about.Stall, stall)
	}()
	if err := appliers.begin(ctx, p.control); err != nil {
		return nil, err
	}
	if err := p.control.exec(ctx, lockInstanceSQL); err != nil {
		return nil, wrapLockError("lock definitions", err)
	}
	unversioned, err := p.listNonMVCC(ctx)
	if err != nil {
		return nil, err
	}
	if !p.superReadOnly && !quietly {
		return p.openViewsUnderLock(ctx, unversioned)
	}
	if err := p.lockNonMVCC(ctx, unversioned); err != nil {
		return nil, err
	}
	if !p.superReadOnly {
		return p.openViewsWhenIdle(ctx)
	}
	paused := len(appliers.channels) > 0
	if prepared, err = p.openReadViews(ctx, paused); err != nil { // a pause may have ended by itself
		return nil, err
	}
	return prepared, p.readStaleness(ctx, paused)
}

// openReadViews starts a consistent snapshot in each reading session, and fails with errNotConsistent if they may differ. If idle is true,
// it also requires that no commit is in progress, because a transaction becomes visible before it is in gtid_executed. It returns the
// prepared XA transactions.
func (p *point) openReadViews(ctx context.Context, idle bool) (prepared []string, err error) {
	before, err := p.control.row(ctx, executedSQL)
	if err != nil {
		return nil, err
	}
	all, allCtx := errgroup.WithContext(ctx)
	for _, s := range p.viewSessions() {
		all.Go(func() error { return s.exec(allCtx, beginSQL) })
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	p.about.At = time.Now()
	if idle {
		// This is read before the executed set: a transaction that is in neither has not begun to commit.
		if owned, err := p.control.row(ctx, ownedSQL); err != nil {
			return nil, err
		} else if owned[0] != "" {
			return nil, errNotConsistent
		}
	}
	xids, err := p.control.rows(ctx, preparedSQL)
	if err != nil {
		return nil, fmt.Errorf("prepared XA transactions: %w", err)
	}
	for _, row := range xids {
		prepared = append(prepared, row[len(row)-1])
	}
	after, err := p.control.row(ctx, executedSQL)
	if err != nil {
		return nil, err
	}
	if before[0] != after[0] {
		return nil, errNotConsistent
	}
	p.about.GTIDs, err = gtidset.Parse(after[0])
	return prepared, err
}

// idleSearchTimeout limits the search for a moment without commits. DDL is blocked meanwhile.
const idleSearchTimeout = 300 * time.Millisecond

// openViewsWhenIdle opens the read views of a server that takes writes, and repeats this until no transaction commits meanwhile. It blocks
// no client, and returns the prepared XA transactions.
func (p *point) openViewsWhenIdle(ctx context.Context) (prepared []string, err error) {
	for began := time.Now(); ; {
		prepared, err = p.openReadViews(ctx, true)
		if !errors.Is(err, errNotConsistent) || time.Since(began) > idleSearchTimeout {
			return prepared, err
		}
		if !retry.Sleep(ctx, time.Millisecond) {
			return nil, context.Cause(ctx)
		}
	}
}

// viewSessions returns the sessions that have a read view.
func (p *point) viewSessions() []*session {
	return append([]*session{p.seeker, p.definitionLocks.holder, p.definitionLocks.spare}, p.workers...)
}

// sessions returns all connected sessions.
func (p *point) sessions() []*session {
	return slices.DeleteFunc(append(p.viewSessions(), p.control, p.rowLocks.holder, p.rowLocks.spare),
		func(s *session) bool { return s == nil })
}

// About returns the snapshot's GTID set, warnings and other details. Its Stall (how long other sessions were blocked) and Warnings may grow
// while tables are read.
func (p *point) About() snapshot.PointInfo {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.about
}

// Schema returns everything except the rows, as of the snapshot's GTID set.
func (p *point) Schema(context.Context) (snapshot.Schema, error) { return p.schema, nil }

// Estimate returns a table's approximate size in bytes.
func (p *point) Estimate(t snapshot.Table) int64 { return p.sizes[t.ID()] }

// Close ends the sessions, which releases their read views and locks.
func (p *point) Close() error {
	if p.stopYielder != nil {
		p.stopYielder()
		<-p.released
	}
	for _, s := range p.sessions() {
		s.close()
	}
	p.spool.close()
	return nil
}
