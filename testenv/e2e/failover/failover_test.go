package failover

import (
	"bytes"
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

//test:essential
//test:race
func TestDeploymentSurvivesASequenceOfFailures(t *testing.T) {
	e2e.SkipIfShort(t)
	second := "file://" + t.TempDir()
	s := e2e.Borrow(t, stage.Options{Binary: e2e.RaceProgram(t), Watcher: "stores: [{name: dir, url: \"" + second + "\"}]",
		Rate:   busy,
		Policy: []string{"holdDown: 1s"}}) // a master freezes soon after a failover
	epoch := e2e.Must(s.Status(t.Context())).Epoch

	t.Run("operators see the chain", func(t *testing.T) {
		code, out, errs := e2e.Command(t, s, "status")
		require.Zero(t, code, errs)
		assert.Contains(t, out, "shop")
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			code, out, _ := e2e.Command(t, s, "explain", "shop")
			assert.Zero(c, code)
			assert.Contains(c, out, "healthy")
		}, e2e.Timeout, 100*time.Millisecond)
		code, out, _ = e2e.Command(t, s, "topology", "shop")
		assert.Zero(t, code)
		assert.Contains(t, out, "db4")
		code, out, errs = e2e.Command(t, s, "doctor", "shop")
		assert.Zero(t, code, out+errs)
		for _, name := range []string{"writer", "lag", "quorum", "protection", "config-age"} {
			require.EventuallyWithT(t, func(c *assert.CollectT) { // one slow commit makes the writer unknown for a moment
				code, out, _ := e2e.Command(t, s, "check", name)
				assert.Zero(c, code, out)
				t.Log(out)
			}, e2e.Timeout, 100*time.Millisecond)
		}
	})

	t.Run("a switchover loses nothing and leaves the old master in rotation", func(t *testing.T) {
		e2e.Succeed(t, s, "switchover", "shop", "--yes", "--reason", "test", asItIs)
		epoch++
		e2e.AwaitWrites(t, s, epoch)
		e2e.AssertNothingLost(t, s)
		require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" }))
		for _, server := range e2e.Must(s.Status(t.Context())).Servers {
			assert.Equal(t, topology.In, server.Standing, server.Name)
			for _, w := range s.Watchers { // as load balancers ask them
				_, err := w.Client.Writer(t.Context(), "shop", server.Name)
				assert.Equal(t, server.Seat == topology.Master, err == nil, "%s of %s: %v", server.Name, w.Name, err)
			}
		}
	})

	t.Run("a refused switchover changes nothing and says every reason", func(t *testing.T) {
		code, _, errs := e2e.Command(t, s, "switchover", "shop", "--to", "db4", "--yes")
		assert.Equal(t, e2e.ExitRefused, code)
		assert.Contains(t, errs, "dump slave")
		assert.Equal(t, epoch, e2e.Must(s.Status(t.Context())).Epoch)
	})

	t.Run("two operators who race get one switchover", func(t *testing.T) {
		codes := make(chan int, 2)
		for range 2 {
			go func() {
				_, err := s.Client.Switchover(t.Context(), s.Product, api.SwitchoverRequest{Reason: "race", Epoch: epoch, AcceptDifferences: true})
				if err != nil {
					codes <- 1
					return
				}
				codes <- 0
			}()
		}
		assert.Equal(t, 1, <-codes+<-codes, "one is refused")
		epoch++
		e2e.AwaitEpoch(t, s, epoch)
		e2e.AwaitWrites(t, s, epoch)
		assert.Equal(t, epoch, e2e.Must(s.Status(t.Context())).Epoch)
		require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" }))
	})

	t.Run("a switchover that cannot be finished goes back to the old master", func(t *testing.T) {
		master := s.Master(t.Context())
		conn, err := master.DB().Conn(t.Context())
		require.NoError(t, err)
		defer conn.Close()
		for _, statement := range []string{"CREATE TABLE IF NOT EXISTS shop.held (id INT)", "LOCK TABLES shop.held WRITE"} {
			_, err = conn.ExecContext(t.Context(), statement) // super_read_only waits for held table locks
			require.NoError(t, err)
		}
		code, out, errs := e2e.Command(t, s, "switchover", "shop", "--yes", asItIs)
		assert.Equal(t, e2e.ExitRefused, code, out+errs)
		_, err = conn.ExecContext(t.Context(), "UNLOCK TABLES")
		require.NoError(t, err)
		e2e.AwaitWrites(t, s, epoch)
		p := e2e.Must(s.Status(t.Context()))
		assert.Equal(t, epoch, p.Epoch)
		assert.Nil(t, p.Open)
		e2e.AssertNothingLost(t, s)
	})

	t.Run("a freeze of 1.5 s moves nothing", func(t *testing.T) {
		master := s.Master(t.Context())
		require.NoError(t, master.Freeze())
		<-time.After(1500 * time.Millisecond)
		require.NoError(t, master.Thaw())
		e2e.AwaitWrites(t, s, epoch)
		assert.Equal(t, epoch, e2e.Must(s.Status(t.Context())).Epoch)
	})

	t.Run("whatever S3 holds or answers, a dead master is replaced as fast, and S3 catches up", func(t *testing.T) {
		store := e2e.Store(t, s)
		_, err := store.Put(t.Context(), publish.HeadKey, []byte("rubbish"), object.Always)
		require.NoError(t, err)
		s.S3.Fail(http.StatusForbidden, -1)
		code, _, errs := e2e.Run(t, "serve", "--check", "--config", filepath.Join(s.Dir, "w1.yaml"))
		assert.Equal(t, e2e.ExitFailed, code)
		assert.Contains(t, errs, "the permission s3:PutObject is missing")
		for _, w := range s.Watchers { // a watcher that never read the store has to use the journal
			w.Kill()
			require.NoError(t, w.Start())
		}
		require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" }))
		before := s.Master(t.Context())
		go before.Kill()
		epoch++
		e2e.AwaitWrites(t, s, epoch) // the web servers heard it from the watchers
		for _, command := range []string{"status", "explain"} {
			e2e.AwaitAnswers(t, s, `^What happened: .*The object store refuses the config\..* UTC \(\S+ s ago\), plan \d+: Master `+
				before.Name+` failed, and db\d took over\..* Writes work: Yes\..* Anything lost: No\. Semi-sync protected .* `+
				`What to do: .*failoverd store check`, command, "shop")
		}
		e2e.AssertNothingLost(t, s)
		further := e2e.Must(storeurl.Open(t.Context(), second, s3.Options{}))
		require.Eventually(t, func() bool {
			one, err := further.Get(t.Context(), publish.HeadKey)
			return err == nil && e2e.Must(s.Trust.Verify(one.Body)).Document.Products[s.Product].Epoch == epoch
		}, e2e.Timeout, 50*time.Millisecond, "the other store has it, whatever S3 answers")
		said := func(what string) func() bool {
			return func() bool {
				_, out, _ := e2e.Command(t, s, "status")
				return strings.Contains(e2e.Unwrapped(out), what)
			}
		}
		require.Eventually(t, said("AccessDenied"), e2e.Timeout, 100*time.Millisecond)
		require.NoError(t, s.S3.Up(t.Context()))
		require.Eventually(t, said("in the store is left as it is"), e2e.Timeout, 100*time.Millisecond)
		require.NoError(t, store.Delete(t.Context(), publish.HeadKey))
		require.Eventually(t, func() bool {
			head := e2e.PublishedHead(t, s)
			return head != nil && head.Document.Products[s.Product].Epoch == epoch
		}, e2e.Timeout, 100*time.Millisecond)
		e2e.StartStopped(t, s)
		require.Eventually(t, func() bool {
			one, err := further.Get(t.Context(), publish.HeadKey)
			return err == nil && bytes.Equal(one.Body, e2e.PublishedHead(t, s).Bytes)
		}, e2e.Timeout, 100*time.Millisecond, "both have the same bytes")
	})

	t.Run("a thawed master acknowledges nothing and is closed", func(t *testing.T) {
		require.NoError(t, s.Await(t.Context(), "health of all but the quarantined", func(p api.Product) bool {
			return p.Open == nil && p.Protected
		}))
		old := s.Master(t.Context())
		zombie, err := s.Chain.Open(testenv.Clients, old.Name, testenv.Accounts.App, testenv.Database)
		require.NoError(t, err)
		defer zombie.Close()
		zombie.SetMaxOpenConns(1)
		require.NoError(t, zombie.PingContext(t.Context()))
		require.NoError(t, old.Freeze())
		require.Eventually(t, func() bool { // on a busy machine its threads stop a moment after the signal
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			return old.DB().PingContext(ctx) != nil
		}, e2e.Timeout, time.Millisecond)
		acked := make(chan error, 1)
		go func() { // it is sent before the thaw, and read after it
			_, err := zombie.ExecContext(t.Context(), "INSERT INTO ledger (id, web, epoch) VALUES ('zombie', 'zombie', 0)")
			acked <- err
		}()
		epoch++
		e2e.AwaitEpoch(t, s, epoch)
		e2e.AwaitWrites(t, s, epoch)
		require.NoError(t, old.Thaw())
		select {
		case err := <-acked:
			assert.Error(t, err, "the old master acknowledged a write after the promotion")
		case <-time.After(e2e.Timeout):
			t.Error("the zombie's client was never told")
		}
		require.Eventually(t, func() bool {
			var closed bool
			return old.DB().QueryRowContext(t.Context(), "SELECT @@super_read_only").Scan(&closed) == nil && closed
		}, e2e.Timeout, 50*time.Millisecond)
		e2e.AssertNothingLost(t, s)
	})
}

// leaderOf waits for a leader: on a busy machine the first may lose its office at once.
func leaderOf(t *testing.T, s *stage.Stage) (leader *stage.Watcher) {
	t.Helper()
	require.Eventually(t, func() bool {
		leader = s.Leader(t.Context())
		return leader != nil
	}, time.Minute, 50*time.Millisecond)
	return leader
}

// A leader that is killed in the middle of a failover leaves the rest to the next.
func TestNewLeaderFinishesAnInterruptedFailover(t *testing.T) {
	for _, step := range []string{"revoked", "fed", "writable"} {
		t.Run("after "+step, func(t *testing.T) {
			s := e2e.Borrow(t, stage.Options{Rate: busy})
			ctx := t.Context()
			next := e2e.Must(s.Status(ctx)).Epoch + 1
			promoted := len(e2e.Must(s.Promotions(ctx)))
			opened := openings(s)
			leader, master := leaderOf(t, s), s.Master(ctx)
			require.NotNil(t, master)
			seen := len(leader.Output())
			go master.Kill()
			require.Eventually(t, func() bool {
				return strings.Contains(leader.Output()[seen:], "kind=failover step=\""+step) ||
					strings.Contains(leader.Output()[seen:], "kind=failover step="+step)
			}, e2e.Timeout, time.Millisecond)
			leader.Kill()
			e2e.AwaitEpoch(t, s, next)
			e2e.AwaitWrites(t, s, next)
			e2e.AssertNothingLost(t, s)
			assert.Len(t, e2e.Must(s.Promotions(ctx)), promoted+1)
			assert.LessOrEqual(t, openings(s), opened+1, "opened once")
		})
	}
}

// openings counts how often the watchers have made a server writable.
func openings(s *stage.Stage) (n int) {
	for _, w := range s.Watchers {
		for line := range strings.SplitSeq(w.Output(), "\n") {
			if strings.Contains(line, "step done") && strings.Contains(line, "writable") && !strings.Contains(line, "was open") {
				n++
			}
		}
	}
	return n
}
