package failover

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// None of this is a reason for a promotion.
func TestHarmlessFaultsCauseNoFailover(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Rate: busy})
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch
	same := func(t *testing.T) {
		t.Helper()
		e2e.AwaitWrites(t, s, epoch)
		require.NoError(t, s.Await(ctx, "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" && p.Protected }))
		assert.Equal(t, epoch, e2e.Must(s.Status(ctx)).Epoch)
		e2e.AssertNothingLost(t, s)
	}

	t.Run("the probe account is locked everywhere", func(t *testing.T) {
		for _, lock := range []string{"LOCK", "UNLOCK"} {
			for _, server := range s.Chain.Servers {
				alter := fmt.Sprintf("ALTER USER %s@'%%' ACCOUNT %s", testenv.Accounts.Probe.User, lock)
				closed := server.Seat != testenv.Master
				require.NoError(t, e2e.ExecWithoutBinlog(ctx, server, closed, alter))
				if lock == "LOCK" {
					require.NoError(t, server.KillSessions(ctx, testenv.Accounts.Probe.User))
				}
			}
			if lock == "LOCK" {
				require.NoError(t, s.Await(ctx, "the rule", func(p api.Product) bool { return p.Verdict.Rule == "master-closed-to-probes" }))
			}
		}
		same(t)
	})

	t.Run("the candidate dies: the dump slave acknowledges, then the candidate again", func(t *testing.T) {
		candidate := s.Chain.At(testenv.Candidate)
		candidate.Kill()
		require.NoError(t, s.Await(ctx, "another acker", func(p api.Product) bool { return p.Open == nil && len(p.Ackers) == 2 }))
		e2e.AwaitWrites(t, s, epoch)
		require.NoError(t, candidate.Start(ctx))
		require.NoError(t, s.Await(ctx, "the candidate as the only acker", func(p api.Product) bool {
			return p.Open == nil && len(p.Ackers) == 1 && p.Ackers[0] == candidate.Name
		}))
		same(t)
	})

	t.Run("the slave and the dump slave die", func(t *testing.T) {
		for _, seat := range []string{testenv.Slave, testenv.Dump} {
			s.Chain.At(seat).Kill()
		}
		e2e.AwaitWrites(t, s, epoch)
		for _, seat := range []string{testenv.Slave, testenv.Dump} {
			require.NoError(t, s.Chain.At(seat).Start(ctx))
		}
		same(t)
	})

	t.Run("the leading watcher dies", func(t *testing.T) {
		leader := leaderOf(t, s)
		leader.Kill()
		same(t)
		require.NoError(t, leader.Start())
		same(t)
	})

	t.Run("S3 answers nothing but errors", func(t *testing.T) {
		s.S3.Fail(500, -1)
		<-time.After(3 * time.Second)
		same(t)
		s.S3.Fail(500, 0)
	})

	t.Run("everything dies at once and comes back", func(t *testing.T) {
		for _, w := range s.Watchers {
			w.Kill()
		}
		for _, server := range s.Chain.Servers {
			server.Kill()
		}
		for _, seat := range []string{testenv.Slave, testenv.Master, testenv.Dump, testenv.Candidate} {
			require.NoError(t, s.Chain.At(seat).Start(ctx))
		}
		for _, w := range s.Watchers {
			require.NoError(t, w.Start())
		}
		same(t) // the master is opened again in its place, protected
	})
}
