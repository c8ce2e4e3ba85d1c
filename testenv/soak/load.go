package soak

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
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
	chain    *testenv.Chain
	follower *stage.Follower
	pools    map[string]*sql.DB // by server
	// pinned is the server of the client that follows no config: the master at the round's start.
	pinned atomic.Pointer[testenv.Server]
	held   atomic.Bool

	writer ledger.Writer
	bank   ledger.Bank
}

func newLoad(ctx context.Context, s *stage.Stage) (l *load, err error) {
	l = &load{chain: s.Chain, pools: map[string]*sql.DB{}}
	l.pinned.Store(s.Chain.At(master))
	if err := asRoot(ctx, s.Chain.At(master), "CREATE TABLE shop.notes (id CHAR(36) PRIMARY KEY)"); err != nil {
		return nil, err
	}
	l.bank = ledger.Bank{Table: "shop.accounts", LedgerTable: "shop.ledger", Writer: &l.writer}
	if err := l.bank.Create(ctx, s.Chain.At(master)); err != nil {
		return nil, err
	}
	if l.follower, err = s.StartFollower(ctx, web); err != nil {
		return nil, err
	}
	for _, server := range s.Chain.Servers {
		if l.pools[server.Name], err = s.Chain.Open(web, server.Name, testenv.Accounts.App, testenv.Database); err != nil {
			return nil, err
		}
		l.pools[server.Name].SetMaxIdleConns(5)
	}
	return l, nil
}

func (l *load) run(ctx context.Context) {
	var all sync.WaitGroup
	client := func(pause time.Duration, target func() *testenv.Server, write func(server string)) {
		all.Go(func() {
			for testenv.Pause(ctx, pause) == nil {
				if s := target(); s != nil && !l.held.Load() {
					write(s.Name)
				}
			}
		})
	}
	client(writeEvery, l.published, func(server string) { l.insert(ctx, web, server, hasty) })
	client(writeEvery, l.published, func(server string) { l.insert(ctx, web, server, patient) })
	client(writeEvery, l.pinned.Load, func(server string) { l.insert(ctx, "pinned", server, patient) })
	for range 2 {
		client(transferEvery, l.published, func(server string) { _ = l.transfer(ctx, server) }) // the error is recorded
	}
	all.Wait()
	for _, pool := range l.pools {
		pool.Close()
	}
}

// published is the server that web servers are told to write to, nil while there is none.
func (l *load) published() *testenv.Server {
	target, err := l.follower.Read()
	for _, s := range l.chain.Servers {
		if err == nil && s.Host == target.Host && s.Port == target.Port {
			return s
		}
	}
	return nil
}

// hold keeps the clients from beginning new writes.
func (l *load) hold() (release func()) {
	l.held.Store(true)
	return func() { l.held.Store(false) }
}

func (l *load) insert(ctx context.Context, client, server string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, _ = l.writer.Send(ctx, l.pools[server], ledger.Write{Client: client, Server: server}) // the error is recorded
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
