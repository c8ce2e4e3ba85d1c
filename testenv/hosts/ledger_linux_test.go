package hosts

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/campaign"
	"github.com/failoverd/failoverd/testenv/campaign/check"
)

// proxy is where the applications of db4 reach the master.
const proxy = "127.0.0.1:6446"

// shopSQL makes the application's database and account.
const shopSQL = `CREATE DATABASE shop; CREATE TABLE shop.ledger (id VARCHAR(40) PRIMARY KEY);
	CREATE USER shop IDENTIFIED BY 'shop-secret'; GRANT ALL ON shop.* TO shop`

const (
	writers = 2
	// writeEvery is the pause of a writer between two writes. It is part of each measured pause.
	writeEvery = 20 * time.Millisecond
)

// ledger is an application on db4 that inserts rows all the time, and notes what it was told of each.
type ledger struct {
	site *Site
	tls  string
	db   atomic.Pointer[sql.DB]
	stop func()
	busy sync.WaitGroup
	// gate is held for reading during each write, so that a judge can have the table stand still.
	gate sync.RWMutex

	mu     sync.Mutex
	writes []check.Write
}

func startLedger(site *Site, addr string) *ledger { return newLedger(site, addr, "") }

// newLedger starts a ledger whose connections have this TLSConfig of the driver.
func newLedger(site *Site, addr, tls string) *ledger {
	ctx, stop := context.WithCancel(context.Background())
	l := &ledger{site: site, stop: stop, tls: tls}
	l.writeTo(addr)
	for writer := range writers {
		l.busy.Go(func() {
			for n := 0; testenv.Pause(ctx, writeEvery) == nil; n++ {
				l.write(ctx, fmt.Sprintf("%d-%d", writer, n))
			}
		})
	}
	return l
}

// writeTo is a change of the application's configuration.
func (l *ledger) writeTo(addr string) {
	config := mysql.NewConfig()
	config.User, config.Passwd, config.Net, config.Addr, config.Logger = "shop", "shop-secret", "tcp", addr, &mysql.NopLogger{}
	config.TLSConfig = l.tls
	config.DialFunc = func(ctx context.Context, _, addr string) (net.Conn, error) {
		return l.site.Subnet.Dial(ctx, "db4", addr)
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		panic(err)
	}
	if old := l.db.Swap(sql.OpenDB(connector)); old != nil {
		old.Close()
	}
}

func (l *ledger) write(ctx context.Context, id string) {
	l.gate.RLock()
	defer l.gate.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	w := check.Write{ID: id, Sent: time.Now()}
	_, err := l.db.Load().ExecContext(ctx, "INSERT INTO shop.ledger VALUES ('"+id+"')")
	w.Known, w.Outcome = time.Now(), campaign.OutcomeOf(err)
	if err != nil {
		w.Error = err.Error()
	}
	l.note(w)
}

func (l *ledger) note(w check.Write) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, w)
}

func (l *ledger) read() []check.Write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.writes)
}

// keepOnly forgets the writes whose rows are not among ids, and returns how many of those were acknowledged.
func (l *ledger) keepOnly(ids []string) (acked int) {
	ids = slices.Sorted(slices.Values(ids))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = slices.DeleteFunc(l.writes, func(w check.Write) bool {
		_, kept := slices.BinarySearch(ids, w.ID)
		if !kept && w.Outcome == check.Acked {
			acked++
		}
		return !kept
	})
	return acked
}

func (l *ledger) close() {
	l.stop()
	l.busy.Wait()
	l.db.Load().Close()
}

func rowsOf(ids []string) (rows []check.Row) {
	for _, id := range ids {
		rows = append(rows, check.Row{ID: id})
	}
	return rows
}
