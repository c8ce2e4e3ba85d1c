package sites

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// Load is the clients of both sites. Each opens a connection for each request.
type Load struct {
	ledger.Writer
	Bank    ledger.Bank
	stops   []context.CancelFunc
	clients sync.WaitGroup
}

// Pinned is the name of the clients that never leave one server.
const Pinned = "pinned"

// NewLoad creates the hot rows at the master.
func NewLoad(ctx context.Context, master *testenv.Server) (*Load, error) {
	l := &Load{}
	l.Timeout = 20 * time.Second
	l.Bank.Table, l.Bank.LedgerTable, l.Bank.Writer = "shop.accounts", "shop.ledger", &l.Writer
	return l, l.Bank.Create(ctx, master)
}

// Start runs a client that writes at addr after each pause. With transfers it changes the hot rows too.
func (l *Load) Start(ctx context.Context, name, addr string, pause time.Duration, transfers bool) error {
	running, db, err := l.open(ctx, addr)
	if err != nil {
		return err
	}
	l.clients.Go(func() {
		defer db.Close()
		for testenv.Pause(running, pause) == nil { // the ledger has each outcome
			if transfers {
				_ = l.Bank.Transfer(ctx, db, ledger.Write{Client: name})
			} else {
				_, _ = l.Send(ctx, db, ledger.Write{Client: name})
			}
		}
	})
	return nil
}

// StartAtRate begins so many writes a second at addr, however long each takes. Like a web server, it has a limited number of workers.
func (l *Load) StartAtRate(ctx context.Context, name, addr string, perSecond int) error {
	const workers = 32
	running, db, err := l.open(ctx, addr)
	if err != nil {
		return err
	}
	l.clients.Go(func() {
		defer db.Close()
		var requests errgroup.Group
		requests.SetLimit(workers)
		for tick := time.Tick(time.Second / time.Duration(perSecond)); running.Err() == nil; <-tick {
			requests.Go(func() error { _, err := l.Send(ctx, db, ledger.Write{Client: name}); return err })
		}
		_ = requests.Wait() // the ledger has each outcome
	})
	return nil
}

// open returns a context that ends at Stop, and a pool that keeps no connection.
func (l *Load) open(ctx context.Context, addr string) (context.Context, *sql.DB, error) {
	app := testenv.Accounts.App
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/shop?readTimeout=20s&autocommit=1", app.User, app.Password, addr))
	if err != nil {
		return nil, nil, err
	}
	db.SetMaxIdleConns(0)
	running, stop := context.WithCancel(ctx)
	l.stops = append(l.stops, stop)
	return running, db, nil
}

// AwaitWrites waits until each named client has had a new write acknowledged.
func (l *Load) AwaitWrites(ctx context.Context, names ...string) error {
	began := time.Now()
	return testenv.Poll(ctx, 2*time.Minute, func(context.Context) (err error) {
		for _, name := range names {
			if own := l.Since(began).Where(func(w ledger.Write) bool { return w.Client == name }); len(own.Acked()) == 0 {
				err = errors.Join(err, fmt.Errorf("client %s has no acknowledged write: %v", name, own[max(0, len(own)-2):]))
			}
		}
		return err
	})
}

// Stop ends all clients after their present request.
func (l *Load) Stop() {
	for _, stop := range l.stops {
		stop()
	}
	l.clients.Wait()
}
