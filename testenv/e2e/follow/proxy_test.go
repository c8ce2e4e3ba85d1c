package follow

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/freeport"
	"github.com/failoverd/failoverd/testenv/stage"
)

// proxied is an application that knows one address. It keeps its connections.
type proxied struct {
	t        *testing.T
	addr     string
	pool     *sql.DB
	follower *testenv.Program
}

// startProxy starts a follower that is nothing but a proxy. lines are further ones of follow.yaml.
func startProxy(t *testing.T, s *stage.Stage, lines ...string) *proxied {
	addr := freeport.Address(t)
	var endpoints []string
	for _, w := range s.Watchers {
		endpoints = append(endpoints, w.API)
	}
	config := filepath.Join(s.Dir, "proxy.yaml")
	require.NoError(t, os.WriteFile(config,
		fmt.Appendf(nil, "endpoints: [%s]\npublicKeys: [publish.pub]\ntls: {ca: ca.pem, cert: follower.pem, key: follower.key}\n%s\n",
			strings.Join(endpoints, ", "), strings.Join(lines, "\n")), 0o600))
	t.Chdir(s.Dir)
	log := filepath.Join(t.TempDir(), "proxy.log")
	p, err := testenv.StartProgram("proxy", log, e2e.Program(t), "follow", "--config", config, "--proxy", addr)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, p.Stop(5*time.Second))
		t.Log(p.Output())
	})
	application := &proxied{t: t, addr: addr, follower: p}
	application.pool = application.open("")
	return application
}

// open makes a pool. tls is the driver's name for a way to use TLS, or empty.
func (p *proxied) open(tls string) *sql.DB {
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = testenv.Accounts.App.User, testenv.Accounts.App.Password, testenv.Database
	config.Net, config.Addr, config.TLSConfig = "tcp", p.addr, tls
	config.Logger = &mysql.NopLogger{} // it tells of each idle connection that it finds closed
	connector, err := mysql.NewConnector(config)
	require.NoError(p.t, err)
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(clients)
	p.t.Cleanup(func() { _ = db.Close() }) // it fails at an idle connection that the proxy has cut
	return db
}

const clients = 30

// write makes a transaction for each client at the same time, and returns the IDs of the servers that committed them.
func (p *proxied) write(db *sql.DB) map[int]int {
	p.t.Helper()
	var mu sync.Mutex
	var all sync.WaitGroup
	var failed []error
	at := map[int]int{}
	for range clients {
		all.Go(func() {
			id, err := transaction(p.t.Context(), db)
			mu.Lock()
			defer mu.Unlock()
			failed = append(failed, err)
			at[id]++
		})
	}
	all.Wait()
	require.NoError(p.t, errors.Join(failed...), "no client gets an error")
	return at
}

func transaction(ctx context.Context, db *sql.DB) (server int, err error) {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return 0, fmt.Errorf("begin: %w", err)
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "INSERT INTO proxied (server) VALUES (@@server_id)"); err != nil {
		return 0, err
	}
	if err := tx.QueryRowContext(ctx, "SELECT @@server_id").Scan(&server); err != nil {
		return 0, err
	}
	return server, tx.Commit()
}

// TestClientsOfTheProxyNoticeNoFailover: their connections are idle while the master changes, in each of the ways in which
// it can. Others come in the midst of it.
func TestClientsOfTheProxyNoticeNoFailover(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Webs: -1})
	epoch := e2e.Must(s.Status(t.Context())).Epoch
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "CREATE TABLE shop.proxied (id INT PRIMARY KEY AUTO_INCREMENT, server INT)"))
	application := startProxy(t, s)
	written := 0
	// everyWriteAt says that all clients write to one server.
	everyWriteAt := func(master *testenv.Server, db *sql.DB) {
		t.Helper()
		var id int
		require.NoError(t, master.DB().QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id))
		assert.Equal(t, map[int]int{id: clients}, application.write(db))
		written += clients
	}
	moved := func(epoch uint64) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, err := s.Client.Followers(t.Context(), "")
			return err == nil && len(all.Followers) == 1 && all.Followers[0].Runs("shop", epoch)
		}, time.Minute, 20*time.Millisecond)
	}
	whole := func() {
		t.Helper()
		e2e.StartStopped(t, s)
		require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" && p.Protected }))
	}
	moved(epoch)
	everyWriteAt(s.Chain.At(testenv.Master), application.pool)

	for _, c := range []struct {
		name   string
		epoch  uint64
		breaks func(*testenv.Server)
	}{
		{"a frozen master", epoch + 1, func(m *testenv.Server) { require.NoError(t, m.Freeze()) }},
		{"a killed master", epoch + 2, (*testenv.Server).Kill},
	} {
		t.Run(c.name, func(t *testing.T) {
			whole()
			old := s.Master(t.Context())
			c.breaks(old)
			newcomers := make(chan map[int]int, 1)
			go func() { newcomers <- application.write(application.open("")) }() // they connect while there is no master
			e2e.AwaitEpoch(t, s, c.epoch)
			moved(c.epoch)
			master := s.Master(t.Context())
			require.NotEqual(t, old.Name, master.Name)
			everyWriteAt(master, application.pool)
			assert.Len(t, <-newcomers, 1)
			written += clients
			if old.Running() {
				require.NoError(t, old.Thaw())
			}
			everyWriteAt(master, application.pool)
		})
	}
	whole()
	t.Run("a switchover", func(t *testing.T) {
		e2e.Succeed(t, s, "switchover", "shop", "--yes")
		moved(epoch + 3)
		everyWriteAt(s.Master(t.Context()), application.pool)
	})
	whole()
	written += announcedSwitchovers(t, s, application, moved, whole)
	for _, server := range s.Chain.Servers {
		require.Eventually(t, func() bool {
			var there int
			return server.DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM shop.proxied").Scan(&there) == nil && there == written
		}, time.Minute, 50*time.Millisecond, "%s has all writes and no other", server.Name)
	}
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "DROP TABLE shop.proxied"))
}
