package backup

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/s3"
	"github.com/failoverd/failoverd/testenv/stage"
)

// onTheDumpMachine runs a command line with the dump service's configuration, not as an operator.
func onTheDumpMachine(t *testing.T, s *stage.Stage, args ...string) (code int, out, errs string) {
	t.Helper()
	return e2e.Run(t, append(args, "--config", s.Dump.Config)...)
}

// started runs the server that a restore left in dir until the test ends.
func started(t *testing.T, dir string) *sql.DB {
	t.Helper()
	return startedFor(t, dir, testenv.Accounts.App.User, testenv.Accounts.App.Password)
}

// startedFor is started with another account.
func startedFor(t *testing.T, dir, user, password string) *sql.DB {
	t.Helper()
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	program, err := testenv.StartProgram("restored", filepath.Join(dir, "test.log"), install.Mysqld,
		"--defaults-file="+filepath.Join(dir, "my.cnf"))
	require.NoError(t, err)
	t.Cleanup(program.Kill)
	config := driver.NewConfig()
	config.User, config.Passwd, config.Net, config.DBName = user, password, "tcp", testenv.Database
	text, err := os.ReadFile(filepath.Join(dir, "my.cnf"))
	require.NoError(t, err)
	port := regexp.MustCompile(`(?m)^port=(\d+)$`).FindSubmatch(text) // where the path is long there is no socket
	require.NotNil(t, port, "%s", text)
	config.Addr = "127.0.0.1:" + string(port[1])
	connector, err := driver.NewConnector(config)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { _ = db.Close() })
	require.EventuallyWithT(t, func(c *assert.CollectT) { assert.NoError(c, db.PingContext(t.Context()), program.Output()) },
		2*time.Minute, 100*time.Millisecond)
	return db
}

// TestBackupsAreRestorableAfterKillsAndAFailover is one deployment of stock Debian servers to which all of it
// happens: drills, kills in the midst of snapshots, a failover in the midst of a snapshot, a
// restored server that joins, and at last the loss of everything but a store.
func TestBackupsAreRestorableAfterKillsAndAFailover(t *testing.T) {
	e2e.SkipIfShort(t) // before an S3 service is built, which takes minutes
	strict, err := s3.NewStrict(t.Context(), t.TempDir(), false, func(text string) { t.Log(text) })
	if !errors.Is(err, s3.ErrNoStrict) {
		require.NoError(t, err)
		t.Cleanup(strict.Close)
	} else {
		t.Logf("with an S3 service in this process, which breaks off and is not killed: %v", err)
	}
	s := e2e.NewStage(t, stage.Options{Copies: strict, Chain: testenv.Options{Config: debianConfig},
		Rate: 40}) // a restore to a point in time is judged by the writes next to it
	asDebianInstalls(t, s)
	// Only what is ordered is taken, and not so fast.
	e2e.StartDump(t, s, "every: 24h", "workers: 1", fmt.Sprintf("bytesPerSecond: %d", bulkPerSecond))
	fillBulk(t, s)
	t.Run("a drill passes and is in the history", func(t *testing.T) { drilled(t, s) })
	t.Run("a destroyed table comes back by the run book", func(t *testing.T) { undone(t, s) })
	kills := 3
	if testenv.IsLong() {
		kills = 20
	}
	t.Run("a kill leaves no half snapshot", func(t *testing.T) { killed9(t, s, strict, kills) })
	t.Run("a failover leaves a history that survived", func(t *testing.T) { failedOver(t, s) })
	t.Run("everything gone comes back", func(t *testing.T) { everythingGone(t, s, strict) })
}

func drilled(t *testing.T, s *stage.Stage) {
	report, err := s.Drill(t.Context())
	require.NoError(t, err, "%s", report)
	// After a snapshot the service looks what is in the stores, otherwise once a minute.
	takeNow(t, s)
	_, err = s.AwaitCopies(t.Context(), "the drill in the status", 2*time.Minute, func(c api.Copies) bool {
		return c.Drill != nil && c.Drill.Passed
	})
	require.NoError(t, err)
	code, out, errs := e2e.Command(t, s, "history", s.Product)
	require.Equal(t, e2e.ExitDone, code, errs)
	assert.Contains(t, out, "drill db4")
	code, out, errs = onTheDumpMachine(t, s, "backup", "run", "--check")
	assert.Equal(t, e2e.ExitDone, code, "%s %s", out, errs)
	code, _, errs = onTheDumpMachine(t, s, "backup", "run", "--once")
	assert.Equal(t, e2e.ExitRefused, code, "one service runs: %s", errs)
}

// failedOver kills the master in the midst of a snapshot, which is slow enough not to be
// done before the failover is, and of shipping.
func failedOver(t *testing.T, s *stage.Stage) {
	before := listedIn(t, s)
	slowDump(t, s)
	redefine(t, s)
	begin(t, s, lines(s, "snapshot begun"))
	old := s.Master(t.Context())
	_, err := s.AwaitCopies(t.Context(), "a snapshot that reads and a log that is shipped", e2e.Timeout, func(c api.Copies) bool {
		for _, store := range c.Stores {
			if store.ShippedMs < 0 || store.ShippedMs > 20_000 {
				return false
			}
		}
		return c.Running != nil && c.Running.Bytes > 0
	})
	require.NoError(t, err)
	crash := time.Now()
	old.Kill()
	e2e.AwaitEpoch(t, s, 2)
	e2e.AwaitWrites(t, s, 2)
	takeNow(t, s) // it is ordered still, unless another watcher leads by now
	_, err = s.AwaitCopies(t.Context(), "the snapshot after the failover", e2e.Timeout, func(c api.Copies) bool {
		return c.Ordered == 0 && c.Newest != nil && c.Running == nil
	})
	require.NoError(t, err)
	assert.Equal(t, 1, lines(s, "snapshot interrupted"), "it gave way")
	added := 0
	for _, l := range listedIn(t, s) {
		if !slices.ContainsFunc(before, func(b listed) bool { return b.ID == l.ID }) {
			assert.Equal(t, uint64(2), l.Epoch, "%s was being taken when the master died", l.ID)
			assert.Positive(t, l.Point.Sub(crash), "%s is of before", l.ID)
			added++
		}
	}
	assert.NotZero(t, added, "it was taken again")
	e2e.AwaitBinlogShipped(t, s, time.Now())
	moment := crash.Add(-time.Second)
	dir := filepath.Join(s.Dump.Dir, "..", "new") // short enough for a socket
	code, out, errs := onTheDumpMachine(t, s, "backup", "restore", s.Product, "--new", dir, "--to-time",
		moment.UTC().Format(time.RFC3339Nano))
	require.Equal(t, e2e.ExitDone, code, errs)
	t.Log(out)
	there := e2e.Must(ledger.IDs(t.Context(), started(t, dir)))
	surviving := e2e.Must(ledger.IDs(t.Context(), s.Master(t.Context()).DB()))
	slices.Sort(surviving)
	for _, id := range there {
		_, survived := slices.BinarySearch(surviving, id)
		require.True(t, survived, "%s is in the copy and not in the history that survived", id)
	}
	writes := slices.Concat(e2e.Ledgers(t, s)...)
	require.Empty(t, ledger.JudgeRestore(writes, moment, moment, writes.Own(there)))
	root := rootOf(t, dir)
	isDebians(t, root)
	e2e.StartStopped(t, s)
	joins(t, s, root)
}

// slowDump restarts the dump service with a low read rate.
func slowDump(t *testing.T, s *stage.Stage) {
	t.Helper()
	text, err := os.ReadFile(s.Dump.Config)
	require.NoError(t, err)
	slow := strings.Replace(string(text), fmt.Sprintf("bytesPerSecond: %d", bulkPerSecond),
		fmt.Sprintf("bytesPerSecond: %d", slowPerSecond), 1)
	require.NotEqual(t, string(text), slow)
	require.NoError(t, s.Dump.Stop(time.Minute))
	require.NoError(t, os.WriteFile(s.Dump.Config, []byte(slow), 0o600))
	require.NoError(t, s.Dump.Start())
}

// listed is a snapshot as "backup ls -o json" prints it.
type listed struct {
	wire.Copy
	Stores []string `json:"stores"`
}

// listedIn are the snapshots in all stores.
func listedIn(t *testing.T, s *stage.Stage) (list []listed) {
	t.Helper()
	code, out, errs := onTheDumpMachine(t, s, "backup", "ls", s.Product, "-o", "json")
	require.Equal(t, e2e.ExitDone, code, errs)
	require.Empty(t, errs)
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	return list
}

// everythingGone kills all there is but the directory of one store.
func everythingGone(t *testing.T, s *stage.Stage, strict *s3.Strict) {
	_, err := s.AwaitCopies(t.Context(), "a copy that is not quite new", time.Minute, func(c api.Copies) bool {
		return c.Newest != nil && c.Newest.AgeMs > 10_000
	})
	require.NoError(t, err)
	e2e.AwaitBinlogShipped(t, s, time.Now().Add(-5*time.Second))
	gone := time.Now()
	for _, server := range s.Chain.Servers {
		server.Kill()
	}
	for _, w := range s.Watchers {
		w.Kill()
	}
	s.Dump.Kill()
	s.S3.Down()
	if strict != nil {
		strict.Kill()
	}
	for _, w := range s.Webs {
		require.NoError(t, w.Stop())
	}
	dir := filepath.Join(t.TempDir(), "restored")
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	code, out, errs := e2e.Run(t, "backup", "restore", s.Product, "--new", dir, "--store", "file://"+s.Dump.Dir, "--mysqld", install.Mysqld)
	require.Equal(t, e2e.ExitDone, code, errs)
	t.Log(out)
	assert.Contains(t, out, "transactions up to", "the binary log was replayed too")
	there := e2e.Must(ledger.IDs(t.Context(), started(t, dir)))
	writes, promised := slices.Concat(e2e.Ledgers(t, s)...), gone.Add(-15*time.Second)
	assert.Empty(t, ledger.JudgeRestore(writes, promised, time.Now(), writes.Own(there)), "all but the last 15 s must be there")
	acked := len(writes.Acked().Where(func(w ledger.Write) bool { return w.Known.Before(promised) }))
	assert.Greater(t, acked, 100)
	t.Logf("%d rows are there, all %d that were acknowledged 15 s before among them", len(there), acked)
}
