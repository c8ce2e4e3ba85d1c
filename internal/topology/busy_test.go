package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// unsynced is the chain as it is recommended: the journal knows each process, and no relay log is synced.
var unsynced = together(set("abcd", "sync_relay_log", "10000", "sync_binlog", "1", "innodb_flush_log_at_trx_commit", "1"),
	at("abcd", func(f *Facts) { f.Process = "first" }), func(c *Case) {
		for i := range c.Chain.Servers {
			c.Chain.Servers[i].Process, c.Chain.Servers[i].Unsynced = "first", true
		}
	})

func restarted(names string) change { return at(names, func(f *Facts) { f.Process = "second" }) }

func drains(name string, d time.Duration) change {
	return at(name, func(f *Facts) { f.Link.Drain = Duration(d) })
}

func TestSemiSyncReplicasRelayLogIsTrustedUntilItRestarts(t *testing.T) {
	synced := set("b", "sync_relay_log", "1")
	alwaysSynced := together(synced, listed("b", func(s *Server) { s.Unsynced = false }))
	for name, c := range map[string]struct {
		change  change
		vouches bool
	}{
		"it runs":                               {together(), true},
		"it restarted":                          {restarted("b"), false},
		"another server restarted":              {restarted("cd"), true},
		"it restarted and always synced":        {together(alwaysSynced, restarted("b")), true},
		"it syncs only since it restarted":      {together(synced, restarted("b")), false},
		"the journal has not seen it level yet": {listed("b", func(s *Server) { s.Process, s.Unsynced = "", false }), false},
	} {
		protected, why := changed(t, unsynced, c.change).Protection()
		assert.Equal(t, c.vouches, protected, "%s: %s", name, why)
		want := map[bool]RuleName{true: RuleMasterDead, false: RuleMasterDeadNoTarget}[c.vouches]
		assert.Equal(t, want, changed(t, unsynced, c.change, masterKilled).Judge().Rule, name)
	}
}

func TestRestartedSemiSyncReplicaCountsAsLost(t *testing.T) {
	twoOfThree := together(unsynced, allAck, func(c *Case) { c.Chain.Acks, c.Chain.Policy.Acks = 2, 2 }, masterKilled,
		at("c", func(f *Facts) { f.Link.IO = Connecting }))
	assert.Equal(t, RuleMasterDead, changed(t, twoOfThree, restarted("d")).Judge().Rule)
	v := changed(t, twoOfThree, restarted("cd")).Judge()
	assert.Equal(t, RuleMasterDeadNoTarget, v.Rule)
	assert.Contains(t, v.Why, "restarted and may have lost the end of its relay log")
}

func TestRestartedSemiSyncReplicaIsTrustedOnlyOnceItHasCaughtUp(t *testing.T) {
	for name, c := range map[string]struct {
		server string
		change change
		want   string
	}{
		"an acker":                   {"b", together(), "first"},
		"an acker that is level":     {"b", func(c *Case) { c.CaughtUp = map[string]string{"b": "second"} }, "second"},
		"an earlier run was level":   {"b", func(c *Case) { c.CaughtUp = map[string]string{"b": "between"} }, "first"},
		"no acker":                   {"c", together(), "second"},
		"perhaps the next acker now": {"c", func(c *Case) { c.Promoting = true }, "first"},
	} {
		p := changed(t, unsynced, restarted(c.server), c.change)
		server, _ := p.Chain.Server(c.server)
		facts, _ := p.Facts(c.server)
		process, _ := p.vouchingProcess(server, *facts)
		assert.Equal(t, c.want, process, name)
	}
}

func TestSyncRelayLogCountsOnlyOnceTheOldRelayLogIsExecuted(t *testing.T) {
	isUnsynced := func(changes ...change) bool {
		p := changed(t, unsynced, set("b", "sync_relay_log", "1"), together(changes...))
		server, _ := p.Chain.Server("b")
		facts, _ := p.Facts("b")
		_, is := p.vouchingProcess(server, *facts)
		return is
	}
	assert.False(t, isUnsynced())
	assert.True(t, isUnsynced(at("b", func(f *Facts) { f.Link.Received = gtidset.Span(uuidOf(0), 1, 1e6) })))
	assert.True(t, isUnsynced(restarted("b")))
}

func TestReportedDurabilityIsOnDiskOnlyWithSyncRelayLog(t *testing.T) {
	demanded := func(c *Case) { c.Chain.Policy.SyncRelayLog = true }
	assert.Equal(t, InMemory, changed(t, unsynced).Promise())
	assert.Equal(t, OnDisk, changed(t, unsynced, set("b", "sync_relay_log", "1")).Promise())
	assert.Equal(t, RuleHealthy, changed(t, unsynced).Judge().Rule)
	protected, _ := changed(t, unsynced, demanded).Protection()
	assert.False(t, protected)
}

func TestFailoverTimeIsEstimatedFromApplierBacklog(t *testing.T) {
	took, server := changed(t, drains("b", 4*time.Second), drains("d", time.Hour)).FailoverTime()
	assert.Equal(t, "b", server)
	assert.Equal(t, 4200*time.Millisecond, took.Std())
	took, _ = changed(t, unsynced, drains("b", 3*time.Second)).FailoverTime()
	assert.Equal(t, 2200*time.Millisecond, took.Std(), "a relaxed drain is faster")
	_, server = changed(t, missed("bcd", Refused, time.Minute)).FailoverTime()
	assert.Empty(t, server, "no time is told of a failover that cannot be")

	limited := func(c *Case) { c.Chain.Policy.MaxApplyLag = Duration(time.Second) }
	assert.Equal(t, RuleHealthy, changed(t, drains("b", 15*time.Second)).Judge().Rule)
	assert.Equal(t, RuleFailoverSlow, changed(t, drains("b", 15*time.Second), limited).Judge().Rule)
}

func TestCommitSyncsAreSkippedOnlyToApplyALongUnsyncedRelayLog(t *testing.T) {
	long := together(unsynced, drains("b", time.Minute))
	assert.True(t, changed(t, long).MayRelax("b"))
	for name, but := range map[string]change{
		"it is short":               drains("b", 100*time.Millisecond),
		"the relay log is synced":   set("b", "sync_relay_log", "1", "sync_binlog", "1", "innodb_flush_log_at_trx_commit", "1"),
		"the policy demands that":   func(c *Case) { c.Chain.Policy.SyncRelayLog = true },
		"a person has relaxed some": set("b", "sync_relay_log", "10000", "sync_binlog", "100", "innodb_flush_log_at_trx_commit", "1"),
	} {
		assert.False(t, changed(t, long, but).MayRelax("b"), name)
	}
}

func TestRestartWithCommitSyncsOffMakesTheServersDataSuspect(t *testing.T) {
	left := together(unsynced, listed("c", func(s *Server) { s.Relaxed = "first" }))
	assert.Nil(t, changed(t, left).Barred("c", AsMaster))
	assert.NotNil(t, changed(t, left, restarted("c")).Barred("c", AsMaster))
}

func TestSemiSyncAdviceSuggestsAPolicyThatFitsServersAndZones(t *testing.T) {
	zones := func(names ...string) change {
		return func(c *Case) {
			c.Chain.Servers = c.Chain.Servers[:len(names)]
			for i, name := range names {
				c.Chain.Servers[i].Zone = name
			}
		}
	}
	for name, c := range map[string]struct {
		change      change
		now, better string
	}{
		"four zones":               {zones("1", "2", "3", "4"), "about a second", `"ackers: [candidate, slave, dump]" and "acks: 2"`},
		"one beside the master":    {zones("1", "2", "3", "1"), "about a second", `"acks: 2"`},
		"two beside the master":    {zones("1", "2", "1", "1"), "would be in the master's zone", ""},
		"three servers":            {zones("1", "2", "3"), "about a second", `"ackers: [candidate, slave]" and "acks: 1"`},
		"two servers":              {zones("1", "2"), "the only replica", ""},
		"no zones":                 {zones("", "", "", ""), "about a second", "Give each server its zone first"},
		"the advice has been used": {together(allAck, func(c *Case) { c.Chain.Policy.Acks = 2 }), "go on at once", ""},
	} {
		now, better := changed(t, c.change).Chain.AckerAdvice()
		assert.Contains(t, now, c.now, name)
		assert.Contains(t, better, c.better, name)
		assert.Equal(t, c.better == "", better == "", name)
	}
}

func TestManualPromotionIsNotAcceptedAfterASemiSyncReplicaRestarted(t *testing.T) {
	moved := caseOf(t, "master-moved/candidate-and-all-follow-it")
	acker := moved.Chain.Ackers[0]
	together(unsynced, restarted(acker))(&moved)
	v := Judge(moved)
	assert.Equal(t, RuleMasterDisputed, v.Rule)
	assert.Contains(t, v.Why, acker+" restarted")
}

func TestAckerThatRestartsWithoutItsSyncedRelayLogVouchesOnlyOnceItHasCaughtUp(t *testing.T) {
	synced := together(unsynced, set("b", "sync_relay_log", "1"), listed("b", func(s *Server) { s.Unsynced = false }), restarted("b"))
	stopped := at("b", func(f *Facts) { f.Link.IO, f.Link.SQL = Off, Off })
	gone := together(stopped, at("b", func(f *Facts) { f.Link.Received = gtidset.Set{} }))
	assert.Equal(t, RuleMasterDead, changed(t, synced, masterKilled, stopped).Judge().Rule, "skip_replica_start loses nothing")
	assert.Equal(t, RuleMasterDeadNoTarget, changed(t, synced, masterKilled, gone).Judge().Rule)

	findings, _ := changed(t, synced, gone).Findings()
	noted := listed("b", func(s *Server) { s.Process, s.Unsynced = findings.Servers["b"].Process, findings.Servers["b"].Unsynced })
	assert.Equal(t, []string{"b"}, changed(t, synced, noted).Restarted(), "its new relay log looks whole")
}
