package follow

import (
	"database/sql"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// worker makes one transaction after the other with one connection at a time, and retries nothing.
type worker struct {
	pooled, tls bool

	mu      sync.Mutex
	commits int
	errors  []error
}

// workers are one of each kind.
type workers []*worker

func startWorkers(p *proxied) (all workers, stop func()) {
	all = workers{{}, {tls: true}, {pooled: true}, {pooled: true, tls: true}}
	done := make(chan struct{})
	var running sync.WaitGroup
	for _, w := range all {
		db := p.open(map[bool]string{true: "skip-verify"}[w.tls])
		if !w.pooled {
			db.SetMaxIdleConns(-1)
		}
		running.Go(func() { w.work(p, db, done) })
	}
	return all, sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
}

func (w *worker) work(p *proxied, db *sql.DB, done <-chan struct{}) {
	rest := 10 * time.Millisecond
	if w.pooled && w.tls { // the proxy finds its boundaries by silence
		rest = 50 * time.Millisecond
	}
	for {
		_, err := transaction(p.t.Context(), db)
		w.mu.Lock()
		if err == nil {
			w.commits++
		} else {
			w.errors = append(w.errors, err)
		}
		w.mu.Unlock()
		select {
		case <-done:
			return
		case <-time.After(rest):
		}
	}
}

func (w *worker) committed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.commits
}

// errorsSinceLast waits until the worker has committed again, and returns the errors that it has not returned before.
func (w *worker) errorsSinceLast(t *testing.T) (errs []error) {
	before := w.committed()
	require.Eventually(t, func() bool { return w.committed() > before+1 }, e2e.Timeout, 10*time.Millisecond)
	w.mu.Lock()
	defer w.mu.Unlock()
	errs, w.errors = w.errors, nil
	return errs
}

// hold is a line of the proxy's log.
type hold struct {
	drained, held time.Duration
	moved         bool
}

var holdLine = regexp.MustCompile(`connections held for a switchover.* drained=(\S+) held=(\S+) moved=(\S+)`)

func (p *proxied) holds() (all []hold) {
	for _, m := range holdLine.FindAllStringSubmatch(p.follower.Output(), -1) {
		all = append(all, hold{e2e.Must(time.ParseDuration(m[1])), e2e.Must(time.ParseDuration(m[2])), m[3] == "true"})
	}
	return all
}

func (p *proxied) withdrawn() []hold {
	return slices.DeleteFunc(p.holds(), func(h hold) bool { return h.moved })
}

// announcedSwitchovers runs its tests on a deployment whose proxy is its only follower, and returns how many rows they wrote.
func announcedSwitchovers(t *testing.T, s *stage.Stage, p *proxied, moved func(epoch uint64), whole func()) (written int) {
	const pooledAfter = 3 * time.Second // the age at which the proxy takes a connection for a pool's
	all, stop := startWorkers(p)
	defer stop()
	for _, w := range all {
		require.Empty(t, w.errorsSinceLast(t))
	}
	aged := time.After(pooledAfter)
	// switchover returns the notes of the latest promotion's steps.
	switchover := func(want int) (notes string) {
		t.Helper()
		epoch := e2e.Must(s.Status(t.Context())).Epoch
		code, out, errs := e2e.Command(t, s, "switchover", "shop", "--yes")
		require.Equal(t, want, code, out+errs)
		if want == e2e.ExitDone && p.follower.Thaw() {
			moved(epoch + 1)
		}
		promotions := e2e.Must(s.Promotions(t.Context()))
		for _, note := range promotions[len(promotions)-1].Phases {
			notes += note.Text + "\n"
		}
		return notes
	}

	t.Run("a switchover that is taken back costs a connection one error at most, and releases before the limit", func(t *testing.T) {
		locker, err := s.Master(t.Context()).DB().Conn(t.Context())
		require.NoError(t, err)
		defer locker.Close()
		for _, statement := range []string{"CREATE TABLE shop.held (id INT)", "LOCK TABLES shop.held WRITE"} {
			_, err = locker.ExecContext(t.Context(), statement) // super_read_only waits for table locks
			require.NoError(t, err)
		}
		var busy sync.WaitGroup
		busy.Go(func() { // a lock whose session is silent is found before anything is announced
			for len(p.withdrawn()) == 0 {
				if _, err := locker.ExecContext(t.Context(), "DO SLEEP(0.02)"); err != nil {
					return
				}
			}
		})
		for try := 1; len(p.withdrawn()) == 0; try++ { // on a busy machine the session can look silent between two statements
			require.LessOrEqual(t, try, 8, "no switchover was announced and withdrawn")
			switchover(e2e.ExitRefused)
			for until := time.Now().Add(2 * wire.HoldLimit); len(p.withdrawn()) == 0 && time.Now().Before(until); {
				<-time.After(10 * time.Millisecond)
			}
		}
		busy.Wait()
		_, err = locker.ExecContext(t.Context(), "UNLOCK TABLES")
		require.NoError(t, err)
		require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "DROP TABLE shop.held"))
		for _, w := range all {
			assert.LessOrEqual(t, len(w.errorsSinceLast(t)), 1)
		}
		assert.Less(t, p.withdrawn()[0].held, wire.HoldLimit-wire.DrainLimit)
		whole()
	})

	t.Run("a switchover costs requests and pools no error", func(t *testing.T) {
		const tries = 8 // the promise is for work that ends within the drain, and a busy machine may be too slow for that
		for try := 1; ; try++ {
			<-aged
			before := len(p.holds())
			notes := switchover(e2e.ExitDone)
			var errs [][]error
			for _, w := range all {
				errs = append(errs, w.errorsSinceLast(t))
			}
			aged = time.After(pooledAfter)
			whole()
			holds := p.holds()[before:]
			if len(holds) == 1 && allIdle.MatchString(notes) && len(slices.Concat(errs...)) == 0 {
				return
			}
			require.Less(t, try, tries, "errors of each kind of client: %v\n%v\n%s", errs, holds, notes)
		}
	})
	stop()

	t.Run("a frozen proxy is waited for no longer than the limit", func(t *testing.T) {
		require.True(t, p.follower.Freeze())
		defer p.follower.Thaw()
		waited := oneSilent.FindStringSubmatch(switchover(e2e.ExitDone))
		require.NotNil(t, waited)
		assert.Less(t, e2e.Must(time.ParseDuration(waited[1])), wire.HoldLimit)
		whole()
	})
	for _, w := range all {
		written += w.committed()
	}
	return written
}

var (
	allIdle   = regexp.MustCompile(`1 of 1 web servers held new connections`)
	oneSilent = regexp.MustCompile(`0 of 1 web servers held new connections and were idle after (\S+); still busy or silent`)
)
