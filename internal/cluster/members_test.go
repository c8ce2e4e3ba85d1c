package cluster

import (
	"bytes"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func ids(peers []Peer) (all []string) {
	for _, p := range peers {
		all = append(all, p.ID)
	}
	slices.Sort(all)
	return all
}

func TestWatchersCanBeAddedToAndRemovedFromTheCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a", "b", "c")
		leader := c.leader()
		c.apply(leader, "one")

		d := c.prepare("d")
		require.ErrorContains(t, leader.Join(within(t, time.Second), "d", d.cfg.Advertise), "start the watcher first")
		c.open("d")
		require.Eventually(t, func() bool { return d.Status().Joining }, timeout, time.Millisecond)

		follower := c.followers()[0]
		require.Error(t, follower.Join(within(t, timeout), "d", d.cfg.Advertise))
		require.ErrorContains(t, leader.Join(within(t, timeout), "d", follower.cfg.Advertise), "is the address of")
		require.NoError(t, leader.Join(within(t, timeout), "d", d.cfg.Advertise))
		require.NoError(t, leader.Join(within(t, timeout), "d", d.cfg.Advertise), "asking twice is harmless")
		c.hold(d, "one")
		assert.Equal(t, []string{"a", "b", "c", "d"}, ids(leader.Peers()))
		require.Eventually(t, func() bool { return !d.Status().Joining }, timeout, time.Millisecond, "it gets its vote")

		gone := c.followers()[0]
		require.ErrorContains(t, leader.Remove(within(t, timeout), leader.cfg.ID), "hand the leadership over first")
		require.ErrorContains(t, leader.Remove(within(t, timeout), "nobody"), "no such watcher")
		require.NoError(t, leader.Remove(within(t, timeout), gone.cfg.ID))
		assert.Len(t, leader.Peers(), 3)
		assert.NotContains(t, ids(leader.Peers()), gone.cfg.ID)

		// The removed one still runs. It must not trouble the others.
		term := leader.Status().Term
		c.apply(leader, "two")
		require.Never(t, func() bool { return leader.Status().Term != term || gone.IsLeader() }, 2*time.Second, 50*time.Millisecond)
		require.NoError(t, gone.Close())
	})
}

func TestLeadershipTransfersToNamedWatcher(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a", "b", "c")
		old := c.leader()
		term, _ := old.Term()
		to := c.followers()[1]
		elected := old.raft.CurrentTerm()
		require.Error(t, old.Transfer(within(t, timeout), "nobody"))
		require.NoError(t, old.Transfer(within(t, timeout), old.cfg.ID), "it leads already")
		require.NoError(t, term.Err())

		require.NoError(t, old.Transfer(within(t, timeout), to.cfg.ID))
		require.Error(t, term.Err())
		require.ErrorIs(t, old.Transfer(within(t, timeout), to.cfg.ID), ErrNotLeader)
		_, err := to.AwaitTerm(within(t, timeout))
		require.NoError(t, err)
		assert.Equal(t, elected+1, to.raft.CurrentTerm())
	})
}

func TestWaitForASuccessorEndsIfNoneComes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		leader := newTrio(t, "a", "b", "c").leader()
		began := time.Now()

		leader.awaitSuccessor(t.Context())

		assert.Equal(t, DefaultTiming().Election, time.Since(began))
	})
}

const precious = "committed by the leader and the one that will lose its disk"

// loseDisk commits an entry on two of three, then takes the disk of one of the two. The third never saw the entry.
func loseDisk(t *testing.T, c *trio) (leader, lost, stale *member) {
	leader = c.leader()
	others := c.followers()
	lost, stale = others[0], others[1]
	stale.stopHard()
	c.apply(leader, precious)
	lost.stopHard()
	require.NoError(t, os.RemoveAll(lost.cfg.Dir))
	return leader, lost, stale
}

func TestNodeThatLostDiskDoesNotVoteUntilCaughtUp(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a", "b", "c")
		leader, lost, stale := loseDisk(t, c)
		leader.stopHard()
		lost.cfg.Bootstrap = false

		// Two of three are up, one of them stale, the other without memory. They must not elect, or the committed
		// entry is lost.
		c.open(lost.cfg.ID)
		c.open(stale.cfg.ID)
		require.Never(t, func() bool { return stale.isRaftLeader() || lost.isRaftLeader() }, 4*time.Second, 20*time.Millisecond)
		assert.True(t, lost.Status().Joining)

		c.open(leader.cfg.ID)
		c.leader()
		for _, m := range c.members {
			c.hold(m, precious)
		}
		require.Eventually(t, func() bool { return !lost.store.isJoining() && !lost.Status().Joining }, timeout, 5*time.Millisecond)
	})
}

func TestNodeThatLostDiskDoesNotBootstrapSecondCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a", "b", "c")
		_, lost, stale := loseDisk(t, c)
		require.True(t, lost.cfg.Bootstrap, "somebody left the flag in the configuration")
		var log bytes.Buffer
		lost.cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Mutex: &sync.Mutex{}})
		c.open(lost.cfg.ID)
		c.open(stale.cfg.ID)
		c.leader()
		for _, m := range c.members {
			c.hold(m, precious)
		}

		require.Eventually(t, func() bool { return !lost.Status().Joining }, timeout, 5*time.Millisecond)
		lost.stopHard()
		assert.Contains(t, log.String(), "cluster exists already")
		assert.NotContains(t, log.String(), "cluster founded")
	})
}

func TestBootstrapFirstChecksForExistingCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := prepareTrio(t, "a", "b", "c")
		c.open("a")
		c.open("b")
		c.leader()
		assert.NotEmpty(t, (&Node{cfg: c.members["c"].cfg, log: c.members["a"].log, transport: c.members["a"].transport}).findElectedPeer())
	})
}

func TestWatcherWithoutBootstrapFlagCreatesNoCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := prepareTrio(t, "a")
		c.members["a"].cfg.Bootstrap = false
		m := c.open("a")
		require.Never(t, func() bool { return m.isRaftLeader() }, 2*time.Second, 20*time.Millisecond)
		assert.Empty(t, m.Peers())
		_, err := m.Apply(within(t, timeout), []byte("x"))
		assert.ErrorIs(t, err, ErrNoQuorum)
	})
}

func TestRunningEmptyWatchersCanBootstrapCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := prepareTrio(t, "a", "b", "c")
		for id, m := range c.members {
			m.cfg.Bootstrap = false
			c.open(id)
		}
		require.NoError(t, c.members["a"].Found())
		require.NoError(t, c.members["b"].Found())
		c.apply(c.leader(), precious)
		assert.ErrorContains(t, c.members["c"].Found(), "knows of a cluster")
		for _, m := range c.members {
			c.hold(m, precious)
		}
		assert.False(t, c.members["a"].store.isJoining())
	})
}
