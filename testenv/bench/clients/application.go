package clients

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv/ledger"
)

// connections is how many each application uses at a time.
const connections = 4

// driver is a client library.
type driver string

const (
	pdo     driver = "PHP PDO"
	mysql2  driver = "Node.js mysql2"
	goSQL   driver = "Go database/sql"
	wpdb    driver = "PHP mysqli as wpdb"
	alchemy driver = "SQLAlchemy"
	hikari  driver = "HikariCP"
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
		return "per request"
	case k.driver == pdo:
		return "persistent"
	case k.driver == wpdb:
		return "worker"
	}
	return "pool"
}

// kept is how many connections stay open between requests.
func (k kind) kept() int {
	switch {
	case !k.pooled:
		return 0
	case k.driver == hikari:
		return 10 // its default
	}
	return connections
}

func (k kind) String() string { return fmt.Sprintf("%s, %s, %s", k.driver, k.keeps(), k.transport) }

// outcome is what an application knows of a transaction.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	failed       outcome = "failed"
	unknown      outcome = "unknown" // the connection broke at COMMIT
	ignored      outcome = "ignored" // the statement failed, and the application carried on
)

func (o outcome) inLedger() ledger.Outcome {
	switch o {
	case acknowledged:
		return ledger.Acked
	case failed:
		return ledger.Failed
	}
	return ledger.Unknown
}

// transaction is one try. The programs of other languages print it as a line of JSON.
type transaction struct {
	ID      string  `json:"id"`
	Outcome outcome `json:"outcome"`
	Error   string  `json:"error"`
	ended   time.Time
	idle    bool // an idle application made it
}

// application is a kind of client, with all that it has tried. A busy one works all the time. An idle one has a pool of its own, and makes
// one transaction on each connection when it is called, which is never during an event.
type application struct {
	kind
	idle  bool
	calls []io.Writer // a line to each of its processes calls an idle one

	mu    sync.Mutex
	tried []transaction
}

func kinds() (all []kind) {
	for _, k := range []kind{{driver: pdo}, {driver: pdo, pooled: true}, {driver: wpdb}, {driver: wpdb, pooled: true},
		{driver: mysql2, pooled: true}, {driver: goSQL, pooled: true}, {driver: alchemy, pooled: true}, {driver: hikari, pooled: true}} {
		transports := []transport{plain, encrypted}
		if k.driver == pdo && !k.pooled {
			transports = append(transports, unixSocket)
		}
		for _, k.transport = range transports {
			all = append(all, k)
		}
	}
	return all
}

func applications() (all []*application) {
	for _, k := range kinds() {
		all = append(all, &application{kind: k})
		if k.pooled {
			all = append(all, &application{kind: k, idle: true})
		}
	}
	return all
}

func (a *application) note(t transaction) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t.ended, t.idle = time.Now(), a.idle
	a.tried = append(a.tried, t)
}

func (a *application) transactions() []transaction {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.tried)
}

// awaitCommit returns when a busy application has committed after this moment.
func (a *application) awaitCommit(ctx context.Context, after time.Time) error {
	return a.await(ctx, func(all []transaction) bool {
		return len(all) > 0 && all[len(all)-1].Outcome == acknowledged && all[len(all)-1].ended.After(after)
	})
}

// wake calls an idle application until it has committed on every connection. So all of them are open when the next event begins.
func (a *application) wake(ctx context.Context) error {
	const tries = 5
	for try := 1; ; try++ {
		before := len(a.transactions())
		for _, process := range a.calls {
			if _, err := io.WriteString(process, "\n"); err != nil {
				return fmt.Errorf("call the idle %s: %w", a.kind, err)
			}
		}
		if err := a.await(ctx, func(all []transaction) bool { return len(all) >= before+connections }); err != nil {
			return err
		}
		made := a.transactions()[before:]
		bad := slices.IndexFunc(made, func(t transaction) bool { return t.Outcome != acknowledged })
		if bad < 0 {
			return nil
		}
		if try == tries {
			return fmt.Errorf("the idle %s still fails after %d tries: %s", a.kind, tries, made[bad].Error)
		}
	}
}

// await returns when done says so of what the application has tried.
func (a *application) await(ctx context.Context, done func([]transaction) bool) error {
	for limit := time.After(time.Minute); ; {
		all := a.transactions()
		if done(all) {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-limit:
			var last transaction
			if len(all) > 0 {
				last = all[len(all)-1]
			}
			return fmt.Errorf("%s has committed nothing for a minute; its last error is %q", a.kind, last.Error)
		case <-time.After(20 * time.Millisecond):
		}
	}
}
