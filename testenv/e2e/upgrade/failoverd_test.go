package upgrade

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestEarlierReleaseIsUpgradedUnderLoad follows the manual's steps for an upgrade of failoverd, with a change of master
// in each mixture of the last release and this program. "make upgrade" does all of it. "make test-all" has no dump service, and kills only
// one master.
func TestEarlierReleaseIsUpgradedUnderLoad(t *testing.T) {
	e2e.SkipIfShort(t)
	old, present := e2e.ReleasedProgram(t, released.Last), e2e.Program(t)
	s := e2e.NewStage(t, stage.Options{Binary: old,
		Webs: 2,   // one is upgraded before the other
		Rate: 50}) // some writes must be under way at each change of master
	ctx := t.Context()
	if testenv.IsLong() {
		e2e.StartDump(t, s, "every: 10s")
	}
	epoch := uint64(1)
	e2e.AwaitWrites(t, s, epoch)
	begun := time.Now()
	step := func(format string, args ...any) {
		t.Helper()
		t.Logf("%5.1f s  epoch %d  %s", time.Since(begun).Seconds(), epoch, fmt.Sprintf(format, args...))
	}
	healthy := func() {
		t.Helper()
		require.NoError(t, s.Await(ctx, "health", func(p api.Product) bool {
			return p.Verdict.Rule == "healthy" && p.Protected && p.Open == nil
		}))
	}
	upgrade := func(p *testenv.Program) {
		t.Helper()
		require.NoError(t, p.Stop(20*time.Second))
		p.Become(present)
		require.NoError(t, p.Start())
	}
	// Two watchers are a quorum, so a third that is left out would not show otherwise.
	sameJournals := func() {
		t.Helper()
		for _, w := range s.Watchers {
			require.Eventually(t, func() bool {
				own, err := w.Client.Status(ctx, true)
				return err == nil && own.Products[0].Epoch == epoch && own.Products[0].Open == nil
			}, time.Minute, 50*time.Millisecond, "the journal of %s differs", w.Name)
		}
	}
	upgradeWatcher := func(w *stage.Watcher) {
		t.Helper()
		upgrade(w.Program)
		require.Eventually(t, func() bool { // "failoverd watchers" shows all of them
			status, err := s.Client.Status(ctx, false)
			if err != nil || !status.Leads {
				return false
			}
			for _, member := range status.Watchers {
				if !member.Leader && (member.LastContactMs < 0 || member.LastContactMs > 1000) {
					return false
				}
			}
			local, err := w.Client.Status(ctx, true)
			return err == nil && local.Watcher == w.Name && local.Leader.ID != ""
		}, time.Minute, 50*time.Millisecond)
		healthy()
		step("watcher %s is the new program", w.Name)
	}
	switchover := func() {
		t.Helper()
		e2e.Succeed(t, s, "switchover", s.Product, "--yes", "--reason", "upgrade")
		epoch++
		e2e.AwaitWrites(t, s, epoch)
		healthy()
		sameJournals()
		step("switchover, led by %s", s.Leader(ctx).Name)
	}
	killMaster := func() {
		t.Helper()
		master := s.Master(ctx)
		master.Kill()
		epoch++
		e2e.AwaitWrites(t, s, epoch)
		step("%s was killed and replaced, led by %s", master.Name, s.Leader(ctx).Name)
		require.NoError(t, master.Start(ctx))
		healthy()
		sameJournals()
		e2e.AssertNothingLost(t, s)
	}

	leader := s.Leader(ctx)
	require.NotNil(t, leader)
	var others []*stage.Watcher
	for _, w := range s.Watchers {
		if w != leader {
			others = append(others, w)
		}
	}
	upgradeWatcher(others[0])
	switchover() // an old watcher leads a new one
	upgradeWatcher(others[1])
	handTo := func(w *stage.Watcher) {
		t.Helper()
		e2e.Succeed(t, s, "watchers", "transfer", w.Name)
		require.Eventually(t, func() bool { return s.Leader(ctx) == w }, time.Minute, 50*time.Millisecond)
		healthy()
	}
	handTo(others[0])
	killMaster() // a new watcher leads an old one
	if testenv.IsLong() {
		handTo(leader) // the old watcher goes on from what a new one has written
		killMaster()
		handTo(others[0])
	}
	upgradeWatcher(leader)

	if testenv.IsLong() {
		switchover() // the dump service and the web servers are old ones
		upgrade(s.Dump.Program)
		from := time.Now()
		_, err := s.AwaitCopies(ctx, "a copy by the new dump service", 2*time.Minute, func(c api.Copies) bool {
			return !c.Away && c.Newest != nil && time.Duration(c.Newest.AgeMs)*time.Millisecond < time.Since(from)
		})
		require.NoError(t, err)
		healthy()
		step("the dump service is the new program, and took a snapshot")
	}
	for i, web := range s.Webs {
		upgrade(web.Follow)
		step("the follower of %s is the new program", web.Name)
		if i == 0 && testenv.IsLong() {
			killMaster() // one web server is new
		}
	}
	switchover()
	e2e.Succeed(t, s, "doctor", s.Product)
	e2e.AssertNothingLost(t, s)
	assert.Equal(t, epoch, e2e.Must(s.Status(ctx)).Epoch, "nobody else was promoted")
	for _, w := range s.Webs {
		log, err := os.ReadFile(w.Follow.Log)
		require.NoError(t, err)
		assert.NotContains(t, string(log), "config refused")
	}
}
