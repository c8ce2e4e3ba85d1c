package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func peerAs(role topology.SiteRole) Command {
	return Command{Peer: &SetPeer{Product: "shop",
		Site: &topology.Site{Name: "eu", Role: role, Peer: topology.Peer{Name: "us", Hosts: []string{"us1:3306"}}}}}
}

func (l *log) siteChange(steps ...promote.Step) Command {
	return Command{Accept: &promote.Plan{Product: "shop", Kind: promote.SiteChange, Epoch: l.chain().Epoch, Site: l.chain().Site, Steps: steps,
		Commit: 1, Undo: []promote.Step{{Goal: promote.Writable, Server: "a"}}}}
}

func TestStandbyIsPromotedNeitherByAnInventoryNorByNamingItsPeer(t *testing.T) {
	l := newLog(t)
	l.do(peerAs(topology.SiteStandby))
	l.do(peerAs(topology.SiteWriting))
	claimed := inventory()
	claimed.Site = peerAs(topology.SiteWriting).Peer.Site
	for _, chain := range []topology.Chain{inventory(), claimed} {
		l.do(Command{Inventory: &SetInventory{Chains: []topology.Chain{chain}}})
		assert.True(t, l.chain().Standby())
		assert.Empty(t, l.chain().Ackers)
	}
	require.ErrorContains(t, l.try(Command{Peer: &SetPeer{Product: "shop"}}), "switch to it first")
}

func TestRecordedHandOverIsNotUndone(t *testing.T) {
	l, all := newLog(t), gtidset.Span(uuidA, 1, 9)
	l.do(peerAs(topology.SiteWriting))
	l.do(Command{Events: &SetDisabledEvents{Product: "shop", Epoch: 1, Disabled: []string{"shop.nightly"}}})
	give := l.siteChange(promote.Step{Goal: promote.HandedOver, Server: "a", Baton: topology.Baton{}.Next("us")},
		promote.Step{Goal: promote.Published})
	l.do(give)
	l.do(l.done(1, 0, promote.Note{Cut: all}))
	l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1}})
	assert.Nil(t, l.Products["shop"].Open)
	assert.True(t, l.chain().Standby() && l.chain().Site.Gave)
	assert.Empty(t, l.chain().DisabledEvents)
	l.stale(give)
	l.stale(Command{HighWater: &RaiseHighWater{Product: "shop", Epoch: 1, Set: all}})
}

func TestEachWriterThatASitePublishesBeginsAnEpoch(t *testing.T) {
	l, all := newLog(t), gtidset.Span(uuidA, 1, 9)
	l.do(peerAs(topology.SiteStandby))
	for range 2 {
		l.do(Command{PeerFound: &SetPeerFindings{Product: "shop", Epoch: l.chain().Epoch, FarWriter: topology.FarWriter{Addr: "us1:3306"}}})
	}
	l.do(l.siteChange(promote.Step{Goal: promote.TakenOver, Server: "a", Others: []string{"b"}},
		promote.Step{Goal: promote.Writable, Server: "a"}))
	l.do(l.done(1, 0, promote.Note{Cut: all}))
	assert.EqualValues(t, 2, l.chain().Epoch, "the proxies hold until the master is writable")
	assert.Equal(t, []string{"b"}, l.chain().Ackers)
	assert.True(t, l.chain().HighWater.Equal(all))
	l.do(l.done(1, 1, noteless))
	assert.EqualValues(t, 3, l.chain().Epoch)
	assert.Zero(t, l.chain().Site.FarWriter)
}

func TestRejoinAndTakeOverTellTheBackupsWhereHistoryEnds(t *testing.T) {
	l, shared, burned := newLog(t), gtidset.Span(uuidA, 1, 9), gtidset.Span(uuidA, 1, 12)
	l.do(peerAs(topology.SiteStandby))
	l.Products["shop"].Chain.Servers[0].UUID = uuidA
	l.do(l.siteChange(promote.Step{Goal: promote.Rejoined, Server: "a"}))
	l.do(l.done(1, 0, promote.Note{Cut: gtidset.Span(uuidA, 1, 8), HighWater: shared}))
	l.do(l.siteChange(promote.Step{Goal: promote.TakenOver, Server: "a"}, promote.Step{Goal: promote.Writable, Server: "a"}))
	l.do(l.done(2, 0, promote.Note{Cut: burned}))
	l.do(l.done(2, 1, noteless))
	cuts := l.Products["shop"].Cuts
	require.Len(t, cuts, 2)
	own := cuts[0].Own
	assert.Contains(t, own, uuidA)
	assert.Equal(t, []topology.Cut{{Epoch: 2, Server: "a", From: uuidA, Own: own, GTIDs: shared, At: cuts[0].At},
		{Epoch: 3, Server: "a", UUID: uuidA, Own: own, GTIDs: burned, At: cuts[1].At}}, cuts)
}

func TestBurnedGTIDsThatARejoinRemovesAreASurplusWhenTheyReturn(t *testing.T) {
	l, shared, gone := newLog(t), gtidset.Span(uuidA, 1, 9), gtidset.Span(uuidA, 10, 12)
	l.do(peerAs(topology.SiteStandby))
	l.Products["shop"].Chain.Burned = gtidset.Span(uuidA, 8, 12)
	l.do(l.siteChange(promote.Step{Goal: promote.Rejoined, Server: "a"}))
	l.do(l.done(1, 0, promote.Note{Cut: gtidset.Span(uuidA, 1, 8), HighWater: shared}))

	writer := topology.PeerHost{Executed: shared}
	assert.Equal(t, gone.String(), new(l.chain()).Errants().SurplusOver(writer, shared.Union(gone)).String())
	assert.Equal(t, gone.String(), l.chain().Retired.String())
}

func TestLostGTIDsAreReadAgainUntilTheyAreBurned(t *testing.T) {
	l, lost := newLog(t), gtidset.Span(uuidA, 10, 12)
	l.do(peerAs(topology.SiteStandby))
	l.Products["shop"].Chain.Servers[0].UUID = uuidA

	l.do(Command{PeerFound: &SetPeerFindings{Product: "shop", Epoch: l.chain().Epoch, Lost: lost}})
	assert.Equal(t, lost.String(), l.chain().Site.Unread.String())

	l.do(l.siteChange(promote.Step{Goal: promote.Burned, Server: "a"}, promote.Step{Goal: promote.PeerCloned, Server: "a"}))
	l.do(l.done(1, 0, promote.Note{Burned: lost}))
	assert.Empty(t, l.chain().Site.Unread.String())
	assert.Equal(t, lost.String(), l.chain().Site.Own.String())

	l.do(l.done(1, 1, noteless))
	assert.Empty(t, l.chain().Site.Own.String(), "a clone may lack them")
}

func TestTakeOverRemembersTheHarmlessTransactionsOfReplicas(t *testing.T) {
	const uuidB = "0b000000-0000-4000-8000-00000000000b"
	own, burned, logged := gtidset.Span(uuidA, 1, 2), gtidset.Span(uuidB, 1, 1), gtidset.Span(uuidB, 2, 2)
	takeOver := func(peer string) *topology.Site {
		l := newLog(t)
		l.do(peerAs(topology.SiteStandby))
		chain := &l.Products["shop"].Chain
		chain.Servers[0].UUID, chain.Site.Peer.Name, chain.Burned, chain.Burning = uuidA, peer, own.Union(burned), logged
		plan := l.siteChange(promote.Step{Goal: promote.TakenOver, Server: "a"})
		plan.Accept.Purpose = promote.ForcesSite
		l.do(plan)
		l.do(l.done(1, 0, promote.Note{Cut: own.Union(burned)}))
		return l.chain().Site
	}

	assert.Equal(t, burned.Union(logged).String(), takeOver("us").Base.String())
	assert.Equal(t, logged.String(), takeOver("").Harmless.String(), "a foreign peer must skip them")
}

func TestLogFilterIsForgottenOnlyWithTheStandbysData(t *testing.T) {
	for goal, want := range map[promote.Goal]string{promote.PeerCloned: "", promote.TakenOver: "", promote.Rejoined: "us1"} {
		l := newLog(t)
		l.do(peerAs(topology.SiteStandby))
		l.do(Command{PeerFound: &SetPeerFindings{Product: "shop", Epoch: 1, LogFilter: "us1", MemoryTables: []string{"t"}}})
		l.do(Command{PeerFound: &SetPeerFindings{Product: "shop", Epoch: 1, MemoryTables: []string{}}})
		assert.Empty(t, l.chain().Site.MemoryTables)
		l.do(peerAs(topology.SiteStandby))
		l.do(l.siteChange(promote.Step{Goal: goal, Server: "a"}))
		l.do(l.done(1, 0, noteless))
		assert.Equal(t, want, l.chain().Site.LogFilter, goal)
	}
}
