package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestRequestBetweenSitesIsPlannedOrRefusedWithItsReason(t *testing.T) {
	give, take := Request{Verb: VerbSwitchover, Site: "us"}, Request{Verb: VerbSwitchover, Site: "eu"}
	force, rejoin := Request{Verb: VerbFailover, Site: "eu", AcceptLoss: true}, Request{Verb: VerbPeerRejoin}
	for _, row := range []struct {
		state         string
		ask           Request
		plan, refusal string
	}{
		{"healthy/writing-site", give, "hand-over", ""},
		{"no-site-writes/foreign-peer-was-closed", take, "migration", ""},
		{"feed-broken/peer-is-gone", force, "forced", ""},
		{"site-fenced/surplus", rejoin, "rejoin", ""},
		{"site-fenced/peer-has-burned-the-surplus", rejoin, "rejoin", ""},
		{"feed-broken/purged", rejoin, "rejoin", ""},
		{"healthy/all-well", give, "", "has no peer"},
		{"healthy/writing-site", Request{Verb: VerbSwitchover, Site: "ap"}, "", `no site "ap"`},
		{"healthy/writing-site", force, "", "writes already"},
		{"healthy/writing-site", rejoin, "", "has the right to write"},
		{"healthy/silent-peer-stops-no-write", give, "", "us1:3306 (no answer)"},
		{"healthy/standby", take, "", "run this command at site us"},
		{"healthy/standby", give, "", "does not write"},
		{"healthy/standby", force, "", "us1:3306 of site us is writable"},
		{"feed-broken/peer-is-gone", Request{Verb: VerbFailover, Site: "eu"}, "", "known to lack 7 transactions"},
		{"feed-broken/peer-is-gone", rejoin, "", "does not answer"},
	} {
		t.Run(row.state+" "+row.ask.Line(), func(t *testing.T) {
			var c topology.Case
			rulecase.Read(t, row.state, &c)
			plan, err := row.ask.Plan(c, "ann", "")
			if row.refusal != "" {
				require.ErrorContains(t, err, row.refusal)
				return
			}
			require.NoError(t, err)
			golden(t, "sites/"+row.plan, asText(plan))
		})
	}
}

func TestRejoinNeedsConsentForASurplusThatCannotBeSaved(t *testing.T) {
	c := seenWith(t, "site-fenced/surplus", "a", func(f *topology.Facts) { f.Purged = gtidset.Span(f.UUID, 1, 102) })
	master, _ := c.Assess().Facts("a")
	for _, c.Chain.Retired = range []gtidset.Set{{}, master.Purged} { // an earlier rejoin may have saved others with these GTIDs
		_, err := ForPeerRejoin(c, "ann", "", false)
		require.ErrorContains(t, err, "cannot be saved")
	}
	plan, err := ForPeerRejoin(c, "ann", "", true)
	require.NoError(t, err)
	assert.Contains(t, plan.Loss.Reasons[0], "cannot be saved")
}

func TestStandbyIsReadyOnlyWithAWorkingFeed(t *testing.T) {
	for name, ready := range map[string]bool{"healthy/standby": true, "healthy/standby-with-a-flush": true, "feed-broken/purged": false,
		"healthy/retired-host-of-the-peer": false, "healthy/standby-with-a-writable-server-in-maintenance": false,
		"healthy/foreign-peer-with-semi-sync-everywhere": true, "healthy/foreign-replica-with-an-errant-gtid": false,
		"feed-broken/stopped-by-hand": false, "feed-unsafe/same-server-id": false, "surplus-unread/written-at-the-master": false} {
		var c topology.Case
		rulecase.Read(t, name, &c)
		assert.Equal(t, ready, len(WhyNotTakeOver(c.Assess())) == 0, name)
		c.PeerLag.Age = 2 * topology.MaxFeedLag
		assert.NotEmpty(t, WhyNotTakeOver(c.Assess()), name)
	}
}

func TestGuardsAtAStandbyNeitherWaitNorCut(t *testing.T) {
	var c topology.Case
	rulecase.Read(t, "healthy/standby", &c)
	plan, err := ForStop(c, "a", "guard")
	require.NoError(t, err)
	for _, step := range plan.Steps {
		assert.NotContains(t, []Goal{Armed, Burned}, step.Goal)
	}
	plan, err = ForStop(c, "b", "guard")
	require.NoError(t, err)
	assert.Nil(t, plan)
	b, _ := c.Chain.Server("b")
	rewind := ForRewind(c, nil, "b", gtidset.Span(b.UUID, 1, 3))
	assert.True(t, rewind.Cut.Empty() && !rewind.Again, rewind.Why)
}

func TestFilterOnTheFeedLeavesTheStandbyDoubtedUntilItRejoins(t *testing.T) {
	found, _ := seenWith(t, "healthy/standby", "a", filtered).Assess().Findings()
	require.NotNil(t, found.Servers["a"].Doubt)
	var c topology.Case
	rulecase.Read(t, "healthy/standby", &c)
	c.Chain.Servers[0].Doubt = found.Servers["a"].Doubt
	assert.NotEmpty(t, WhyNotTakeOver(c.Assess()))
	plan, err := ForPeerRejoin(c, "ann", "", false)
	require.NoError(t, err)
	assert.True(t, plan.has(PeerCloned, "a"))
}

func TestForcedSiteFailoverNamesTheDoubtAboutItsMaster(t *testing.T) {
	found, _ := seenWith(t, "healthy/standby", "a", filtered).Assess().Findings()
	var c topology.Case
	rulecase.Read(t, "feed-broken/peer-is-gone", &c)
	c.Chain.Servers[0].Doubt = found.Servers["a"].Doubt
	plan, err := ForSiteFailover(c, "eu", "ann", "", true)
	require.NoError(t, err)
	assert.Contains(t, plan.Loss.Reasons, "a may lack older rows too, for "+found.Servers["a"].Doubt.Why)
}

func TestHandOverGivesWayToTheRepairOfSemiSyncButNotOfItsOwnClosing(t *testing.T) {
	plan, err := Request{Verb: VerbSwitchover, Site: "us"}.Plan(seenWith(t, "healthy/writing-site", "a", func(*topology.Facts) {}), "ann", "")
	require.NoError(t, err)
	for want, change := range map[Course]func(*topology.Facts){
		Abort: func(f *topology.Facts) { f.Source.Enabled = false },
		GoOn:  func(f *topology.Facts) { f.ReadOnly, f.SuperReadOnly = true, true },
	} {
		course, why := Resume(seenWith(t, "healthy/writing-site", "a", change), Progress{Plan: *plan, Next: 1}, "")
		assert.Equal(t, want, course, why)
	}
}

func TestStandbyIsNotReadyWhileAServerLacksItsOwnTransactionThatAnotherHas(t *testing.T) {
	for _, row := range []struct {
		name, origin, holder string
		had, ready           bool
	}{
		{"the replica has lost it", "b", "a", true, false},
		{"the master has lost it", "a", "b", true, false},
		{"the replica has yet to receive its burn", "b", "a", false, true},
		{"the replica alone had it", "b", "", true, true},
		{"the master alone had it", "a", "", true, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			origin, _ := caseOf(t, "healthy/standby").Chain.Server(row.origin)
			gtid := gtidset.Span(origin.UUID, 101, 101)
			c := seenWith(t, "healthy/standby", row.holder, func(f *topology.Facts) { f.Executed = f.Executed.Union(gtid) })
			if c.Chain.Servers, c.Chain.Burned = c.Chain.Servers[:2], gtid; row.had {
				c.Chain.Site.Own = gtid
			}
			reasons := WhyNotTakeOver(c.Assess())
			assert.Equal(t, row.ready, len(reasons) == 0, reasons)
			_, lost := c.Assess().OwnFindings()
			assert.Equal(t, row.had, lost.Contains(gtid))
		})
	}
}

func TestHandOverIsRefusedOnlyForABinaryLogFilterThatLeavesDataOut(t *testing.T) {
	for filter, refused := range map[string]bool{"binlog_ignore_db = cache": true, "binlog_ignore_db = sys": false} {
		c := seenWith(t, "healthy/writing-site", "a", func(f *topology.Facts) { f.Unlogged = []string{filter} })
		assert.Equal(t, refused, len(WhyNotHandOver(c.Assess())) > 0, filter)
	}
}
