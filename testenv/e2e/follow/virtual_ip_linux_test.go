package follow

import (
	"database/sql"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestVirtualIPFollowsTheMaster runs the files of deploy/ with a real keepalived beside each server. The client has a host of its own,
// and reaches both sides of every partition. With -v it prints how long writes stop.
func TestVirtualIPFollowsTheMaster(t *testing.T) {
	testenv.Long(t)
	if err := testenv.NetnsWorks(); err != nil {
		t.Skip(err)
	}
	// It has four failovers, so no hold-down. The servers keep the examples' account.
	s := e2e.NewStage(t, stage.Options{Webs: -1, Policy: []string{"holdDown: 1s"},
		Chain: testenv.Options{Network: testenv.Netns, Servers: testenv.DefaultServers()[:3], Config: []string{"bind_address=*"}}})
	v := startVirtualIP(t, s)
	v.awaitWrites(t)
	var watchers []string
	for _, w := range s.Watchers {
		watchers = append(watchers, w.Host)
	}

	t.Run("the throttle follows the lag", func(t *testing.T) { throttleFollowsLag(t, s) })
	t.Run("too many connections move nothing", func(t *testing.T) {
		for _, server := range s.Chain.Servers {
			root := e2e.Must(server.DB().Conn(t.Context()))
			e2e.Must(root.ExecContext(t.Context(), "SET GLOBAL max_connections = 1"))
			assert.EventuallyWithT(t, func(c *assert.CollectT) {
				assert.Equal(c, server == s.Master(t.Context()), v.check(t, server, "writable", v.address) == nil, server.Name)
			}, e2e.Timeout, 100*time.Millisecond)
			e2e.Must(root.ExecContext(t.Context(), "SET GLOBAL max_connections = 200"))
			require.NoError(t, root.Close())
		}
	})

	for _, event := range []struct {
		name       string
		begin, end func(master *testenv.Server) error
	}{
		{name: "switchover", begin: func(*testenv.Server) error {
			code, out, errs := e2e.Command(t, s, "switchover", "shop", "--yes")
			assert.Zero(t, code, out+errs)
			return nil
		}},
		{name: "freeze", begin: (*testenv.Server).Freeze, end: (*testenv.Server).Thaw},
		{name: "partition", begin: func(master *testenv.Server) error { return s.Chain.Isolate(master.Name, watchers) },
			end: func(*testenv.Server) error { return s.Chain.HealAll() }},
		// The others still get the old master's VRRP advertisements, so they take the address only if it gives up.
		{name: "one-way partition", begin: func(master *testenv.Server) error {
			for _, from := range append([]string{"db1", "db2", "db3"}, watchers...) {
				if from == master.Name {
					continue
				}
				if err := s.Chain.CutOneWay(from, master.Name); err != nil {
					return err
				}
			}
			return nil
		}, end: func(*testenv.Server) error { return s.Chain.HealAll() }},
		{name: "kill", begin: func(master *testenv.Server) error { master.Kill(); return nil }},
	} {
		if !t.Run(event.name, func(t *testing.T) {
			e2e.AwaitHealthy(t, s)
			v.awaitWrites(t)
			master, epoch, began := s.Master(t.Context()), e2e.Must(s.Status(t.Context())).Epoch, time.Now()
			require.NoError(t, event.begin(master))
			e2e.AwaitEpoch(t, s, epoch+1)
			v.awaitWrites(t)
			t.Logf("MySQL %s: writes stopped for %s", s.Chain.Install.Version, v.writer.Writes().Outage(began).Round(time.Millisecond))
			if event.end != nil {
				ended := time.Now()
				require.NoError(t, event.end(master))
				e2e.AwaitHealthy(t, s)
				v.awaitWrites(t)
				t.Logf("while the old master returned, for %s", v.writer.Writes().Outage(ended).Round(time.Millisecond))
			}
			j, err := ledger.JudgeServer(t.Context(), s.Master(t.Context()), v.writer.Writes())
			require.NoError(t, err)
			assert.Empty(t, j.Lost, "acknowledged writes that are not there")
			assert.Empty(t, j.Phantom, "refused writes that are there")
			t.Logf("%d acknowledged, %d failed, %d unknown", j.Acked, j.Failed, j.Unknown)
			awaitThrottle(t, s, http.StatusOK)
		}) {
			return
		}
	}
}

// virtualIP is keepalived beside every server of a stage, and a client that writes to its address.
type virtualIP struct {
	stage   *stage.Stage
	address string
	// path is PATH with the mysql client of the servers' version.
	path string

	writer ledger.Writer
}

// startVirtualIP follows docs/names.md, with a directory for each server in place of /etc/keepalived.
func startVirtualIP(t *testing.T, s *stage.Stage) *virtualIP {
	tools, err := testenv.FindTools(t.Context(), "keepalived", func(s string) { t.Log(s) }, "keepalived")
	require.NoError(t, err)
	require.NotEmpty(t, s.Chain.Install.Mysql, "the checks need the mysql client")
	v := &virtualIP{stage: s, address: netip.MustParseAddr(s.Chain.Machine()).Prev().String(),
		path: "PATH=" + filepath.Dir(s.Chain.Install.Mysql) + ":" + os.Getenv("PATH"), writer: ledger.Writer{Timeout: time.Second}}
	read := func(path string) string { return string(e2e.Must(os.ReadFile("../../../" + path))) }
	example := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(read("docs/names.md"))[1]
	}
	for statement := range strings.Lines(example("sql")) {
		require.NoError(t, s.Master(t.Context()).Exec(t.Context(), statement))
	}
	for _, server := range s.Chain.Servers {
		dir := v.dir(server)
		require.NoError(t, os.Mkdir(dir, 0o700))
		here := strings.NewReplacer("/etc/keepalived", dir, "192.0.2.100", v.address, "/run/mysqld/mysqld.sock", server.Socket)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "mysql.cnf"), []byte(here.Replace(example("ini"))), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "keepalived.conf"), []byte(here.Replace(read("deploy/keepalived.conf"))), 0o644))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "keepalived-check"), []byte(read("deploy/keepalived-check")), 0o755))
		keepalived := []string{"env", tools.Env[0], v.path, e2e.Must(tools.Path("keepalived")), "--dont-fork", "--vrrp", "--log-console",
			"--no-syslog", "--use-file", dir + "/keepalived.conf", "--pid", dir + "/pid", "--vrrp_pid", dir + "/vrrp.pid"}
		complaints, err := v.command(t, server, append(keepalived, "--config-test")...).CombinedOutput()
		require.NoError(t, err, "%s", complaints) // keepalived would start all the same, with defaults
		p, err := s.Chain.StartProgram(t.Context(), server.Name, "keepalived", dir+"/log", "/usr/bin/env", keepalived[1:]...)
		require.NoError(t, err)
		t.Cleanup(func() {
			assert.NoError(t, p.Stop(e2e.Timeout))
			if t.Failed() {
				t.Logf("log of keepalived at %s:\n%s", server.Name, p.Output())
			}
		})
	}
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = testenv.Accounts.App.User, testenv.Accounts.App.Password, testenv.Database
	config.Net, config.Addr, config.DialFunc = "tcp", net.JoinHostPort(v.address, "3306"), s.Chain.Dialer("client")
	config.InterpolateParams, config.Logger = true, &mysql.NopLogger{}
	db := sql.OpenDB(e2e.Must(mysql.NewConnector(config)))
	e2e.Must(s.Chain.HostOf(t.Context(), "client")) // made here, where no write's timeout interrupts it
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		defer db.Close()
		v.writer.Run(t.Context(), db, 20*time.Millisecond, ledger.Write{Client: "client"})
	})
	return v
}

func (v *virtualIP) dir(server *testenv.Server) string {
	return filepath.Join(v.stage.Dir, "keepalived-"+server.Name)
}

// awaitWrites waits until the master alone has the address, and then for more acknowledged writes.
func (v *virtualIP) awaitWrites(t *testing.T) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		master := v.stage.Master(t.Context())
		for _, server := range v.stage.Chain.Servers {
			shown, err := v.command(t, server, "ip", "-oneline", "address", "show", "to", v.address).Output()
			assert.NoError(c, err)
			assert.Equal(c, server == master, len(shown) > 0, "whether %s has the address", server.Name)
		}
	}, e2e.Timeout, 200*time.Millisecond)
	before := len(v.writer.Writes().Acked())
	require.Eventually(t, func() bool { return len(v.writer.Writes().Acked()) >= before+10 }, e2e.Timeout, 20*time.Millisecond)
}

// check runs the server's keepalived-check.
func (v *virtualIP) check(t *testing.T, server *testenv.Server, args ...string) error {
	return v.command(t, server, append([]string{"env", v.path, filepath.Join(v.dir(server), "keepalived-check")}, args...)...).Run()
}

// command prepares a command on the server's host.
func (v *virtualIP) command(t *testing.T, server *testenv.Server, args ...string) *exec.Cmd {
	host := e2e.Must(v.stage.Chain.Namespace(t.Context(), server.Name))
	return exec.CommandContext(t.Context(), "ip", append([]string{"netns", "exec", host}, args...)...)
}
