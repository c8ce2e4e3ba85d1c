package follow

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/freeport"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestClientsOfHAProxyNoticeNoSwitchover has clients with a connection for each transaction, and two followers for one HAProxy.
func TestClientsOfHAProxyNoticeNoSwitchover(t *testing.T) {
	testenv.Long(t)
	const switchovers = 10
	s := e2e.Borrow(t, stage.Options{Webs: -1})
	epoch := e2e.Must(s.Status(t.Context())).Epoch
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "CREATE TABLE shop.balanced (id INT PRIMARY KEY AUTO_INCREMENT)"))
	address, socket := startHAProxy(t)
	for _, name := range []string{"first", "second"} {
		startHAProxyFollower(t, s, name, socket)
	}
	followed := func(epoch uint64) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, err := s.Client.Followers(t.Context(), "")
			return err == nil && len(all.Followers) == 2 && all.Followers[0].Runs("shop", epoch) && all.Followers[1].Runs("shop", epoch)
		}, time.Minute, 20*time.Millisecond)
	}
	followed(epoch)

	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = testenv.Accounts.App.User, testenv.Accounts.App.Password, testenv.Database
	config.Net, config.Addr = "tcp", address
	db := sql.OpenDB(e2e.Must(mysql.NewConnector(config)))
	defer db.Close()
	db.SetMaxIdleConns(0)
	var committed atomic.Int64
	longest := make([]time.Duration, 4) // by client
	writing, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range longest {
		writers.Go(func() {
			for ; writing.Err() == nil; <-time.After(5 * time.Millisecond) {
				began := time.Now()
				if assert.NoError(t, commitBalanced(t.Context(), db)) {
					committed.Add(1)
				}
				longest[i] = max(longest[i], time.Since(began))
			}
		})
	}
	for n := range switchovers {
		e2e.AwaitHealthy(t, s)
		e2e.Succeed(t, s, "switchover", "shop", "--yes")
		followed(epoch + uint64(n) + 1)
		before := committed.Load()
		require.Eventually(t, func() bool { return committed.Load() > before+20 }, time.Minute, 20*time.Millisecond)
	}
	stop()
	writers.Wait()
	var there int64
	require.NoError(t, s.Master(t.Context()).DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM shop.balanced").Scan(&there))
	assert.Equal(t, committed.Load(), there)
	t.Logf("%d transactions over %d switchovers; the longest of each client: %v", there, switchovers, longest)
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "DROP TABLE shop.balanced"))
}

func commitBalanced(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, statement := range []string{"BEGIN", "INSERT INTO balanced VALUES ()", "COMMIT"} {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// startHAProxy runs the example of deploy/, and returns where its clients write and its stats socket.
func startHAProxy(t *testing.T) (address, socket string) {
	tools, err := testenv.FindTools(t.Context(), "haproxy", func(s string) { t.Log(s) }, "haproxy")
	require.NoError(t, err)
	dir := e2e.Must(os.MkdirTemp("", "haproxy")) // t.TempDir is too long for the path of a socket
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	address, socket = freeport.Address(t), filepath.Join(dir, "admin.sock")
	config := filepath.Join(dir, "haproxy.cfg")
	here := strings.NewReplacer("/run/haproxy/admin.sock", socket, "127.0.0.1:3306", address, "127.0.0.1:3307", filepath.Join(dir, "reads"))
	require.NoError(t, os.WriteFile(config, []byte(here.Replace(string(e2e.Must(os.ReadFile("../../../deploy/haproxy.cfg"))))), 0o600))
	p, err := testenv.StartProgram("haproxy", filepath.Join(dir, "log"), "/usr/bin/env", tools.Env[0], e2e.Must(tools.Path("haproxy")),
		"-db", "-f", config)
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	return address, socket
}

func startHAProxyFollower(t *testing.T, s *stage.Stage, name, socket string) {
	var endpoints []string
	for _, w := range s.Watchers {
		endpoints = append(endpoints, w.API)
	}
	config := filepath.Join(s.Dir, name+".yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `endpoints: [%[1]s]
publicKeys: [%[2]s/publish.pub]
tls: {ca: %[2]s/ca.pem, cert: %[2]s/follower.pem, key: %[2]s/follower.key}
cacheDir: %[2]s/%[3]s
targets: [{haproxy: {socket: %[4]s, products: {shop: {writer: shop_rw, readers: shop_ro}}}}]
`, strings.Join(endpoints, ", "), s.Dir, name, socket), 0o600))
	p, err := testenv.StartProgram(name, filepath.Join(s.Dir, name+".log"), e2e.Program(t), "follow", "--config", config)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, p.Stop(5*time.Second))
		t.Log(p.Output())
	})
}
