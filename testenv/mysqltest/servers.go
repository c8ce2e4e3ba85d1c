// Package mysqltest has the real servers that the tests of a MySQL adapter share. Only tests may import it: it must not be linked
// into the program.
package mysqltest

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// Servers are three mysqlds, a, b and c. The tests of a package share them and do not run in parallel; its TestMain calls Run.
var Servers Shared

// Accounts have exactly what conn.Grants gives, so that every test proves that it suffices. The passwords need quoting.
var Accounts = conn.Accounts{
	Probe:       conn.Account{User: "fd_probe", Password: `probe'secret`},
	Control:     conn.Account{User: "fd_control", Password: `control\'"secret`},
	Replication: conn.Account{User: "fd_repl", Password: `repl'\secret`},
}

// Chain returns the three servers: alone, closed, empty, semi-sync off.
func Chain(t *testing.T) *testenv.Chain {
	t.Helper()
	return blankChain(t, &Servers, testenv.ServerSpec{})
}

// blankChain is Chain for the servers of shared, each of which is made like kind.
func blankChain(t *testing.T, shared *Shared, kind testenv.ServerSpec) *testenv.Chain {
	t.Helper()
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	options := testenv.Options{Bare: true, Config: []string{"binlog_row_metadata=FULL"}}
	for i, seat := range []string{testenv.Master, testenv.Candidate, testenv.Slave} {
		kind.Name, kind.Seat = "abc"[i:i+1], seat
		options.Servers = append(options.Servers, kind)
	}
	c, err := shared.Chain(options, func(ctx context.Context, c *testenv.Chain) (err error) {
		for _, s := range c.Servers {
			for _, statement := range append([]string{"SET GLOBAL read_only = OFF"}, GrantsAt(s)...) {
				err = errors.Join(err, s.Exec(ctx, statement))
			}
		}
		return err
	})
	require.NoError(t, err)
	var all errgroup.Group
	for _, s := range c.Servers {
		all.Go(func() error { return emptied(t.Context(), s) })
	}
	require.NoError(t, all.Wait())
	return c
}

// GrantsAt are the statements that make the accounts at a server of that version.
func GrantsAt(s *testenv.Server) []string {
	if s.Install().AtLeast(8, 2) {
		return conn.Grants(Accounts)
	}
	return append(conn.Grants(Accounts), conn.GrantsBefore82(Accounts)...)
}

// emptied makes the server blank. A test that failed may have left one that lets nobody in: it is killed first.
func emptied(ctx context.Context, s *testenv.Server) error {
	soon, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if blank(soon, s) == nil {
		return nil
	}
	_ = s.Thaw()
	if s.Running() {
		s.Kill()
	}
	later, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return blank(later, s)
}

func blank(ctx context.Context, s *testenv.Server) error {
	_ = s.Thaw() // only a frozen server needs it
	if !s.Running() {
		if err := s.Start(ctx); err != nil {
			return err
		}
	}
	for _, statement := range []string{
		"SET GLOBAL rpl_semi_sync_source_enabled = OFF", "SET GLOBAL offline_mode = OFF",
		"STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL rpl_semi_sync_replica_enabled = OFF",
		"SET GLOBAL read_only = OFF",
		"CREATE TABLE IF NOT EXISTS shop.facts (v VARCHAR(100) PRIMARY KEY)", "TRUNCATE TABLE shop.facts",
		"RESET BINARY LOGS AND GTIDS", "SET GLOBAL super_read_only = ON",
	} {
		if err := s.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// ServerOf is the server as an inventory names it.
func ServerOf(s *testenv.Server) topology.Server {
	return topology.Server{Name: s.Name, Host: s.Host, Port: s.Port}
}

// Everywhere runs statements on every server without logging them, when a test is over.
func Everywhere(t *testing.T, statements ...string) {
	for _, s := range Servers.Started().Servers {
		cn, err := s.DB().Conn(context.Background())
		if !assert.NoError(t, err) {
			continue
		}
		for _, statement := range slices.Concat([]string{"SET GLOBAL rpl_semi_sync_source_enabled = OFF", "SET GLOBAL super_read_only = OFF",
			"SET SESSION sql_log_bin = OFF"}, statements, []string{"SET SESSION sql_log_bin = ON", "SET GLOBAL super_read_only = ON"}) {
			_, err := cn.ExecContext(context.Background(), statement)
			assert.NoError(t, err)
		}
		cn.Close()
	}
}

// AsRoot runs statements on one session.
// AsRoot runs the statements in one session, which no other statement uses afterwards.
func AsRoot(t *testing.T, s *testenv.Server, statements ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cn, err := s.DB().Conn(ctx)
	require.NoError(t, err)
	defer func() { _ = cn.Raw(func(any) error { return driver.ErrBadConn }) }()
	for _, statement := range statements {
		_, err := cn.ExecContext(ctx, statement)
		require.NoError(t, err, statement)
	}
}

// SetGlobals gives a variable its value on every server, and its default back with the test.
func SetGlobals(t *testing.T, settings ...string) {
	t.Helper()
	for _, s := range Servers.Started().Servers {
		cn, err := s.DB().Conn(t.Context()) // one that is from before
		require.NoError(t, err)
		t.Cleanup(func() {
			for _, setting := range settings {
				name, _, _ := strings.Cut(setting, " = ")
				_, err := cn.ExecContext(context.Background(), "SET GLOBAL "+name+" = DEFAULT")
				assert.NoError(t, err)
			}
			cn.Close()
		})
		for _, setting := range settings {
			_, err := cn.ExecContext(t.Context(), "SET GLOBAL "+setting)
			require.NoError(t, err, setting)
		}
	}
}

// Filtering starts a server of its own that leaves data out in every way there is: filters, skipped errors, a delay, a second
// channel, and tables that are not InnoDB.
func Filtering(t *testing.T) *testenv.Server {
	t.Helper()
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	ctx := t.Context()
	c, err := testenv.NewChain(ctx,
		testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}},
			Config: []string{"binlog_ignore_db=logs", "replicate_ignore_db=logs", "replica_skip_errors=1062", "binlog_error_action=IGNORE_ERROR"}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	a := c.Server("a")
	for _, statement := range append([]string{"SET GLOBAL read_only = OFF",
		"CREATE TABLE shop.old (v INT) ENGINE = MyISAM", "INSERT INTO shop.old VALUES (1)", "CREATE TABLE shop.empty (v INT) ENGINE = MyISAM",
		"CREATE TABLE shop.lines (v INT NOT NULL) ENGINE = CSV", "INSERT INTO shop.lines VALUES (1)",
		"CREATE TABLE shop.gone (v INT) ENGINE = MEMORY", "INSERT INTO shop.gone VALUES (1)",
		"SET GLOBAL replica_exec_mode = IDEMPOTENT",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1, SOURCE_DELAY = 3600, SOURCE_AUTO_POSITION = 1 FOR CHANNEL ''",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1 FOR CHANNEL 'reports'",
	}, GrantsAt(a)...) {
		require.NoError(t, a.Exec(ctx, statement))
	}
	return a
}

// AwaitFacts probes the server until its facts are as wanted, and returns them.
func AwaitFacts(t *testing.T, s interface {
	Status(context.Context) (topology.Facts, error)
}, what string, holds func(topology.Facts) bool) (facts topology.Facts) {
	t.Helper()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		var err error
		facts, err = s.Status(context.Background())
		require.NoError(t, err)
		require.True(t, holds(facts), "%+v %+v", facts, facts.Link)
	}, time.Minute, 20*time.Millisecond, what)
	return facts
}

// NewChain starts servers that end with the test. With -short it skips the test.
func NewChain(t *testing.T, o testenv.Options) *testenv.Chain {
	t.Helper()
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	chain, err := testenv.NewChain(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, chain.Close()) })
	return chain
}
