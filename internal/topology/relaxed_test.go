package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// lagging is a chain whose candidate works through a backlog of a minute.
var lagging = together(unsynced, drains("b", time.Minute), at("b", func(f *Facts) { f.Link.Received = gtidset.Span(uuidOf(0), 1, 1e6) }))

// skipping is that candidate once failoverd has relaxed it.
var skipping = together(lagging, listed("b", func(s *Server) { s.Relaxed = "first" }),
	set("b", "sync_relay_log", "10000", "sync_binlog", "0", "innodb_flush_log_at_trx_commit", "2"))

// hasten shows h the same chain at each tick of that long, and returns its last answer.
func hasten(t *testing.T, h *Haste, now *time.Time, lasts time.Duration, changes ...change) (relaxed string) {
	for range lasts / (250 * time.Millisecond) {
		*now = now.Add(250 * time.Millisecond)
		relaxed = h.Observe(changed(t, together(changes...), func(c *Case) { c.Now = *now }))
	}
	return relaxed
}

func TestCandidateSkipsSyncsOnlyWhileThatHelpsAndItsMasterSyncs(t *testing.T) {
	for name, c := range map[string]struct {
		change change
		want   string
	}{
		"it lags":                      {together(), "b"},
		"it is nearly level":           {drains("b", 100*time.Millisecond), ""},
		"it has few transactions left": {at("b", func(f *Facts) { f.Link.Received = f.Executed }), ""},
		"it is at one long statement":  {at("b", func(f *Facts) { f.Link.Standstill = true }), ""},
		"its applier is stopped":       {at("b", func(f *Facts) { f.Link.SQL = Off }), ""},
		"it is delayed on purpose":     {at("b", func(f *Facts) { f.Link.Delay = Duration(time.Hour) }), ""},
		"it syncs its relay log":       {set("b", "sync_relay_log", "1", "sync_binlog", "1", "innodb_flush_log_at_trx_commit", "1"), ""},
		"a person has set its syncs":   {set("b", "sync_relay_log", "10000", "sync_binlog", "0", "innodb_flush_log_at_trx_commit", "2"), ""},
		"it is writable":               {at("b", func(f *Facts) { f.SuperReadOnly = false }), ""},
		"it is being stopped":          {func(c *Case) { c.Stopping = map[string]string{"b": "first"} }, ""},
		"it is doubted":                {listed("b", func(s *Server) { s.Doubt = &Suspicion{Why: "it crashed"} }), ""},
		"it is in maintenance":         {listed("b", func(s *Server) { s.Standing = Maintenance }), ""},
		"the master does not sync":     {set("a", "sync_binlog", "0", "innodb_flush_log_at_trx_commit", "1"), ""},
		"the master is dead":           {masterKilled, ""},
		"the master is read-only":      {at("a", func(f *Facts) { f.ReadOnly = true }), ""},
		"the mode is observe":          {func(c *Case) { c.Chain.Mode = Observe }, ""},
		"a second site reads from it":  {func(c *Case) { c.Chain.Site = &Site{Name: "us", Role: SiteWriting} }, ""},
		"the product is paused":        {func(c *Case) { c.Chain.Pause = &Pause{} }, ""},
	} {
		now := time.Now()
		assert.Equal(t, c.want, hasten(t, new(Haste), &now, 3*time.Second, lagging, c.change), name)
	}
}

func TestOneProbeWithLagRelaxesNobody(t *testing.T) {
	h, now := new(Haste), time.Now()
	for range 5 {
		assert.Empty(t, hasten(t, h, &now, time.Second, lagging))
		assert.Empty(t, hasten(t, h, &now, time.Second, unsynced))
	}
}

func TestCandidateSyncsAgainWhenItHasCaughtUpOrItsMasterIsGone(t *testing.T) {
	for name, end := range map[string]change{"caught up": drains("b", 0), "master gone": masterKilled} {
		h, now := new(Haste), time.Now()
		assert.Equal(t, "b", hasten(t, h, &now, time.Minute, skipping), name)
		assert.Equal(t, "b", hasten(t, h, &now, relaxFor-time.Second, skipping, end), name)
		assert.Empty(t, hasten(t, h, &now, time.Second, skipping, end), name)
	}
	h, now := new(Haste), time.Now()
	hasten(t, h, &now, time.Minute, skipping)
	assert.Empty(t, hasten(t, h, &now, 250*time.Millisecond, skipping, restarted("b")), "a restart ends it at once")
}

func TestRelaxedCandidateIsNoFaultUnlessTheJournalLacksIt(t *testing.T) {
	short := drains("b", time.Second)
	p := changed(t, skipping, short)
	protected, why := p.Protection()
	assert.True(t, protected, why)
	assert.Empty(t, p.Unmet("b"))

	for name, but := range map[string]change{
		"a person did it": listed("b", func(s *Server) { s.Relaxed = "" }),
		"it is writable":  at("b", func(f *Facts) { f.SuperReadOnly = false }),
	} {
		assert.True(t, changed(t, skipping, short, but).Fails("b", "sync-binlog"), name)
	}
}

func TestRelaxedCandidateAndItsSlaveAreComparedTogetherAfterItsRestart(t *testing.T) {
	findings, _ := changed(t, skipping, restarted("b")).Findings()
	noted := func(c *Case) {
		c.Chain.UpdateServers(func(s *Server) { s.Doubt, s.Relaxed = findings.Servers[s.Name].Doubt, "" })
	}
	var names []string
	for _, s := range changed(t, unsynced, noted).Uncompared() {
		names = append(names, s.Name)
	}
	assert.Equal(t, []string{"b", "c"}, names)
}

func TestEstimateCountsTheGainOfSkippedSyncsOnce(t *testing.T) {
	took, _ := changed(t, skipping, drains("b", 3*time.Second)).FailoverTime()
	assert.Equal(t, 3200*time.Millisecond, took.Std())
}

func TestOnlyATransactionThatWasNotUnderWayProvesASync(t *testing.T) {
	upTo := func(n int64) gtidset.Set { return gtidset.Span(uuidOf(0), 1, n) }
	short, long := Facts{Executed: upTo(100), Link: &Link{Received: upTo(110)}}, Facts{Executed: upTo(100), Link: &Link{Received: upTo(1e6)}}
	assert.False(t, Facts{Executed: upTo(110)}.CommittedSince(short))
	assert.True(t, Facts{Executed: upTo(111)}.CommittedSince(short))
	assert.False(t, Facts{Executed: upTo(100 + maxWorkers)}.CommittedSince(long))
	assert.True(t, Facts{Executed: upTo(101 + maxWorkers)}.CommittedSince(long))
}
