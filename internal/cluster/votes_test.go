package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// So it is when the watchers are restarted one after the other.
func TestWatcherWinsItsElectionAfterBothPeersHaveRestarted(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a", "b", "c")
		first := c.leader()
		others := c.followers()
		handOver := func(to *member) {
			from := c.leader()
			c.apply(from, "so that all are up to date")
			assert.Never(t, func() bool { return !from.IsLeader() }, DefaultTiming().Election, 70*time.Millisecond)
			term := from.raft.CurrentTerm()
			require.NoError(t, from.Transfer(within(t, timeout), to.cfg.ID))
			require.Same(t, to, c.leader())
			require.Equal(t, term+1, to.raft.CurrentTerm(), "there was one election")
		}
		restart := func(m *member) *member {
			require.NoError(t, m.Close())
			return c.open(m.cfg.ID)
		}

		handOver(others[0])
		handOver(restart(others[1]))
		restart(others[0])

		handOver(first)
	})
}

func TestVoteIsNotAskedForAgainAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := insistentTransport{timeout: time.Second}
		silent := errors.New("no answer")
		asked := 0

		err := transport.insist(func() error {
			asked++
			<-time.After(transport.timeout)
			return silent
		})

		assert.Equal(t, silent, err)
		assert.Equal(t, 1, asked)
	})
}
