package topology

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// gentleRules have a plan that kills, replaces, closes and reconnects nothing that works.
var gentleRules = []RuleName{RuleMasterMoved, RuleMasterClosed, RuleMasterAttached, RuleServerStray, RuleServerRelaxed,
	RuleMasterUnprotected, RuleServerReturned, RulePublishBehind, RuleEventsAsleep, RuleGTIDsHarmless, RuleGTIDsReusable, RuleMaintenanceOver,
	RuleApplierStopped, RuleDelayAstray, RuleBatonDue, RuleSiteReturned}

func ofMaster(from, to int64) gtidset.Set {
	return gtidset.Span("0a000000-0000-4000-8000-00000000000a", from, to)
}

func receivesLarge(names string) change {
	return at(names, func(f *Facts) {
		f.Link.Bytes, f.Link.Inflow, f.Link.Silence = 50e6, 1e6, Duration(100*time.Millisecond)
	})
}

func hangsFor(d time.Duration) change {
	return together(func(c *Case) { c.Chain.Policy.WriteProbe = Duration(time.Second) },
		sighted("a", func(s *Sighting) { s.Hanging = Duration(d) }))
}

func flushed(bytes int64, idle time.Duration) change {
	return sighted("a", func(s *Sighting) { s.Flush = Flush{Bytes: bytes, Idle: Duration(idle)} })
}

func executed(names string, set gtidset.Set) change {
	return at(names, func(f *Facts) { f.Executed = set })
}

func ackersReconnected(c *Case) { c.Backoffs.AckersReconnected = []string{"a"} }

var (
	logUncounted    = at("a", func(f *Facts) { f.LogUncounted = true })
	readLocked      = at("a", func(f *Facts) { f.WritesHeldBy = "session 7" })
	connectionsFull = at("a", func(f *Facts) { f.ConnectionsFull = true })
	logHeld         = together(stalledFor(5*time.Second), at("a", func(f *Facts) { f.LogHeld = true }))
	closedMaster    = at("a", func(f *Facts) { f.ReadOnly, f.SuperReadOnly = true, true })
	dumpHasItAll    = at("d", func(f *Facts) { f.Link.Received = ofMaster(50, 101) })
	candidateOpen   = at("b", func(f *Facts) { f.ReadOnly, f.SuperReadOnly = false, false })
	dumpQuarantined = listed("d", func(s *Server) { s.Standing = Quarantined })
	allButSlaveGone = together(missed("abd", Refused, time.Second), emptiedAt("c"))
	dumpLacksPurged = together(at("ab", func(f *Facts) { f.Purged = ofMaster(1, 90) }),
		at("d", func(f *Facts) { f.Executed, f.Link.Received = ofMaster(1, 60), ofMaster(50, 60) }))
	dumpStopped = at("d", func(f *Facts) { f.Link.IO = Off })
	// The dump slave acknowledges while the candidate is cloned.
	cloningBesideAcker = together(emptiedAt("b"), listed("b", func(s *Server) { s.Standing, s.CloneMark = Quarantined, "none" }),
		at("b", func(f *Facts) { f.Clone = &Clone{State: CloneInProgress, Source: "10.0.0.1:3306", Emptied: true} }),
		missed("c", Refused, time.Minute), dumpAcks(true), func(c *Case) { c.Chain.Ackers = []string{"d"} })
)

// slowCases have, for a rule, a fault at which it acts, and what turns that fault into a healthy chain that looks like it.
var slowCases = []struct {
	rule          RuleName
	healthy       string
	fault, differ change
}{
	{RuleSemiSyncBypassed, "commits wait again, and a slow disk has let none end yet",
		at("a", func(f *Facts) { f.Source.Bypassed, f.Source.Lapsed = true, true }), at("a", func(f *Facts) { f.Source.Bypassed = false })},
	{RuleMasterHanging, "a large transaction is written to the binary log", hangsFor(time.Minute), flushed(120e6, time.Second)},
	{RuleMasterHanging, "a large transaction is synced", together(hangsFor(time.Minute), flushed(40e6, 11*time.Second)),
		flushed(2e9, 55*time.Second)},
	{RuleMasterHanging, "the write probes wait behind a large transaction on its way to the acker", hangsFor(time.Minute),
		together(allAck, stalledFor(time.Minute), receivesLarge("bcd"))},
	{RuleMasterHanging, "the bytes of a large transaction are not counted", hangsFor(time.Minute), logUncounted},
	{RuleMasterFrozen, "a large transaction fills the line", together(guarded, frozenFor(time.Second)), receivesLarge("bd")},
	{RuleMasterFrozen, "a pause of half a second", together(guarded, frozenFor(time.Second)), frozenFor(500 * time.Millisecond)},
	{RuleMasterSilent, "a large transaction fills the line, and pings are lost", frozenFor(time.Minute), receivesLarge("bd")},
	{RuleMasterSilent, "an idle master sends heartbeats rarely", frozenFor(5 * time.Second),
		at("bd", func(f *Facts) { f.Link.Heartbeat = Duration(30 * time.Second) })},
	{RuleMasterDead, "a firewall refuses only the watchers", masterKilled, at("bd", func(f *Facts) { f.Link.IO = On })},
	{RuleMasterDead, "waiting commits use up max_connections", masterKilled, sighted("a", func(s *Sighting) { s.Contact = Busy })},
	{RuleMasterStuck, "the ackers receive a large transaction", together(allAck, stalledFor(time.Hour), ackersReconnected),
		receivesLarge("bcd")},
	{RuleMasterStuck, "the ackers receive what they lack", together(allAck, stalledFor(time.Hour), ackersReconnected),
		executed("a", ofMaster(1, 500))},
	{RuleMasterLostData, "its status probe is older than the high-water mark",
		func(c *Case) {
			c.Chain.HighWater, c.MarkAge = ofMaster(1, 100), Duration(time.Minute)
			executed("a", ofMaster(1, 99))(c)
		},
		func(c *Case) { c.MarkAge = Duration(500 * time.Millisecond) }},
	{RuleMasterBehindAcker, "it is being closed, and a commit is not finished", together(closedMaster, executed("a", ofMaster(1, 99))),
		sighted("a", func(s *Sighting) { s.ByHand = Duration(time.Second) })},
	{RuleAckersStuck, "the ackers receive a large transaction", together(allAck, stalledFor(time.Minute)), receivesLarge("bcd")},
	{RuleAckersLost, "the acker receives a large transaction", stalledFor(1500 * time.Millisecond), receivesLarge("b")},
	{RuleAckersLost, "the acker pauses for half a second", missed("b", Silent, time.Second), missed("b", Silent, 500*time.Millisecond)},
	{RuleAckerSlow, "the large transaction is there in a moment", together(stalledFor(3*time.Second), receivesLarge("b")),
		stalledFor(1500 * time.Millisecond)},
	{RuleAckersAstray, "the candidate is back, and lacks commits that the stand-in has", dumpAcks(true),
		together(executed("ad", ofMaster(1, 500)), stalledFor(time.Second))},
	{RuleLoginsBlocked, "clients pile up behind a large transaction on its way to the acker",
		together(stalledFor(time.Minute), connectionsFull, dumpHasItAll), receivesLarge("b")},
	{RuleLoginsBlocked, "a GRANT waits behind a large transaction on its way to the acker",
		together(stalledFor(time.Minute), dumpHasItAll, at("a", func(f *Facts) { f.LoginsHeldBy = "session 7" })), receivesLarge("b")},
	{RuleLoginsBlocked, "FLUSH LOGS waits for a large transaction on its way to the acker", logHeld, receivesLarge("b")},
	{RuleLoginsBlocked, "FLUSH LOGS waits while the acker receives what it lacks", logHeld, executed("a", ofMaster(1, 500))},
	{RuleLoginsBlocked, "FLUSH LOGS waits until the next acker has connected", logHeld, missed("b", Refused, time.Second)},
	{RuleLoginsBlocked, "a large transaction holds the binary log", logHeld, flushed(120e6, 100*time.Millisecond)},
	{RuleCloneBlocked, "another acker receives a large transaction", together(cloningBesideAcker, stalledFor(time.Minute)),
		receivesLarge("d")},
	{RuleReceiverStuck, "it writes a large transaction to its relay log",
		at("b", func(f *Facts) { f.Link.Writing, f.Link.Silence = true, Duration(time.Minute) }), receivesLarge("b")},
	{RuleReplicaAstray, "its receiver takes long to connect", dumpStopped, at("d", func(f *Facts) { f.Link.IO = Connecting })},
	{RuleCandidateLost, "it restarts", together(missed("b", Refused, time.Minute), slaveDirect, dumpAcks(true),
		func(c *Case) { c.Chain.Ackers = []string{"d"} }), missed("b", Refused, 50*time.Second)},
	{RuleCandidateLost, "it writes a large transaction to its relay log", together(slaveDirect,
		at("b", func(f *Facts) { f.Link.Writing, f.Link.Silence = true, Duration(time.Minute) })),
		together(receivesLarge("b"), at("c", func(f *Facts) { f.Link.SourceAddr, f.ReplicaSemiSync = "10.0.0.2:3306", true }))},
	{RuleCandidateSameZone, "the slave in the other zone is far behind",
		together(listed("b", func(s *Server) { s.Zone = "z1" }), listed("c", func(s *Server) { s.Zone = "z2" })),
		executed("abd", ofMaster(1, 5000))},
	{RuleCandidateSlow, "the master is busy, and no replica is idle", slowedDown("c"), slowedDown()},
	{RuleServerLeftBehind, "it still receives a binary log that was purged", together(dumpLacksPurged, dumpStopped),
		at("d", func(f *Facts) { f.Link.IO = On })},
	{RuleServerLeftBehind, "it has yet to execute what was purged", together(dumpLacksPurged, dumpStopped),
		at("d", func(f *Facts) { f.Link.IO, f.Link.Received = Connecting, ofMaster(50, 100) })},
	{RuleServerErrant, "it has executed a commit that still waits at the master",
		together(executed("d", ofMaster(1, 100).Union(gtidset.Span(uuidOf(9), 1, 1))),
			listed("d", func(s *Server) { s.Real = gtidset.Span(uuidOf(9), 1, 1) })), executed("d", ofMaster(1, 101))},
	{RuleServerErrant, "a master that was cut off for an hour has write probes",
		executed("d", ofMaster(1, 100).Union(gtidset.Span(uuidOf(9), 1, 1e6))),
		executed("d", ofMaster(1, 100).Union(gtidset.Span(uuidOf(9), 1, 3600)))},
	{RuleServerRebuild, "a restore into it takes long", dumpQuarantined, func(c *Case) { c.Refilling = "d" }},
	{RuleServerRefill, "its donors restart", together(allButSlaveGone,
		func(c *Case) { c.Backups = Backups{Ready: true, NoDonorFor: Duration(time.Minute)} }),
		func(c *Case) { c.Backups.NoDonorFor = Duration(10 * time.Second) }},
	{RuleSecondMaster, "a person works on it for long", candidateOpen, listed("b", func(s *Server) { s.Standing = Maintenance })},
	{RuleFenceUnfinished, "it is too busy to let the watchers in", sighted("d", func(s *Sighting) { s.Contact = Offline }),
		sighted("d", func(s *Sighting) { s.Contact = Busy })},
}

// slowSiteCases names, for a rule about two sites, the case in testdata/healthy that looks like its fault.
var slowSiteCases = map[RuleName]string{
	RuleSiteOvertaken:   "standby-has-only-older-batons",
	RuleStandbyWritable: "standby-with-a-writable-server-in-maintenance",
	RuleBatonReceived:   "standby-is-fed-an-old-baton",
	RuleFeedUnsafe:      "feed-from-the-second-acker",
	RuleFeedAstray:      "feed-from-the-second-acker",
	RuleSurplusUnread:   "standby-has-a-commit-that-still-waits",
}

// TestSlowButHealthyChainIsLeftAlone: a rule that kills, replaces, closes or reconnects needs a row in slowCases.
func TestSlowButHealthyChainIsLeftAlone(t *testing.T) {
	covered := slices.Clone(gentleRules)
	for rule, name := range slowSiteCases {
		var c Case
		rulecase.Read(t, "healthy/"+name, &c)
		assert.Equal(t, RuleHealthy, Judge(c).Rule, name)
		covered = append(covered, rule)
	}
	for _, c := range slowCases {
		covered = append(covered, c.rule)
		t.Run(string(c.rule)+"/"+c.healthy, func(t *testing.T) {
			fits := func(changes ...change) bool {
				_, ok := Verdict{Rule: c.rule}.Row().when(changed(t, changes...))
				return ok
			}
			require.True(t, fits(c.fault), "the fault")
			assert.False(t, fits(c.fault, c.differ))
			if p := changed(t, c.fault, c.differ); !p.CloneBegun(p.Judge().Server) {
				assert.NotContains(t, []Action{Failover, Fence, Quarantine, Rebuild, Restore, Raise}, p.Judge().Action, p.Judge().Why)
			}
		})
	}
	for _, rule := range Rules {
		if rule.Action != None && rule.Action != Wait && rule.Action != Alert {
			assert.Contains(t, covered, rule.Name, "which slow but healthy chain looks the same?")
		}
	}
}

func TestTenSecondsWithoutACommitPageWhateverTheCause(t *testing.T) {
	uncommitted := sighted("a", func(s *Sighting) { s.Uncommitted = Duration(10 * time.Second) })
	for name, c := range map[string]struct {
		change change
		pages  bool
	}{
		"a large transaction":            {together(hangsFor(10*time.Second), flushed(20e6, time.Second)), true},
		"a large transaction, for 9 s":   {together(hangsFor(9*time.Second), flushed(20e6, time.Second)), false},
		"a stuck disk, no write probes":  {together(uncommitted, unprobed, at("a", func(f *Facts) { f.HangingCommits = 1 })), true},
		"first the disk, then the acker": {together(uncommitted, stalledFor(0), receivesLarge("b")), true},
		"bytes that are not counted":     {together(hangsFor(10*time.Second), logUncounted), true},
		"a global read lock":             {together(hangsFor(0), uncommitted, readLocked), true},
		"a short global read lock":       {together(hangsFor(0), readLocked), false},
		"a read lock, no write probes":   {together(uncommitted, readLocked, unprobed), false},
		"commits go on again":            {uncommitted, false},
	} {
		alerts := changed(t, c.change).Alerts()
		assert.Equal(t, c.pages, slices.ContainsFunc(alerts, func(v Verdict) bool { return v.Rule == RuleWritesStalled }), name)
	}
}
