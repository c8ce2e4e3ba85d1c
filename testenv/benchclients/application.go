package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// connections is how many each application uses at a time.
const connections = 4

// driver is a client library.
type driver string

const (
	pdo    driver = "PHP PDO"
	mysql2 driver = "Node.js mysql2"
	goSQL  driver = "Go database/sql"
)

// transport is how an application reaches the proxy.
type transport string

const (
	plain      transport = "TCP"
	encrypted  transport = "TLS"
	unixSocket transport = "Unix socket"
)

// kind is a row of the table.
type kind struct {
	driver    driver
	pooled    bool
	transport transport
}

func (k kind) keeps() string {
	switch {
	case !k.pooled:
		return "a connection for each request"
	case k.driver == pdo:
		return "persistent"
	}
	return "pool"
}

func (k kind) String() string { return fmt.Sprintf("%s, %s, %s", k.driver, k.keeps(), k.transport) }

// outcome is what an application knows of a transaction.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	failed       outcome = "failed"
	unknown      outcome = "unknown" // the connection broke at COMMIT
)

// transaction is one try. The programs of other languages print it as a line of JSON.
type transaction struct {
	ID      string  `json:"id"`
	Outcome outcome `json:"outcome"`
	Error   string  `json:"error"`
	ended   time.Time
}

// application is a kind of client, with all that it has tried.
type application struct {
	kind

	mu    sync.Mutex
	tried []transaction
}

func applications() (all []*application) {
	for _, k := range []kind{{driver: pdo}, {driver: pdo, pooled: true}, {driver: mysql2, pooled: true}, {driver: goSQL, pooled: true}} {
		transports := []transport{plain, encrypted}
		if !k.pooled {
			transports = append(transports, unixSocket)
		}
		for _, k.transport = range transports {
			all = append(all, &application{kind: k})
		}
	}
	return all
}

func (a *application) note(t transaction) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t.ended = time.Now()
	a.tried = append(a.tried, t)
}

func (a *application) transactions() []transaction {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.tried)
}

// awaitCommit returns when the application has committed after this moment.
func (a *application) awaitCommit(ctx context.Context, after time.Time) error {
	var last transaction
	for limit := time.After(time.Minute); ; {
		if all := a.transactions(); len(all) > 0 {
			last = all[len(all)-1]
		}
		if last.Outcome == acknowledged && last.ended.After(after) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return fmt.Errorf("%s has committed nothing for a minute; its last error is %q", a.kind, last.Error)
		case <-time.After(20 * time.Millisecond):
		}
	}
}
