package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

const twoSeconds = topology.Duration(2 * time.Second)

var upgradeCommand = Command{Format: Format, Upgrade: &struct{}{}}

// withLag is a leader's command, in the format of its program, that gives shop this maxApplyLag.
func withLag(format int, lag topology.Duration) Command {
	chain := inventory()
	chain.Policy.MaxApplyLag = lag
	return Command{Format: format, Actor: "ann", Inventory: &SetInventory{Chains: []topology.Chain{chain}}}
}

func (l *log) upgrades() (count int) {
	for _, e := range l.History {
		if e.What == Upgraded {
			count++
		}
	}
	return count
}

func TestUpgradeRemovesOnlyTheInitialApplyLag(t *testing.T) {
	for was, want := range map[topology.Duration]topology.Duration{0: 0, twoSeconds: 0, 5 * twoSeconds: 5 * twoSeconds} {
		l := newLog(t)
		l.do(withLag(0, was))
		require.Equal(t, was, l.chain().Policy.MaxApplyLag)
		l.do(upgradeCommand)
		l.do(upgradeCommand)
		assert.Equal(t, want, l.chain().Policy.MaxApplyLag)
		assert.Equal(t, map[bool]int{true: 1}[was != want], l.upgrades(), "entries for %s", was)
	}
}

func TestAnyCommandOfANewLeaderUpgradesAlsoDuringAPlan(t *testing.T) {
	l := newLog(t)
	l.do(withLag(0, twoSeconds))
	l.do(Command{Accept: failover(l.chain())})
	l.do(Command{Format: Format, Publish: &Head{Version: 1}})
	assert.Zero(t, l.chain().Policy.MaxApplyLag)
}

func TestApplyLagThatAPersonAppliesAfterTheUpgradeStays(t *testing.T) {
	l := newLog(t)
	l.do(withLag(0, twoSeconds))
	l.do(withLag(Format, twoSeconds))
	l.State = l.Clone() // by a Raft snapshot
	l.do(Command{Publish: &Head{Version: 1}})
	l.do(upgradeCommand)
	assert.Equal(t, twoSeconds, l.chain().Policy.MaxApplyLag)
	assert.Equal(t, 1, l.upgrades())
}

func TestOldLeaderDoesNotBringTheInitialApplyLagBack(t *testing.T) {
	l := newLog(t)
	l.do(withLag(0, twoSeconds))
	l.do(upgradeCommand)
	l.do(withLag(0, twoSeconds)) // as when a server enrolls
	assert.Zero(t, l.chain().Policy.MaxApplyLag)
}

func TestUpgradeConvertsARestoredPolicyThatWaitsInAToken(t *testing.T) {
	l := newLog(t)
	before := []Token{{}, {Host: &EnrolledHost{Policy: &topology.Policy{MaxApplyLag: twoSeconds}}}}
	l.Tokens = before
	l.do(upgradeCommand)
	assert.Zero(t, l.Tokens[1].Host.Policy.MaxApplyLag)
	assert.Equal(t, twoSeconds, before[1].Host.Policy.MaxApplyLag, "what a reader holds")
}
