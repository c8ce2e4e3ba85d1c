package rebuild

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/rewind"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestKilledMasterRejoinsByRewindWithoutAClone: eight commits and a statement of data definition wait for an acknowledgement
// when the master is killed. It takes them back before it starts, though that is killed itself again and again, a little
// later each time, and goes on as a replica.
func TestKilledMasterRejoinsByRewindWithoutAClone(t *testing.T) {
	// The test counts the transactions that wait, so nothing else may write. It reads the whole history, store and log of rewinds.
	s := e2e.BorrowNew(t, stage.Options{Rewind: true, Webs: -1, Policy: []string{"writeProbe: 0s"}})
	ctx := t.Context()
	master := s.Master(ctx)
	require.NoError(t, master.ExecAll(ctx, "CREATE TABLE shop.waits (v INT PRIMARY KEY)", "CREATE TABLE shop.shape (v INT)",
		"INSERT INTO shop.waits VALUES (0)"))
	for _, replica := range s.Chain.Servers { // so that none gets what nobody acknowledges
		if replica != master {
			require.NoError(t, replica.AwaitApplied(ctx, gtids(t, master)))
			require.NoError(t, replica.Exec(ctx, "STOP REPLICA IO_THREAD"))
			require.NoError(t, replica.Freeze())
		}
	}
	waiting := []string{"ALTER TABLE shop.shape ADD COLUMN w INT"}
	for v := range 8 {
		waiting = append(waiting, fmt.Sprintf("INSERT INTO shop.waits VALUES (%d)", v+1))
	}
	for _, statement := range waiting {
		awaitLogged(t, master, statement)
	}
	master.Kill()
	for _, replica := range s.Chain.Servers {
		if replica != master {
			require.NoError(t, replica.Thaw())
		}
	}
	whole := gtidsLogged(t, master)
	kills, told := 0, true
	for after := 10 * time.Millisecond; ; after += 10 * time.Millisecond {
		brief, cancel := context.WithTimeout(ctx, after)
		err := master.Before(brief)
		cancel()
		left := gtidsLogged(t, master)
		if err == nil {
			assert.EqualValues(t, len(waiting), whole.Minus(left).Count())
			break
		}
		kills++
		if !left.Equal(whole) {
			told = false // it was killed before it could say so
			assert.EqualValues(t, len(waiting), whole.Minus(left).Count(), "all of the end is cut off, or nothing")
		}
	}
	assert.NotZero(t, kills)
	began := time.Now()
	require.NoError(t, master.Start(ctx))
	awaitReplica(t, s, master)
	said, err := os.ReadFile(filepath.Join(master.Dir, "rewind.log"))
	require.NoError(t, err)
	t.Logf("%s is back after %s, its rewinding was killed %d times: %s", master.Name,
		time.Since(began).Round(10*time.Millisecond), kills, said)
	if told {
		assert.Contains(t, string(said), "9 transactions that nobody acknowledged")
	}

	now := s.Master(ctx)
	assert.NotEqual(t, master.Name, now.Name)
	require.NoError(t, master.AwaitApplied(ctx, gtids(t, now)))
	assert.Equal(t, gtids(t, now), gtids(t, master))
	var rows, columns int
	require.NoError(t, master.DB().QueryRowContext(ctx,
		"SELECT COUNT(*), (SELECT COUNT(*) FROM information_schema.columns WHERE table_schema = 'shop' AND table_name = 'shape') FROM "+
			"shop.waits").Scan(&rows, &columns))
	assert.Equal(t, 1, rows, "what nobody acknowledged is gone")
	assert.Equal(t, 1, columns)
	history, err := s.Client.History(ctx, s.Product, 100)
	require.NoError(t, err)
	for _, e := range history {
		assert.NotEqual(t, string(promote.Rebuild), e.What)
	}
	_, out, _ := e2e.Command(t, s, "history", s.Product)
	assert.Contains(t, out, "rewind "+master.Name)
	e2e.AwaitAnswers(t, s, `saved 9 transactions that only `+master.Name+` had and nobody acknowledged in \S*errant/`, "status")
	code, out, errs := e2e.Command(t, s, "errant", s.Product)
	assert.Zero(t, code, errs)
	assert.Regexp(t, `(?s)-- Plan \d+ saved 9 transactions of `+master.Name+` .*-- A rewind cut them off.*COMMIT`, out)
	keys, err := s.S3.Keys()
	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(keys, func(key string) bool {
		return strings.Contains(key, "errant/") && strings.HasSuffix(key, ".sql")
	}), "it is saved: %v", keys)
	require.NoError(t, now.Exec(ctx, "DROP TABLE shop.waits, shop.shape"))
}

// TestGuardKillsAHungMaster: it is frozen while clients write, and would go on later with what they wait for.
// The parts share one deployment, and each begins where the one before ended.
func TestGuardKillsAHungMaster(t *testing.T) {
	const deadAfter = "deadAfter: 10s" // the first part is about it, and the next need the kill to come before the failover
	s := e2e.Borrow(t, stage.Options{Rewind: true, Policy: []string{deadAfter}})
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch
	history := e2e.HistoryFromNow(t, s)
	part := func(name string, test func(t *testing.T, master *testenv.Server)) {
		require.True(t, t.Run(name, func(t *testing.T) { test(t, s.Master(ctx)) }))
	}
	setPolicy := func(t *testing.T, lines string) {
		_, err := s.Client.Apply(ctx, api.InventoryRequest{Inventory: strings.Replace(s.Inventory(), deadAfter, lines, 1)})
		require.NoError(t, err)
	}

	part("a deadAfter that a person set wins", func(t *testing.T, master *testenv.Server) {
		pid := master.PID()
		require.NoError(t, master.Freeze())
		require.Never(t, func() bool { return master.PID() != pid }, 3*time.Second, 20*time.Millisecond)
		require.NoError(t, master.Thaw())
		require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.thawed (v INT PRIMARY KEY)"))
		require.NoError(t, s.Await(ctx, "healthy", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleHealthy }))
	})
	part("the history names the kill", func(t *testing.T, master *testenv.Server) {
		setPolicy(t, deadAfter+"\n    killAfter: 2s")
		require.NoError(t, master.Freeze())
		e2e.AwaitWrites(t, s, epoch+1)
		awaitReplica(t, s, master)
		assert.True(t, lastFailoverKilled(t, s, master))
		said, err := s.Command(ctx, append([]string{"history", s.Product}, s.Flags...)...)
		require.NoError(t, err, said)
		assert.Contains(t, said, "killed")
	})
	part("a frozen master within the hold-down is failed over", func(t *testing.T, master *testenv.Server) {
		require.NoError(t, master.Freeze())
		e2e.AwaitWrites(t, s, epoch+2)
		awaitReplica(t, s, master)
		assert.True(t, lastFailoverKilled(t, s, master))
	})
	part("a clean shutdown is not killed", func(t *testing.T, master *testenv.Server) {
		setPolicy(t, "holdDown: 1s") // for one more failover, and with the default timeouts
		earlier := len(e2e.Must(os.ReadFile(master.ErrorLog)))
		stopped := make(chan error, 1)
		go func() { stopped <- master.Stop(ctx) }()
		require.Eventually(t, func() bool {
			conn, err := net.DialTimeout("unix", master.Socket, e2e.Timeout)
			return err != nil || conn.Close() != nil
		}, e2e.Timeout, 10*time.Millisecond)
		require.NoError(t, master.Freeze()) // as if it had much to flush
		e2e.AwaitWrites(t, s, epoch+3)
		e2e.AwaitEpoch(t, s, epoch+3)
		require.NoError(t, master.Thaw())
		require.NoError(t, <-stopped)
		log, err := os.ReadFile(master.ErrorLog)
		require.NoError(t, err)
		assert.Contains(t, string(log[earlier:]), "Shutdown complete")
		assert.False(t, lastFailoverKilled(t, s, master))
	})

	require.NoError(t, s.Master(ctx).Exec(ctx, "DROP TABLE shop.thawed"))
	for _, e := range history() {
		assert.NotEqual(t, string(promote.Rebuild), e.What)
	}
}

// lastFailoverKilled says whether the history has a kill among the steps that replaced this master.
func lastFailoverKilled(t *testing.T, s *stage.Stage, master *testenv.Server) bool {
	t.Helper()
	promotions, err := s.Promotions(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, promotions)
	last := promotions[len(promotions)-1]
	require.Equal(t, master.Name, last.From)
	return slices.ContainsFunc(last.Phases, func(n promote.Note) bool { return strings.Contains(n.Text, "failoverd killed mysqld") })
}

func awaitReplica(t *testing.T, s *stage.Stage, old *testenv.Server) {
	t.Helper()
	require.NoError(t, s.Await(t.Context(), "the old master in rotation", func(p api.Product) bool {
		for _, server := range p.Servers {
			if server.Name == old.Name && server.Standing == topology.In && server.Seat != topology.Master {
				return p.Verdict.Rule == "healthy"
			}
		}
		return false
	}))
}

// gtidsLogged is what the binary log of a server that does not run holds.
func gtidsLogged(t *testing.T, s *testenv.Server) gtidset.Set {
	t.Helper()
	log, err := rewind.Open(filepath.Join(s.Dir, "data"), "binlog")
	require.NoError(t, err)
	return log.Held
}

func gtids(t *testing.T, s *testenv.Server) string {
	t.Helper()
	executed, err := s.Executed(t.Context())
	require.NoError(t, err)
	return executed
}

// awaitLogged sends a statement and returns once it is in the binary log, where its commit waits.
func awaitLogged(t *testing.T, s *testenv.Server, statement string) {
	t.Helper()
	held := func() int64 { return gtidsLogged(t, s).Count() }
	before := held()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() { _ = s.Exec(ctx, statement) }() // it has no answer when the server dies
	require.Eventually(t, func() bool { return held() > before }, 10*time.Second, 5*time.Millisecond, statement)
}
