package campaign

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/campaign/check"
	"github.com/failoverd/failoverd/testenv/stage"
)

// webNames are the hosts of the web servers.
var webNames = []string{"web1", "web2"}

// web is one web server: its clients write wherever its follower's newest file says. A change of that is a reload:
// what is under way is given up.
type web struct {
	name     string
	stage    *stage.Stage
	follower *stage.Follower

	mu       sync.Mutex
	now      *generation // nil until the follower rendered something
	readings []check.Reading
}

// generation is the time between two reloads.
type generation struct {
	stage.Target
	server string
	db     *sql.DB
	ctx    context.Context
	end    context.CancelFunc
}

// lookEvery is how often the follower's file is looked at. It is part of each measured outage.
const lookEvery = 10 * time.Millisecond

// run keeps up with the follower until ctx ends.
func (w *web) run(ctx context.Context) {
	defer func() {
		if g := w.current(); g != nil {
			g.end()
			g.db.Close()
		}
	}()
	for testenv.Pause(ctx, lookEvery) == nil {
		target, err := w.follower.Read()
		if err != nil {
			continue // not rendered yet
		}
		w.note(target)
		g := w.current()
		if g != nil && g.Host == target.Host && g.Port == target.Port && g.Epoch == target.Epoch {
			continue
		}
		server := serverAt(w.stage.Chain, target)
		db, err := open(w.stage.Chain, w.name, server)
		if err != nil {
			continue
		}
		next := &generation{Target: target, server: server, db: db}
		next.ctx, next.end = context.WithCancel(ctx)
		w.mu.Lock()
		w.now = next
		w.mu.Unlock()
		if g != nil {
			g.end()
			go g.db.Close() // it waits for its present users
		}
	}
}

// note keeps readings that differ from the one before.
func (w *web) note(t stage.Target) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := check.Reading{Reader: w.name, Epoch: t.Epoch, Version: t.Version}
	if n := len(w.readings); n == 0 || w.readings[n-1] != r {
		w.readings = append(w.readings, r)
	}
}

func (w *web) current() *generation {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

func (w *web) read() []check.Reading {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.readings)
}

// serverAt names the server at an address, which is "" when there is none.
func serverAt(c *testenv.Chain, t stage.Target) string {
	for _, s := range c.Servers {
		if s.Host == t.Host && s.Port == t.Port {
			return s.Name
		}
	}
	return ""
}

// open returns what a client on a host uses to write to a server.
func open(c *testenv.Chain, from, server string) (*sql.DB, error) {
	db, err := c.Open(from, server, testenv.Accounts.App, testenv.Database)
	if err == nil {
		db.SetMaxIdleConns(16)
	}
	return db, err
}
