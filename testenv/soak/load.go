package soak

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

const (
	// web names the clients that write where the published config says, and the host of all clients.
	web = "web"
	// writeEvery is the pause of each of the three clients that insert.
	writeEvery = 150 * time.Millisecond
	// transferEvery is the pause of each of the two tellers.
	transferEvery = 500 * time.Millisecond
	// hasty and patient are how long clients wait for an answer. A patient one hears a late acknowledgement.
	hasty, patient = 3 * time.Second, time.Minute
)

// load is the clients, and what they were told.
type load struct {
	// pools are by the names of servers, or of a proxy.
	pools map[string]*sql.DB
	// target returns the name of the pool that web servers write to now, which is empty while there is none.
	target func() string
	// pinned is the server of the client that follows no config: the master at the round's start. It is nil without that client.
	pinned atomic.Pointer[testenv.Server]
	// buys says that the master has the twin's shop, in which one more client places orders.
	buys bool
	// calm doubles the clients' pauses, for hosts take more of the machine than a stage.
	calm bool
	held atomic.Bool

	writer ledger.Writer
	bank   ledger.Bank
}

func newLoad(ctx context.Context, master *testenv.Server, pools map[string]*sql.DB, target func() string) (*load, error) {
	l := &load{pools: pools, target: target}
	l.writer.Statement = twin.Statement
	l.bank = ledger.Bank{Table: "shop.accounts", LedgerTable: "shop.ledger", Writer: &l.writer}
	for _, pool := range pools {
		pool.SetMaxIdleConns(6)
	}
	return l, errors.Join(asRoot(ctx, master, "CREATE TABLE shop.notes (id CHAR(36) PRIMARY KEY)"), l.bank.Create(ctx, master))
}

func (l *load) run(ctx context.Context) {
	var all sync.WaitGroup
	client := func(pause time.Duration, target func() string, write func(pool string) error) {
		if l.calm {
			pause *= 2
		}
		all.Go(func() {
			for testenv.Pause(ctx, pause) == nil {
				if pool := target(); pool != "" && !l.held.Load() {
					_ = write(pool) // the error is recorded
				}
			}
		})
	}
	client(writeEvery, l.target, func(pool string) error { return l.insert(ctx, web, pool, hasty) })
	client(writeEvery, l.target, func(pool string) error { return l.insert(ctx, web, pool, patient) })
	client(writeEvery, l.pinnedName, func(pool string) error { return l.insert(ctx, "pinned", pool, patient) })
	for range 2 {
		client(transferEvery, l.target, func(pool string) error { return l.transfer(ctx, pool) })
	}
	if l.buys {
		client(transferEvery, l.target, func(pool string) error { return l.insert(ctx, twin.Buyer, pool, hasty) })
	}
	all.Wait()
	for _, pool := range l.pools {
		pool.Close()
	}
}

func (l *load) pinnedName() string {
	if s := l.pinned.Load(); s != nil {
		return s.Name
	}
	return ""
}

// hold keeps the clients from beginning new writes.
func (l *load) hold() (release func()) {
	l.held.Store(true)
	return func() { l.held.Store(false) }
}

func (l *load) insert(ctx context.Context, client, server string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := l.writer.Send(ctx, l.pools[server], ledger.Write{Client: client, Server: server})
	return err
}

func (l *load) transfer(ctx context.Context, server string) error {
	ctx, cancel := context.WithTimeout(ctx, hasty)
	defer cancel()
	return l.bank.Transfer(ctx, l.pools[server], ledger.Write{Client: "teller", Server: server})
}

// flows says whether a web server's write of the last two seconds was acknowledged.
func (l *load) flows() bool {
	return slices.ContainsFunc(l.writer.Since(time.Now().Add(-2*time.Second)), served)
}

func served(w ledger.Write) bool { return w.Client == web && w.Outcome == ledger.Acked }
