package journal

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestNewProductStartsAtEpochOneWithCandidateAsSemiSyncReplica(t *testing.T) {
	l := newLog(t)
	assert.Equal(t, uint64(1), l.chain().Epoch)
	assert.Equal(t, []string{"b"}, l.chain().Ackers)
	for _, s := range l.chain().Servers {
		assert.Equal(t, topology.In, s.Standing)
	}
	assert.Equal(t, []string{"shop"}, l.Names())
}

func TestNewProductStartsInObserveMode(t *testing.T) {
	s := New()
	require.NoError(t, s.ApplyCommand(1, Command{Inventory: &SetInventory{Chains: []topology.Chain{inventory()}}}))
	assert.Equal(t, topology.Observe, s.Products["shop"].Chain.Mode)
}

func TestInventoryUpdateCannotRemoveMasterOrSemiSyncReplica(t *testing.T) {
	l := newLog(t)
	before := l.chain()
	for name, says := range map[string]string{"a": "a cannot be removed, it is the master", "b": "b cannot be removed, it is the candidate"} {
		wanted := inventory()
		wanted.Servers = slices.DeleteFunc(wanted.Servers, func(s topology.Server) bool { return s.Name == name })
		wanted.Servers[0].Seat, wanted.Servers[1].Seat = topology.Master, topology.Candidate
		_, err := l.Merge(wanted)
		assert.EqualError(t, err, "product shop: "+says+" and writes depend on it")
		assert.Error(t, l.try(Command{Inventory: &SetInventory{Chains: []topology.Chain{wanted}}}))
		assert.Equal(t, before, l.chain())
	}
}

func TestInventoryUpdateKeepsServerRolesChangedByPromotion(t *testing.T) {
	l := newLog(t)
	l.do(Command{Accept: failover(l.chain())})
	require.Error(t, l.try(Command{Inventory: &SetInventory{Chains: []topology.Chain{inventory()}}}), "a plan is open")
	for i := range 4 {
		l.do(l.done(1, i, noteless))
	}
	again := inventory()
	again.Servers[0].Host = "10.9.9.9"
	again.Servers = append(again.Servers, topology.Server{Name: "e", Host: "10.0.0.5", Port: 3306, Seat: topology.Slave})
	l.do(Command{Inventory: &SetInventory{Chains: []topology.Chain{again}}})
	a, _ := l.chain().Server("a")
	assert.Equal(t, "10.9.9.9", a.Host)
	assert.Equal(t, topology.Slave, a.Seat, "seats are failoverd's")
	assert.Equal(t, topology.Out, a.Standing)
	e, _ := l.chain().Server("e")
	assert.Equal(t, topology.Out, e.Standing, "a new server proves itself first")
	assert.Equal(t, uint64(2), l.chain().Epoch)

	without := inventory()
	without.Servers = without.Servers[:3] // d goes, which nothing depends on
	l.do(Command{Inventory: &SetInventory{Chains: []topology.Chain{without}}})
	_, there := l.chain().Server("d")
	assert.False(t, there)
	acker := inventory()
	acker.Servers = append(acker.Servers[:2:2], acker.Servers[3])
	require.Error(t, l.try(Command{Inventory: &SetInventory{Chains: []topology.Chain{acker}}}), "c acknowledges")
}

func TestRemovingProductSucceedsOnlyIfItIsInInventory(t *testing.T) {
	l := newLog(t)
	require.Error(t, l.try(Command{Inventory: &SetInventory{Remove: []string{"x"}}}))
	l.do(Command{Inventory: &SetInventory{Remove: []string{"shop"}}})
	assert.Empty(t, l.Names())
}

func TestGTIDHighWaterMarkOnlyGrows(t *testing.T) {
	l := newLog(t)
	raise := func(epoch uint64, set string) Command {
		return Command{HighWater: &RaiseHighWater{Product: "shop", Epoch: epoch, Set: gtidset.Must(uuidA + ":" + set)}}
	}
	l.do(raise(1, "1-9"))
	l.do(raise(1, "1-5"))
	assert.Equal(t, uuidA+":1-9", l.chain().HighWater.String())
	l.stale(raise(2, "1-20"))
}

func TestBatchedHighWaterMarksApplyIndependently(t *testing.T) {
	l := newLog(t)
	mark := func(product string, epoch uint64, set string, more ...RaiseHighWater) RaiseHighWater {
		return RaiseHighWater{Product: product, Epoch: epoch, Set: gtidset.Must(uuidA + ":" + set), More: more}
	}
	l.do(Command{HighWater: new(mark("shop", 2, "1-30", mark("gone", 1, "1-40"), mark("shop", 1, "1-9"), mark("shop", 3, "1-50")))})
	assert.Equal(t, uuidA+":1-9", l.chain().HighWater.String())
	l.stale(Command{HighWater: new(mark("shop", 2, "1-30", mark("shop", 3, "1-50")))})
}

func TestPublishedConfigVersionOnlyGrows(t *testing.T) {
	l := newLog(t)
	l.do(Command{Publish: &Head{Version: 3, Body: []byte("three")}})
	l.stale(Command{Publish: &Head{Version: 3, Body: []byte("another three")}})
	l.stale(Command{Publish: &Head{Version: 2}})
	assert.Equal(t, "three", string(l.Head.Body))
}

func TestModeAndPauseCommandsUpdateChain(t *testing.T) {
	l := newLog(t)
	l.do(Command{Actor: "ann", Pause: &SetPause{Product: "shop", Pause: &topology.Pause{Actor: "ann", Reason: "kernel"}}})
	assert.True(t, l.chain().Paused(noon))
	l.do(Command{Actor: "ann", Pause: &SetPause{Product: "shop"}})
	assert.False(t, l.chain().Paused(noon))
	require.Error(t, l.try(Command{Mode: &SetMode{Product: "shop", Mode: "yolo"}}))
	entries := len(l.History)
	l.do(Command{Mode: &SetMode{Product: "shop", Mode: topology.Auto}})
	assert.Len(t, l.History, entries, "what changes nothing leaves no entry")
}

func TestUnknownCommandIsRefused(t *testing.T) {
	assert.ErrorContains(t, New().Apply(7, []byte(`{"fromTheFuture":{}}`)), "upgrade this watcher")
	assert.Error(t, New().Apply(7, []byte(`{`)))
}

// TestRaftSnapshotRestoresSameStateAsLogReplay: a watcher that restores a snapshot has the same state as one that
// applied the log, with a plan open in the middle.
func TestRaftSnapshotRestoresSameStateAsLogReplay(t *testing.T) {
	l := newLog(t)
	l.do(Command{Accept: failover(l.chain())})
	l.do(l.done(1, 0, noteless))
	data, err := l.Encode()
	require.NoError(t, err)
	restored, err := Decode(data)
	require.NoError(t, err)
	next := l.done(1, 1, noteless)
	require.NoError(t, l.ApplyCommand(100, next))
	require.NoError(t, restored.ApplyCommand(100, next))
	a, err := l.Encode()
	require.NoError(t, err)
	b, err := restored.Encode()
	require.NoError(t, err)
	assert.Equal(t, string(a), string(b))
}

func TestStateCloneIsDeepCopy(t *testing.T) {
	l := newLog(t)
	clone := l.Clone()
	l.do(Command{Accept: failover(l.chain())})
	assert.Nil(t, clone.Products["shop"].Open)
}

func TestHistoryIsBounded(t *testing.T) {
	l := newLog(t)
	for range MaxHistory + 10 {
		l.do(Command{Pause: &SetPause{Product: "shop"}})
	}
	assert.Len(t, l.History, MaxHistory)
	assert.Equal(t, l.index, l.History[MaxHistory-1].ID)
}

func TestJournalRecordsLaggingReplicas(t *testing.T) {
	l := newLog(t)
	l.do(Command{Stale: &SetStaleReplicas{Product: "shop", Servers: []string{"db3"}}})
	assert.Equal(t, []string{"db3"}, l.chain().Stale)
	l.do(Command{Stale: &SetStaleReplicas{Product: "shop"}})
	assert.Empty(t, l.chain().Stale)
}
