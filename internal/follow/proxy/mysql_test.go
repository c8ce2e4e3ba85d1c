package proxy_test

import (
	"context"
	"crypto/tls"
	"database/sql"
	"io"
	"log/slog"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestProxyWorksWithRealMySQLServer(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a real MySQL server")
	}
	t.Parallel()
	chain := mysqltest.NewChain(t, testenv.Options{Relaxed: true,
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}}})
	server, app := chain.Servers[0], testenv.Accounts.App
	require.NoError(t, server.Exec(t.Context(), "CREATE TABLE shop.t (id INT PRIMARY KEY)"))
	proxyAt := func(t *testing.T, address func(*testing.T) string) (*proxy.Proxy, string) {
		p, cfg := newProxyAt(t, address, time.Minute)
		follow(t, p, &publish.Document{Products: map[string]publish.Product{
			"shop": {Epoch: 1, Writer: &publish.Server{Host: server.Host, Port: server.Port}}}})
		return p, cfg.Writer
	}
	open := func(t *testing.T, addr string, change func(*mysql.Config)) (*sql.Conn, error) {
		config := mysql.NewConfig()
		config.User, config.Passwd, config.DBName, config.MultiStatements = app.User, app.Password, testenv.Database, true
		config.Net, config.Addr = network(addr), addr
		change(config)
		connector, err := mysql.NewConnector(config)
		require.NoError(t, err)
		db := sql.OpenDB(connector)
		t.Cleanup(func() { _ = db.Close() })
		return db.Conn(t.Context())
	}

	// A new master has never seen the application's accounts.
	t.Run("a socket logs in with a cold authentication cache", func(t *testing.T) {
		_, socket := proxyAt(t, socketPath)
		cold := func() { require.NoError(t, server.Exec(t.Context(), "FLUSH LOCAL PRIVILEGES")) }
		for name, change := range map[string]func(*mysql.Config){
			"plain":      func(*mysql.Config) {},
			"compressed": func(c *mysql.Config) { require.NoError(t, c.Apply(mysql.EnableCompression(true))) },
			"TLS":        func(c *mysql.Config) { c.TLS = &tls.Config{InsecureSkipVerify: true} },
		} {
			cold()
			for range 2 {
				c, err := open(t, socket, change)
				require.NoError(t, err, name)
				var cipher string
				require.NoError(t, c.QueryRowContext(t.Context(), "SHOW STATUS LIKE 'Ssl_cipher'").Scan(new(string), &cipher))
				assert.NotEmpty(t, cipher, "the password is not on the network in clear")
				require.NoError(t, c.Close())
			}
		}
		_, err := open(t, socket, func(c *mysql.Config) { c.Passwd = "wrong" })
		require.ErrorContains(t, err, "Access denied")
		cold()
		out, err := exec.CommandContext(t.Context(), filepath.Join(server.Install().BaseDir, "bin", "mysql"), "--no-defaults", "--host=localhost",
			"--socket="+socket, "--user="+app.User, "--password="+app.Password, "--execute=SELECT 6 * 7").CombinedOutput()
		require.NoError(t, err, "%s", out)
		assert.Contains(t, string(out), "42")
	})

	t.Run("a socket logs in with sha256_password", func(t *testing.T) {
		_, socket := proxyAt(t, socketPath)
		for user, password := range map[string]string{"old": "a secret that is longer than the nonce", "open": ""} {
			require.NoError(t, server.Exec(t.Context(), "CREATE USER "+user+" IDENTIFIED WITH sha256_password BY '"+password+"'"))
			c, err := open(t, socket, func(c *mysql.Config) { c.User, c.Passwd, c.DBName = user, password, "" })
			require.NoError(t, err, user)
			require.NoError(t, c.PingContext(t.Context()))
			require.NoError(t, c.Close())
			_, err = open(t, socket, func(c *mysql.Config) { c.User, c.Passwd = user, "wrong" })
			require.ErrorContains(t, err, "Access denied")
		}
	})

	// The port comes first: this client cannot log in at a socket until the server has cached its password.
	for i, address := range []func(*testing.T) string{freeAddress, socketPath} {
		name := []string{"port", "socket"}[i]
		t.Run("a reader of the binary log holds up no switchover at a "+name, func(t *testing.T) {
			p, addr := proxyAt(t, address)
			for _, byGTIDs := range []bool{false, true} {
				reader := replication.NewBinlogSyncer(replication.BinlogSyncerConfig{ServerID: 99, Host: "proxy", Port: 1, DisableRetrySync: true,
					User: testenv.Accounts.Replication.User, Password: testenv.Accounts.Replication.Password, Logger: slog.New(slog.DiscardHandler),
					Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
						return new(net.Dialer).DialContext(ctx, network(addr), addr)
					}})
				defer reader.Close()
				var events *replication.BinlogStreamer
				var err error
				if byGTIDs {
					events, err = reader.StartSyncGTID(&gomysql.MysqlGTIDSet{})
				} else {
					events, err = reader.StartSync(gomysql.Position{})
				}
				require.NoError(t, err)
				_, err = events.GetEvent(t.Context())
				require.NoError(t, err)
			}
			require.Len(t, p.Positions(), 2)
			h := hold(t, p, document(1, nil))
			assert.NoError(t, h.drained())
			h.end()
		})
	}

	mysql.RegisterReaderHandler("rows", func() io.Reader { return strings.NewReader("7\n8\n") })
	for name, address := range map[string]func(*testing.T) string{"port": freeAddress, "socket": socketPath} {
		t.Run("the ends of transactions are seen at a "+name, func(t *testing.T) {
			p, addr := proxyAt(t, address)
			c, err := open(t, addr, func(*mysql.Config) {})
			require.NoError(t, err)
			defer c.Close()
			for _, step := range []struct {
				statement string
				args      []any
				then      proxy.Position
			}{
				{"SELECT '', NULL UNION SELECT 'a', 1", nil, proxy.BetweenWork},
				{"SELECT 1; BEGIN; SELECT 2", nil, proxy.InTransaction},
				{"INSERT INTO t VALUES (?)", []any{1}, proxy.InTransaction},
				{"SELECT id, ? FROM t", []any{"a"}, proxy.InTransaction},
				{"INSERT INTO t VALUES (1) /* fails */", nil, proxy.InTransaction},
				{"LOAD DATA LOCAL INFILE 'Reader::rows' INTO TABLE t", nil, proxy.InTransaction},
				{"ROLLBACK", nil, proxy.BetweenWork},
				{"SELECT '" + strings.Repeat("x", 1<<24) + "' AS x", nil, proxy.BetweenWork},
				{"LOCK TABLES t WRITE", nil, proxy.InTransaction},
				{"INSERT INTO t VALUES (2), (2) /* fails */", nil, proxy.InTransaction},
				{"UNLOCK TABLES", nil, proxy.BetweenWork},
				{"LOCK TABLES t READ; SELECT 1; UNLOCK TABLES", nil, proxy.BetweenWork},
				{"SET autocommit = 0", nil, proxy.BetweenWork},
				{"INSERT INTO t VALUES (1), (1) /* fails */", nil, proxy.Unknown},
				{"SELECT * FROM t", nil, proxy.InTransaction},
				{"COMMIT", nil, proxy.BetweenWork},
			} {
				_, err := c.ExecContext(t.Context(), step.statement, step.args...)
				require.Equal(t, strings.Contains(step.statement, "fails"), err != nil, "%.60s: %v", step.statement, err)
				require.Equal(t, []proxy.Position{step.then}, p.Positions(), "%.60s", step.statement)
			}
		})
	}
}
