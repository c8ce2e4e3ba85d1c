package mysql

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"os"
	"testing"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

var credentials = Credentials{Probe: mysqltest.Accounts.Probe, Control: mysqltest.Accounts.Control,
	Replication: Replication{Account: mysqltest.Accounts.Replication}}

func TestMain(m *testing.M) { os.Exit(mysqltest.Servers.Run(m)) }

// control is a Server for s with the control account, closed with the test.
func control(t *testing.T, s *testenv.Server) *Server {
	t.Helper()
	server, err := Open(Config{
		Addr:        s.Addr(),
		Account:     credentials.Control,
		Replication: credentials.Replication,
	})
	require.NoError(t, err)
	t.Cleanup(func() { server.Close() })
	return server
}

// world arranges a ← b ← c as the conformance suite wants it.
func world(t *testing.T) servertest.World {
	t.Helper()
	return worldOf(t, mysqltest.Chain(t))
}

func worldOf(t *testing.T, c *testenv.Chain) servertest.World {
	t.Helper()
	var nodes []*realNode
	for _, s := range c.Servers {
		nodes = append(nodes, &realNode{t: t, mysqld: s, server: control(t, s)})
	}
	a, b, cc := nodes[0], nodes[1], nodes[2]
	ctx := t.Context()
	require.NoError(t, b.server.SetReplicaSemiSync(ctx, true))
	require.NoError(t, b.server.Follow(ctx, a.Place(), topology.LinkTLS{}))
	require.NoError(t, cc.server.Follow(ctx, b.Place(), topology.LinkTLS{}))
	require.NoError(t, b.mysqld.AwaitReplicating(ctx))
	require.NoError(t, cc.mysqld.AwaitReplicating(ctx))
	require.NoError(t, a.server.SetSourceSemiSync(ctx, 1))
	require.Eventually(t, func() bool {
		facts, err := a.server.Status(ctx)
		return err == nil && facts.Source.Clients == 1
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, a.server.SetSuperReadOnly(ctx, false))
	return servertest.World{A: a, B: b, C: cc}
}

// realNode is a mysqld as the conformance suite handles it.
type realNode struct {
	t      *testing.T
	mysqld *testenv.Server
	server *Server
}

func (n *realNode) Server() reach.Server   { return n.server }
func (n *realNode) Place() topology.Server { return mysqltest.ServerOf(n.mysqld) }
func (n *realNode) Kill()                  { n.mysqld.Kill() }
func (n *realNode) Start()                 { require.NoError(n.t, n.mysqld.Start(n.t.Context())) }
func (n *realNode) Freeze()                { require.NoError(n.t, n.mysqld.Freeze()) }
func (n *realNode) Thaw()                  { require.NoError(n.t, n.mysqld.Thaw()) }
func (n *realNode) StopApplier() {
	require.NoError(n.t, n.mysqld.Exec(n.t.Context(), "STOP REPLICA SQL_THREAD"))
}

// Clones implements servertest.Cloner.
func (n *realNode) Clones() {}

// Stray implements servertest.Strayer.
func (n *realNode) Stray(harmless bool) {
	statements := []string{"FLUSH SLOW LOGS"}
	if !harmless {
		statements = []string{"SET GLOBAL super_read_only = OFF", "INSERT INTO shop.facts VALUES ('stray')", "SET GLOBAL super_read_only = ON"}
	}
	require.NoError(n.t, n.mysqld.ExecAll(n.t.Context(), statements...))
}

// CreateEvent implements servertest.Scheduler.
func (n *realNode) CreateEvent(name string, enabled bool) {
	status := "DISABLE"
	if enabled {
		status = "ENABLE"
	}
	for _, statement := range []string{
		"CREATE TABLE IF NOT EXISTS shop.beats (at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6))",
		"CREATE EVENT " + name + " ON SCHEDULE EVERY 1 SECOND " + status + " DO INSERT INTO shop.beats () VALUES ()",
	} {
		require.NoError(n.t, n.mysqld.Exec(n.t.Context(), statement))
	}
	n.t.Cleanup(func() {
		for _, s := range mysqltest.Servers.Started().Servers {
			for _, statement := range []string{"SET GLOBAL rpl_semi_sync_source_enabled = OFF", "SET GLOBAL read_only = OFF",
				"DROP EVENT IF EXISTS " + name} {
				assert.NoError(n.t, s.Exec(context.Background(), statement))
			}
		}
	})
}

// EventStatus implements servertest.Scheduler.
func (n *realNode) EventStatus(name string) (status string) {
	err := n.mysqld.DB().QueryRowContext(n.t.Context(),
		"SELECT REPLACE(STATUS, 'SLAVESIDE', 'REPLICA_SIDE') FROM information_schema.EVENTS WHERE CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) = ?",
		name).Scan(&status)
	require.NoError(n.t, err)
	return status
}

func (n *realNode) Visible(value string) bool {
	var rows int
	err := n.mysqld.DB().QueryRowContext(n.t.Context(), "SELECT COUNT(*) FROM shop.facts WHERE v = ?", value).Scan(&rows)
	require.NoError(n.t, err)
	return rows == 1
}

// CreateAccount implements servertest.Accounter.
func (n *realNode) CreateAccount() <-chan servertest.Outcome {
	outcome := make(chan servertest.Outcome, 1)
	go func() {
		result := servertest.Acked
		if n.mysqld.Exec(n.t.Context(), "CREATE USER 'made-"+rand.Text()[:8]+"'") != nil {
			result = servertest.Lost
		}
		outcome <- result
	}()
	return outcome
}

func (n *realNode) Write(value string) <-chan servertest.Outcome {
	cfg := mysqldriver.NewConfig()
	cfg.User, cfg.Passwd = testenv.Accounts.App.User, testenv.Accounts.App.Password
	cfg.Net, cfg.Addr, cfg.Logger = "tcp", n.mysqld.Addr(), &mysqldriver.NopLogger{}
	connector, err := mysqldriver.NewConnector(cfg)
	require.NoError(n.t, err)
	db := sql.OpenDB(connector)
	outcome := make(chan servertest.Outcome, 1)
	ctx, cancel := context.WithCancel(context.WithoutCancel(n.t.Context()))
	n.t.Cleanup(cancel)
	go func() {
		defer db.Close()
		_, err := db.ExecContext(ctx, "INSERT INTO shop.facts VALUES ('"+value+"')")
		var refusal *mysqldriver.MySQLError
		switch {
		case err == nil:
			outcome <- servertest.Acked
		case errors.As(err, &refusal) && refusal.Number == 1290:
			outcome <- servertest.Refused
		default:
			outcome <- servertest.Lost
		}
	}()
	return outcome
}

//test:series
func TestServerConformsOnRealMySQL(t *testing.T) { servertest.Run(t, world) }
