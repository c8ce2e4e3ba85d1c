// Package twin is what a site would have without failoverd and without faults: one plain MySQL server. It gets the application's
// acknowledged writes and whatever the DBA meant. Other servers are then asked the same questions. It must not import failoverd's packages.
package twin

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// Twin is a running twin. Its methods are for one goroutine at a time.
type Twin struct {
	chain  *testenv.Chain
	server *testenv.Server
	// config are the lines of my.cnf that it runs with.
	config []string
	// received has the IDs of the application's writes.
	received map[string]bool
	// logins are tried at each server, whether or not they still work.
	logins []testenv.Account
	// asked counts the questions about time zones.
	asked int
}

// Options are those of a plain server. The caller may add a site's own.
func Options() testenv.Options {
	return testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "twin", Seat: testenv.Master}}}
}

// New starts a twin that has the Shop.
func New(ctx context.Context, o testenv.Options) (*Twin, error) {
	chain, err := testenv.NewChain(ctx, o)
	if err != nil {
		return nil, err
	}
	t := &Twin{chain: chain, server: chain.Servers[0], received: map[string]bool{}, logins: []testenv.Account{testenv.Accounts.App}}
	if err := errors.Join(t.open(ctx), t.Run(ctx, Shop...)); err != nil {
		return nil, errors.Join(err, chain.Close())
	}
	return t, nil
}

func (t *Twin) open(ctx context.Context) error {
	return t.server.Exec(ctx, "SET GLOBAL read_only = OFF")
}

// Close ends the server.
func (t *Twin) Close() error { return t.chain.Close() }

// Run runs statements that the DBA meant.
func (t *Twin) Run(ctx context.Context, statements ...string) error {
	return Run(ctx, t.server, statements...)
}

// Configure gives the twin the lines of my.cnf that the DBA means now, and restarts it if they have changed.
func (t *Twin) Configure(ctx context.Context, lines []string) error {
	if slices.Equal(lines, t.config) {
		return nil
	}
	t.config = lines
	return errors.Join(t.server.Configure(lines...), t.server.Restart(ctx), t.open(ctx))
}

// Try adds a login to the questions.
func (t *Twin) Try(login testenv.Account) { t.logins = append(t.logins, login) }

// Receive makes these the application's writes at the twin. They are the same in any order. A write that it had received, and that is not
// among them, is taken back, as a restore to an earlier moment does.
func (t *Twin) Receive(ctx context.Context, writes ledger.Writes) error {
	received := map[string]bool{}
	for _, w := range writes {
		received[w.ID] = true
	}
	changes := statements(writes.Where(func(w ledger.Write) bool { return !t.received[w.ID] }))
	for id := range t.received {
		if !received[id] {
			changes = append(changes, takeBack(id)...)
		}
	}
	t.received = received
	return t.Run(ctx, changes...)
}

// alreadyDone are MySQL's errors for a table, a column or a key that exists.
var alreadyDone = []uint16{1050, 1060, 1061}

// Run runs statements as the DBA does: as root, in a session of their own. They can be repeated after an answer was lost.
func Run(ctx context.Context, s *testenv.Server, statements ...string) error {
	conn, end, err := session(ctx, s)
	if err != nil {
		return err
	}
	defer end()
	for _, statement := range statements {
		_, err := conn.ExecContext(ctx, statement)
		if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok && slices.Contains(alreadyDone, refusal.Number) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %.120s: %w", s.Name, statement, err)
		}
	}
	return nil
}

// sessionSQL keeps a server's settings out of definitions and rows. A rollout of my.cnf reaches master and twin at different times.
const sessionSQL = "SET NAMES utf8mb4, sql_mode = 'TRADITIONAL', time_zone = '+00:00', autocommit = ON, sql_safe_updates = OFF, " +
	"sql_select_limit = 1000000000, max_execution_time = 0, cte_max_recursion_depth = 100000, group_concat_max_len = 1000000"

func session(ctx context.Context, s *testenv.Server) (conn *sql.Conn, end func(), err error) {
	if conn, err = s.DB().Conn(ctx); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	end = func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) } // the pool hands its settings to nobody
	if _, err := conn.ExecContext(ctx, sessionSQL); err != nil {
		end()
		return nil, nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	return conn, end, nil
}
