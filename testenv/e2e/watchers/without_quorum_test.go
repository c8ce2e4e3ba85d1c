package watchers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestWithoutQuorumNothingIsPromoted(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{})
	e2e.Spend(s) // two watchers are lost for good
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch
	t.Run("commands look past a frozen leader", func(t *testing.T) { lookPastAFrozenLeader(t, s) })
	master := s.Master(ctx)
	stopped := 0
	for _, w := range s.Watchers {
		if stopped < 2 {
			w.Kill()
			stopped++
		}
	}
	acked := func() int { return len(e2e.Ledgers(t, s)[0].Acked()) }
	before := acked()
	require.Eventually(t, func() bool { return acked() > before+10 }, e2e.Timeout, 50*time.Millisecond, "losing the quorum stops no write")
	master.Kill()
	candidate := s.Chain.At(testenv.Candidate)
	until := time.Now().Add(8 * time.Second)
	for time.Now().Before(until) {
		var closed bool
		require.NoError(t, candidate.DB().QueryRowContext(ctx, "SELECT @@super_read_only").Scan(&closed))
		require.True(t, closed, "the candidate was opened without a quorum")
		<-time.After(200 * time.Millisecond)
	}
	code, _, errs := e2e.Command(t, s, "switchover", "shop", "--yes")
	assert.Equal(t, e2e.ExitNoQuorum, code, errs)
	for _, w := range s.Watchers {
		if !w.Running() {
			require.NoError(t, w.Start())
		}
	}
	e2e.AwaitEpoch(t, s, epoch+1)
	e2e.AwaitWrites(t, s, epoch+1)
	e2e.AssertNothingLost(t, s)
	t.Run("and one watcher goes on when two lost their disks", func(t *testing.T) { recoverQuorum(t, s, epoch+1) })
}

func recoverQuorum(t *testing.T, s *stage.Stage, epoch uint64) {
	ctx, last := t.Context(), s.Watchers[0]
	file := func(name string) string { return filepath.Join(s.Dir, name) }
	recovery := func() (int, string, string) {
		return e2e.Run(t, "watchers", "recover", "--yes", "--config", file("w1.yaml"))
	}
	require.Eventually(t, func() bool { // the other two are a majority without it
		own, err := last.Client.Status(ctx, true)
		return err == nil && len(own.Products) == 1 && own.Products[0].Epoch == epoch && own.Products[0].Open == nil
	}, e2e.Timeout, 50*time.Millisecond, "w1 has the failover in its journal")
	last.Kill()
	code, _, errs := recovery()
	require.Equal(t, e2e.ExitRefused, code, errs)
	require.Contains(t, errs, "w2 (")
	for _, w := range s.Watchers[1:] {
		w.Kill()
	}
	code, out, errs := recovery()
	require.Equal(t, e2e.ExitDone, code, errs)
	assert.Contains(t, out, "with products shop")

	require.NoError(t, last.Start())
	require.NoError(t, s.Await(ctx, "the recovered watcher", func(p api.Product) bool {
		return p.Epoch == epoch && p.Mode == topology.Observe
	}))
	e2e.Succeed(t, s, "mode", "shop", "auto", "--yes")

	// A new one in the place of w2.
	old, err := os.ReadFile(file("w2.yaml"))
	require.NoError(t, err)
	bound := strings.TrimPrefix(s.Watchers[1].API, "https://")
	text := strings.NewReplacer("id: w2\n", "id: w4\n", "data: data-w2", "data: data-w4", "api: {bind: "+bound+"}",
		"api: {bind: "+bound+", advertise: \"https://"+bound+"\"}").Replace(string(old))
	require.NoError(t, os.WriteFile(file("w4.yaml"), []byte(text), 0o600))
	added, err := s.Chain.StartProgram(ctx, "w4", "w4", file("w4.log"), last.Path(), "serve", "--config", file("w4.yaml"))
	require.NoError(t, err)
	defer added.Kill()
	require.Eventually(t, func() bool {
		code, _, errs = e2e.Command(t, s, "watchers", "add", "w4", s.Watchers[1].Raft)
		return code == e2e.ExitDone
	}, e2e.Timeout, 200*time.Millisecond, "%s", errs)
	require.NoError(t, s.Await(ctx, "health", func(p api.Product) bool { return p.Mode == topology.Auto }))
}
