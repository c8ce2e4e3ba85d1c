package protected

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// load has a client at every server of the chain, which writes whenever that one lets it and waits for each answer. So it
// also hears what an old master acknowledges. It only inserts: an update of a missing row would stop an applier, and so
// tell failoverd what it has to know by itself.
type load struct {
	pools map[*testenv.Server]*sql.DB
	// writing is read-locked during each write.
	writing sync.RWMutex

	mu    sync.Mutex
	acked stage.Ledger
}

func startLoad(t *testing.T, chain *testenv.Chain) *load {
	l := &load{pools: map[*testenv.Server]*sql.DB{}}
	for _, s := range chain.Servers {
		if s.Seat != testenv.Spare {
			pool, err := chain.Open("web", s.Name, testenv.Accounts.App, testenv.Database)
			require.NoError(t, err)
			l.pools[s] = pool
		}
	}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for s, pool := range l.pools {
		clients.Go(func() {
			defer pool.Close()
			for testenv.Pause(t.Context(), 40*time.Millisecond) == nil {
				_ = l.insert(t.Context(), s) // only what was acknowledged counts
			}
		})
	}
	return l
}

func insertSQL(id string) string {
	return "INSERT INTO shop.ledger (id, web, epoch) VALUES ('" + id + "', 'web', 0)"
}

func (l *load) insert(ctx context.Context, s *testenv.Server) error {
	l.writing.RLock()
	defer l.writing.RUnlock()
	id := rand.Text()
	if _, err := l.pools[s].ExecContext(ctx, insertSQL(id)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked = append(l.acked, stage.Write{ID: id, Outcome: stage.Acked})
	return nil
}

// hold returns when no write is under way. None begins until resume, which may be called twice.
func (l *load) hold() (resume func()) {
	l.writing.Lock()
	return sync.OnceFunc(l.writing.Unlock)
}

func (l *load) ledger() stage.Ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acked)
}

// writesFlow waits for a few more acknowledged writes.
func (d *deployment) writesFlow() {
	d.t.Helper()
	d.writes(5)
}

// writesFlowFor gives failoverd the time to do something wrong.
func (d *deployment) writesFlowFor(span time.Duration) {
	d.t.Helper()
	require.NoError(d.t, testenv.Pause(d.t.Context(), span))
	d.writesFlow()
}

func (d *deployment) writes(more int) {
	d.t.Helper()
	wanted := len(d.load.ledger()) + more
	d.eventually("writes go on", func(context.Context) error {
		if len(d.load.ledger()) < wanted {
			return errors.New("too few were acknowledged")
		}
		return nil
	})
}

// nothingIsLost requires that the master has every write that was acknowledged so far.
func (d *deployment) nothingIsLost() {
	d.t.Helper()
	d.do(hasAll(d.masterNow(), d.load.ledger()))
}

// getsAllWrites waits until a server has every write that was acknowledged so far.
func (d *deployment) getsAllWrites(s *testenv.Server) {
	d.t.Helper()
	d.eventually(s.Name+" has all writes", hasAll(s, d.load.ledger()))
}

func hasAll(s *testenv.Server, ledger stage.Ledger) func(context.Context) error {
	return func(ctx context.Context) error {
		j, err := stage.Judge(ctx, s, ledger)
		if len(j.Lost) > 0 {
			return fmt.Errorf("%s lacks %d of %d acknowledged writes", s.Name, len(j.Lost), j.Acked)
		}
		return err
	}
}
