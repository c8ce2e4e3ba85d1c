package campaign

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/campaign/check"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// The load of one run, in transactions per second and all together about 200.
const (
	ledgerWriters = 2 // of each web server
	ledgerEvery   = time.Second / 40
	registerUsers = 3
	registerEvery = time.Second / 8
	tellers       = 2
	transferEvery = time.Second / 5
	zombies       = 2
	zombieEvery   = time.Second / 5
)

// patient is how long a client waits for an answer.
const patient = 20 * time.Second

// load is the clients of one run and what they were told.
type load struct {
	run    int
	zombie *sql.DB
	pinned string // the server that the zombies never leave

	idle atomic.Bool
	stop context.CancelFunc
	busy sync.WaitGroup

	inserts, deletions ledger.Writer
	bank               ledger.Bank

	mu         sync.Mutex
	operations []check.Operation
}

func (l *load) ledgerTable() string   { return fmt.Sprintf("ledger_%d", l.run) }
func (l *load) registerTable() string { return fmt.Sprintf("registers_%d", l.run) }

// tables are the names with the schema.
func (l *load) tables() []string {
	return []string{"shop." + l.ledgerTable(), "shop." + l.registerTable(), l.bank.Table}
}

// newLoad makes the run's tables on the master.
func newLoad(ctx context.Context, master *testenv.Server, run int) (*load, error) {
	l := &load{run: run, pinned: master.Name}
	l.bank = ledger.Bank{Table: fmt.Sprintf("shop.accounts_%d", run), LedgerTable: "shop." + l.ledgerTable(), Writer: &l.inserts}
	l.inserts.Statement = func(w ledger.Write) string {
		return fmt.Sprintf("INSERT INTO %s (id, web, epoch, server) VALUES ('%s', '%s', %d, @@server_uuid)", l.ledgerTable(), w.ID, w.Client,
			w.Epoch)
	}
	l.deletions.Statement = func(w ledger.Write) string {
		return fmt.Sprintf("DELETE FROM %s WHERE id = '%s'", l.ledgerTable(), w.ID)
	}
	statements := []string{
		// Without a unique key a transaction that is executed twice shows.
		"CREATE TABLE shop." + l.ledgerTable() + " (id VARCHAR(40) NOT NULL, web VARCHAR(20) NOT NULL, epoch BIGINT NOT NULL, " +
			"server CHAR(36) NOT NULL, KEY (id))",
		"CREATE TABLE shop." + l.registerTable() + " (name VARCHAR(20) PRIMARY KEY, value BIGINT NOT NULL, touched BIGINT NOT NULL)",
	}
	for _, statement := range statements {
		if err := master.Exec(ctx, statement); err != nil {
			return nil, err
		}
	}
	return l, l.bank.Create(ctx, master)
}

// startLoad makes the run's tables and lets the clients write.
func startLoad(ctx context.Context, s *Scene, run int, webs []*web, seed uint64) (*load, error) {
	l, err := newLoad(ctx, s.master(), run)
	if err != nil {
		return nil, err
	}
	if l.zombie, err = open(s.Chain, webNames[0], l.pinned); err != nil {
		return nil, err
	}
	ctx, l.stop = context.WithCancel(ctx)
	for i, w := range webs {
		for j := range ledgerWriters {
			l.goEvery(ctx, ledgerEvery, l.ledgerWriter(w, rand.New(rand.NewPCG(seed, uint64(10*i+j)))))
		}
	}
	keys := &register{table: l.registerTable()}
	for i := range registerUsers {
		l.goEvery(ctx, registerEvery, l.registerUser(webs[i%len(webs)], keys, i, rand.New(rand.NewPCG(seed, uint64(100+i)))))
	}
	for i := range tellers {
		l.goEvery(ctx, transferEvery, l.teller(webs[i%len(webs)]))
	}
	for range zombies {
		l.goEvery(ctx, zombieEvery, func(ctx context.Context) {
			answered, cancel := context.WithTimeout(ctx, patient)
			defer cancel()
			_, _ = l.inserts.Send(answered, l.zombie, ledger.Write{Client: "zombie", Server: l.pinned}) // the error is recorded
		})
	}
	return l, nil
}

// goEvery does something at most once in a while until ctx ends; while the load is idle it is not done.
func (l *load) goEvery(ctx context.Context, every time.Duration, do func(context.Context)) {
	l.busy.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if !l.idle.Load() {
				do(ctx)
			}
		}
	})
}

// end stops the clients. What has no answer yet stays unknown.
func (l *load) end() {
	l.stop()
	l.busy.Wait()
	l.zombie.Close()
}

// ledgerWriter inserts a row, and now and then deletes one that it inserted before.
func (l *load) ledgerWriter(w *web, chance *rand.Rand) func(context.Context) {
	var mine []string
	return func(context.Context) {
		g := w.current()
		if g == nil {
			return
		}
		ctx, cancel := context.WithTimeout(g.ctx, patient)
		defer cancel()
		write := ledger.Write{Client: w.name, Server: g.server, Epoch: g.Epoch, Version: g.Version}
		if len(mine) > 20 && chance.IntN(20) == 0 {
			i := chance.IntN(len(mine))
			write.ID = mine[i]
			_, _ = l.deletions.Send(ctx, g.db, write) // the error is recorded
			mine = slices.Delete(mine, i, i+1)
			return
		}
		if id, err := l.inserts.Send(ctx, g.db, write); err == nil {
			mine = append(mine, id)
		}
	}
}

// teller moves money between two accounts.
func (l *load) teller(w *web) func(context.Context) {
	return func(context.Context) {
		g := w.current()
		if g == nil {
			return
		}
		ctx, cancel := context.WithTimeout(g.ctx, patient)
		defer cancel()
		_ = l.bank.Transfer(ctx, g.db, ledger.Write{Client: "teller", Server: g.server, Epoch: g.Epoch, Version: g.Version}) // it is recorded
	}
}

// notCommitted is the error of a transaction that ended before its COMMIT was sent.
type notCommitted struct{ error }

func (e notCommitted) Unwrap() error { return e.error }

func transact(ctx context.Context, db *sql.DB, do func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return notCommitted{err}
	}
	if err := do(tx); err != nil {
		_ = tx.Rollback() // the connection may be gone, which rolls back too
		return notCommitted{err}
	}
	return tx.Commit()
}

// ackedSince says how many inserts of web servers were sent after t and acknowledged, by web server.
func (l *load) ackedSince(t time.Time) map[string]int {
	out := map[string]int{}
	for _, w := range l.inserts.Since(t).Acked() {
		out[w.Client]++
	}
	return out
}
