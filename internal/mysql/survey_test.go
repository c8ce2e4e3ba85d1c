package mysql

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func TestFactsTellWhatAServerLeavesOut(t *testing.T) {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	ctx := t.Context()
	c, err := testenv.NewChain(ctx, testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}},
		Config: []string{"binlog_ignore_db=logs", "replicate_ignore_db=logs", "replica_skip_errors=1062", "binlog_error_action=IGNORE_ERROR"}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	a := c.Server("a")
	for _, statement := range append([]string{"SET GLOBAL read_only = OFF",
		"CREATE TABLE shop.old (v INT) ENGINE = MyISAM", "INSERT INTO shop.old VALUES (1)", "CREATE TABLE shop.empty (v INT) ENGINE = MyISAM",
		"CREATE TABLE shop.lines (v INT NOT NULL) ENGINE = CSV", "INSERT INTO shop.lines VALUES (1)",
		"CREATE TABLE shop.gone (v INT) ENGINE = MEMORY", "INSERT INTO shop.gone VALUES (1)",
		"SET GLOBAL replica_exec_mode = IDEMPOTENT",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1, SOURCE_DELAY = 3600, SOURCE_AUTO_POSITION = 1 FOR CHANNEL ''",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1 FOR CHANNEL 'reports'",
	}, grantsAt(a)...) {
		require.NoError(t, a.Exec(ctx, statement))
	}
	partial := []string{"binlog_error_action = IGNORE_ERROR", "binlog_ignore_db = logs", "replica_exec_mode = IDEMPOTENT",
		"replica_skip_errors = 1062", "replicate_ignore_db = logs"}
	probe := newProbe(t, a.Addr(), credentials.Probe)
	resurvey(t, probe)
	for range 2 {
		facts, err := probe.Look(ctx)
		require.NoError(t, err)
		assert.Equal(t, partial, facts.Partial)
		assert.Equal(t, []string{"reports"}, facts.Channels)
		assert.Equal(t, "1h0m0s", facts.Link.Delay.String())
		assert.Empty(t, facts.ForeignTables, "the probe account sees no tables")
	}
	require.Eventually(t, func() bool { // whole seconds, so a young server has none yet
		facts, err := probe.Look(ctx)
		return err == nil && facts.Uptime > 0
	}, 10*time.Second, 100*time.Millisecond)
	facts := awaitFacts(t, control(t, a), "tables", func(f topology.Facts) bool { return len(f.ForeignTables) > 0 })
	assert.ElementsMatch(t, facts.ForeignTables, resurvey(t, watcherProbe(t, a, credentials)).ForeignTables)
	assert.ElementsMatch(t, []string{"shop.old (MyISAM)", "shop.lines (CSV)"}, facts.ForeignTables)
	assert.Equal(t, partial, facts.Partial)

	findings := Examine(ctx, topology.Server{Name: "a", Host: a.Host, Port: a.Port}, credentials).Findings
	for name, found := range map[string]string{"filters": "replicate_ignore_db = logs", "binlog-filters": "binlog_ignore_db = logs",
		"replica-exec-mode":   "replica_exec_mode = IDEMPOTENT",
		"replica-skip-errors": "replica_skip_errors = 1062", "binlog-error-action": "binlog_error_action = IGNORE_ERROR", "source-delay": "SOURCE_DELAY = 1h0m0s"} {
		f := finding(t, findings, "a", name)
		assert.NotEqual(t, OK, f.Level, name)
		assert.Equal(t, found, f.Found)
	}
	assert.Contains(t, finding(t, findings, "a", "engines").Found, "shop.old (MyISAM)")

	// An account of an earlier release may read less, and is shown the rest.
	require.NoError(t, a.Exec(ctx, "REVOKE REPLICATION CLIENT ON *.* FROM "+grantee(credentials.Probe)))
	require.NoError(t, a.Exec(ctx, "REVOKE REPLICATION CLIENT ON *.* FROM "+grantee(credentials.Control)))
	seen := resurvey(t, newProbe(t, a.Addr(), credentials.Probe))
	assert.NotContains(t, seen.Partial, "binlog_ignore_db = logs")
	assert.Contains(t, seen.Partial, "replicate_ignore_db = logs")
}

func BenchmarkLook(b *testing.B) {
	ctx := b.Context()
	c, err := testenv.NewChain(ctx, testenv.Options{Relaxed: true, Servers: []testenv.ServerSpec{
		{Name: "a", Seat: testenv.Master}, {Name: "b", Seat: testenv.Candidate, Source: "a"}}})
	require.NoError(b, err)
	defer c.Close()
	p, err := NewProbe(Config{Addr: c.Server("b").Addr(), Account: Account(testenv.Accounts.Probe)})
	require.NoError(b, err)
	defer p.Close()
	for b.Loop() {
		_, err := p.Look(ctx)
		require.NoError(b, err)
	}
}
