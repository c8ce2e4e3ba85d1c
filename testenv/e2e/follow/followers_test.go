package follow

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestWebServersFollowTheMasterInASwitchover: the web servers report to the leader, whichever watcher that is, so that a switchover
// can wait for them. A scheduled one is done by watchers that were all restarted since it was ordered.
func TestWebServersFollowTheMasterInASwitchover(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Webs: 2}) // one hangs, and the other follows
	epoch := e2e.Must(s.Status(t.Context())).Epoch
	known := func(n int) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, err := s.Client.Followers(t.Context(), "")
			return err == nil && len(all.Followers) == n
		}, time.Minute, 100*time.Millisecond)
	}
	healthy := func() {
		t.Helper()
		require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" && p.Protected }))
	}
	known(2)
	healthy()

	t.Run("a rehearsal goes there and back", func(t *testing.T) {
		master := s.Master(t.Context()).Name
		out := e2e.Succeed(t, s, "switchover", "--and-back", "shop", "--yes", "--reason", "test")
		t.Log(out[strings.Index(out, "WAY"):])
		assert.Equal(t, master, s.Master(t.Context()).Name)
		e2e.AwaitWrites(t, s, epoch+2)
		healthy()
	})

	t.Run("one that hangs is named until it has moved", func(t *testing.T) {
		list := func(what string) {
			t.Helper()
			require.Eventually(t, func() bool {
				_, out, _ := e2e.Command(t, s, "followers")
				return strings.Contains(out, what)
			}, time.Minute, 200*time.Millisecond)
		}
		require.True(t, s.Webs[1].Follow.Freeze())
		e2e.Succeed(t, s, "switchover", "shop", "--yes")
		list("2 web servers, 1 behind; ")
		require.True(t, s.Webs[1].Follow.Thaw())
		list("2 web servers, 0 behind; ")
		e2e.AwaitWrites(t, s, epoch+3)
		healthy()
	})

	t.Run("a switchover waits for them", func(t *testing.T) { // once the leader has heard of all, so it comes late
		out := e2e.Succeed(t, s, "switchover", "shop", "--yes", "--wait-followers", "100%")
		assert.Contains(t, out, fmt.Sprint("2 of 2 web servers run on epoch ", epoch+4))
		e2e.AwaitWrites(t, s, epoch+4)
		healthy()
	})

	t.Run("a scheduled switchover outlives all watchers", func(t *testing.T) {
		e2e.Succeed(t, s, "switchover", "shop", "--yes", "--at", "15s", "--reason", "kernel")
		for _, w := range s.Watchers {
			w.Kill()
		}
		for _, w := range s.Watchers {
			require.NoError(t, w.Start())
		}
		require.NoError(t, s.Await(t.Context(), "the order", func(p api.Product) bool { return p.Scheduled != nil && p.Epoch == epoch+4 }))
		e2e.AwaitEpoch(t, s, epoch+5)
		e2e.AwaitWrites(t, s, epoch+5)
		p := e2e.Must(s.Status(t.Context()))
		assert.Nil(t, p.Scheduled)
		e2e.AssertNothingLost(t, s)
	})
}
