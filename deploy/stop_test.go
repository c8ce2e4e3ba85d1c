package deploy

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// dropIn runs the commands of a drop-in as systemd would. A directory stands for the machine, with scripts for its programs.
type dropIn struct {
	t          *testing.T
	text, root string
}

const guardEnv = "FAILOVERD_ENDPOINTS=w1:7480"

func newDropIn(t *testing.T, file, mysql string) dropIn {
	t.Helper()
	d := dropIn{t: t, text: strings.ReplaceAll(read(t, file), "\\\n", " "), root: t.TempDir()}
	d.write("bin/mysql", "#!/bin/sh\n"+mysql+"\n")
	d.write("run/calls", "")
	for _, name := range []string{"timeout", "grep", "rm", "sleep", "touch"} { // and no failoverd that this machine may have
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(d.root, "bin", name)))
	}
	return d
}

// with installs a script as failoverd, unless it is empty, and writes guard.env.
func (d dropIn) with(program, env string) dropIn {
	if program != "" {
		d.write("bin/failoverd", "#!/bin/sh\n"+`test "$1" != root-mysql || exit 2`+"\n"+program+"\n") // as 0.4.0 answers
	}
	d.write("etc/failoverd/guard.env", env)
	return d
}

func (d dropIn) write(path, text string) {
	syscall.ForkLock.RLock() // a child of a parallel test would inherit the open file, and a script cannot run while it is open
	defer syscall.ForkLock.RUnlock()
	require.NoError(d.t, os.MkdirAll(filepath.Dir(filepath.Join(d.root, path)), 0o755))
	require.NoError(d.t, os.WriteFile(filepath.Join(d.root, path), []byte(text), 0o755))
}

// calls is what the scripts wrote to $CALLS.
func (d dropIn) calls() string { return read(d.t, filepath.Join(d.root, "run/calls")) }

func (d dropIn) called(text string) bool { return strings.Contains(d.calls(), text) }

var (
	settingOfUnit     = regexp.MustCompile(`(?m)^(Exec\w+)=(-?)\+/bin/sh -c '([^']*)'$`)
	environmentOfUnit = regexp.MustCompile(`(?m)^Environment="(.+)"$`)
)

// run runs the commands of one setting until one fails that may not. A pid of 0 says that mysqld does not run.
func (d dropIn) run(setting string, pid int) error {
	d.t.Helper()
	env := []string{"PATH=" + d.root + "/bin", "CALLS=" + d.root + "/run/calls"}
	if pid != 0 {
		env = append(env, fmt.Sprint("MAINPID=", pid))
	}
	for _, m := range environmentOfUnit.FindAllStringSubmatch(d.text, -1) {
		env = append(env, m[1])
	}
	found := false
	for _, m := range settingOfUnit.FindAllStringSubmatch(d.text, -1) {
		if m[1] != setting {
			continue
		}
		found = true
		cmd := exec.CommandContext(d.t.Context(), "/bin/sh", "-c",
			strings.NewReplacer("$$", "$", "%N", "mysql", "/etc/", d.root+"/etc/", "/run/", d.root+"/run/").Replace(m[3]))
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		d.t.Logf("%s: %v %s", setting, err, out)
		if err != nil && m[2] == "" {
			return err
		}
	}
	require.True(d.t, found, "the drop-in has no %s", setting)
	return nil
}

func TestMySQLStopHookTriesSwitchoverThenAlwaysSetsReadOnly(t *testing.T) {
	const handsOver, pid = `echo "$2" >>"$CALLS"`, 1 << 30 // no process has that number
	for name, c := range map[string]struct {
		program, env string
		pid          int
		calls        string
		marked       bool
	}{
		"handed over":             {handsOver, guardEnv, pid, "hand-over\nclosed\n", true},
		"no watcher answers":      {handsOver + "; exit 1", guardEnv, pid, "hand-over\nclosed\n", true},
		"no certificate":          {handsOver, "", pid, "closed\n", false},
		"the package was removed": {"", guardEnv, pid, "closed\n", false},
		"a crash or a clone":      {handsOver, guardEnv, 0, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			in := newDropIn(t, "mysqld-stop.conf", `echo closed >>"$CALLS"; echo 1`).with(c.program, c.env)
			require.NoError(t, in.run("ExecStop", c.pid))
			assert.Equal(t, c.calls, in.calls())
			for _, setting := range []string{"ExecStartPost", "ExecReload"} {
				in = newDropIn(t, "mysqld-stop.conf", `echo "$2" >>"$CALLS"`).with(c.program, c.env)
				require.NoError(t, in.run(setting, pid))
				assert.Equal(t, c.marked, in.called("('localhost', 'failoverd-hand-over')"), setting)
			}
		})
	}
}

// hastenTimeouts lets each limit of less than a minute pass at once.
func (d dropIn) hastenTimeouts() {
	path, err := exec.LookPath("timeout")
	require.NoError(d.t, err)
	require.NoError(d.t, os.Remove(filepath.Join(d.root, "bin/timeout")))
	d.write("bin/timeout", `#!/bin/sh
signal=$1 limit=$2
shift 2
if [ "$limit" -gt 0 ] && [ "$limit" -lt 60 ]; then limit=0.1; fi
exec `+path+` "$signal" "$limit" "$@"
`)
}

func TestMySQLStopHookKillsAServerThatStaysWritable(t *testing.T) {
	for name, c := range map[string]struct {
		mysql         string
		hangs, killed bool
	}{
		"closed":                  {mysql: "echo 1"},
		"commits wait":            {mysql: "echo 'ERROR 1205 (HY000)' >&2; echo 0", killed: true},
		"nobody can log in":       {mysql: "exit 1", killed: true},
		"the login never returns": {mysql: "exec sleep 60", hangs: true, killed: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := exec.CommandContext(t.Context(), "sleep", "60")
			require.NoError(t, server.Start())
			in := newDropIn(t, "mysqld-stop.conf", c.mysql)
			if c.hangs {
				in.hastenTimeouts()
			}
			assert.NoError(t, in.run("ExecStop", server.Process.Pid))
			_ = server.Process.Signal(syscall.SIGTERM)
			var ended *exec.ExitError
			require.ErrorAs(t, server.Wait(), &ended)
			status, _ := ended.Sys().(syscall.WaitStatus)
			assert.Equal(t, c.killed, status.Signal() == syscall.SIGKILL, "ended by %s", status.Signal())
		})
	}
}

const stoppedClients = 5

// stopCase is a master that is stopped as systemd does, while its clients commit. With cut, it cannot reach its only acker.
type stopCase struct{ dropIn, cut, oldPlugins bool }

func TestStoppingMySQLDoesNotConfirmUnacknowledgedCommits(t *testing.T) {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	t.Run("without the drop-in, which shows why it is needed", func(t *testing.T) {
		for range 5 { // inside mysqld, the confirmations race with the closing of the connections
			if (stopCase{cut: true}).acknowledged(t) > 0 {
				return
			}
		}
		t.Error("MySQL confirmed no waiting commit")
	})
	t.Run("with the drop-in", func(t *testing.T) {
		assert.Zero(t, stopCase{dropIn: true, cut: true}.acknowledged(t))
	})
	t.Run("with the drop-in and an acker that is there", func(t *testing.T) {
		assert.Equal(t, stoppedClients, stopCase{dropIn: true}.acknowledged(t))
	})
	t.Run("with the drop-in and the old plugins", func(t *testing.T) {
		assert.Equal(t, stoppedClients, stopCase{dropIn: true, oldPlugins: true}.acknowledged(t))
	})
}

// acknowledged plays the case, and returns how many clients were told that their commit had worked.
func (c stopCase) acknowledged(t *testing.T) int {
	a := testenv.ServerSpec{Name: "a", Seat: testenv.Master, OldPlugins: c.oldPlugins}
	if c.oldPlugins {
		a.Mysqld = mysqltest.MysqldWithOldPlugins(t)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	chain := mysqltest.NewChain(t, testenv.Options{Network: testenv.Proxied, Servers: []testenv.ServerSpec{
		a, {Name: "b", Seat: testenv.Candidate, Source: "a", Mysqld: a.Mysqld}}})
	master := chain.Server("a")
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.stopped (id INT PRIMARY KEY)"))
	if c.cut {
		require.NoError(t, chain.Cut("a", "b"))
	}
	writing := write(ctx, t, master, stoppedClients)
	if c.cut {
		requireWaiting(ctx, t, master)
	} else {
		writing.Wait()
	}
	if c.dropIn {
		in := newDropIn(t, "mysqld-stop.conf",
			fmt.Sprintf(`exec %s --no-defaults --user=root --socket=%s "$@"`, chain.Install.Mysql, master.Socket))
		require.NoError(t, in.run("ExecReload", master.PID()))
		require.NoError(t, in.run("ExecStop", master.PID()))
	}
	if c.dropIn && c.cut {
		require.Eventually(t, func() bool { return !master.Running() }, 10*time.Second, 10*time.Millisecond, "it was killed")
	} else {
		var offline bool
		require.NoError(t, master.DB().QueryRowContext(ctx, "SELECT @@GLOBAL.offline_mode").Scan(&offline))
		assert.Equal(t, c.dropIn, offline, "its replicas notice the stop at once")
		if c.dropIn {
			assertStaysReadOnly(ctx, t, master)
		}
		require.NoError(t, syscall.Kill(master.PID(), syscall.SIGTERM))
	}
	return writing.acknowledged()
}

// assertStaysReadOnly has a watcher try to make the server writable between the drop-in and SIGTERM.
func assertStaysReadOnly(ctx context.Context, t *testing.T, s *testenv.Server) {
	t.Helper()
	account := conn.Account{User: testenv.Accounts.Control.User, Password: testenv.Accounts.Control.Password}
	watcher, err := mysql.Open(mysql.Config{Addr: s.Addr(), Account: account})
	require.NoError(t, err)
	defer watcher.Close()
	assert.ErrorContains(t, watcher.SetSuperReadOnly(ctx, false), "is being stopped")
	var readOnly bool
	require.NoError(t, s.DB().QueryRowContext(ctx, "SELECT @@GLOBAL.super_read_only").Scan(&readOnly))
	assert.True(t, readOnly)
}

type writers struct {
	sync.WaitGroup
	outcomes []error
}

// write has clients commit one row each.
func write(ctx context.Context, t *testing.T, master *testenv.Server, clients int) *writers {
	t.Helper()
	config := driver.NewConfig()
	config.User, config.Passwd, config.Net, config.Addr = testenv.Accounts.App.User, testenv.Accounts.App.Password, "tcp", master.Addr()
	config.Logger = &driver.NopLogger{}
	connector, err := driver.NewConnector(config)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	w := &writers{outcomes: make([]error, clients)}
	for i := range clients {
		w.Go(func() { _, w.outcomes[i] = db.ExecContext(ctx, fmt.Sprintf("INSERT INTO shop.stopped VALUES (%d)", i)) })
	}
	return w
}

func (w *writers) acknowledged() (n int) {
	w.Wait()
	for _, err := range w.outcomes {
		if err == nil {
			n++
		}
	}
	return n
}

// requireWaiting waits until every client's commit hangs.
func requireWaiting(ctx context.Context, t *testing.T, master *testenv.Server) {
	t.Helper()
	require.Eventually(t, func() bool {
		var waiting int
		err := master.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM performance_schema.processlist WHERE user = ? AND info LIKE 'INSERT%'",
			testenv.Accounts.App.User).Scan(&waiting)
		return err == nil && waiting == stoppedClients
	}, 30*time.Second, 20*time.Millisecond)
}

func TestDropInsLogInThroughFailoverd(t *testing.T) {
	for file, settings := range map[string][]string{"mysqld-stop.conf": {"ExecStop", "ExecStartPost", "ExecReload"},
		"mysqld-rewind.conf": {"ExecStartPost", "ExecReload"}} {
		for _, setting := range settings {
			in := newDropIn(t, file, `echo "with all options" >>"$CALLS"`).with("", guardEnv)
			in.write("bin/failoverd", "#!/bin/sh\n"+`echo "$1 $2" >>"$CALLS"; echo 1`)
			require.NoError(t, in.run(setting, 1<<30))
			assert.Contains(t, in.calls(), "root-mysql --connect-timeout", "%s %s", file, setting)
			assert.NotContains(t, in.calls(), "with all options", "%s %s", file, setting)
		}
	}
}
