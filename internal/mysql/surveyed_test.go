package mysql

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// watcherProbe is a probe as a watcher has it.
func watcherProbe(t *testing.T, s *testenv.Server, c Credentials) *Probe {
	p, err := NewProbe(Config{Addr: s.Addr(), Account: c.Probe, Control: c.Control, Replication: c.Replication, StatusTimeout: time.Minute})
	require.NoError(t, err)
	t.Cleanup(func() { p.Close() })
	return p
}

// resurvey returns the facts after a survey that began just now.
func resurvey(t *testing.T, p *Probe) (facts *topology.Facts) {
	t.Helper()
	s := &p.query.survey
	s.running.Wait()
	s.due = time.Time{}
	require.Eventually(t, func() bool {
		_, first := p.Status(t.Context())
		s.running.Wait()
		var err error
		facts, err = p.Status(t.Context())
		return first == nil && err == nil && !facts.Unsurveyed && facts.Uptime.Std() > time.Second
	}, time.Minute, 10*time.Millisecond)
	return facts
}

func TestNextProbeShowsNewFiltersChannelsAndReplicas(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b, c := w.A.(*realNode), w.B.(*realNode), w.C.(*realNode)
	probe := watcherProbe(t, c.mysqld, credentials)
	before := resurvey(t, probe)
	require.Empty(t, before.Partial)
	assert.Contains(t, before.Databases, "shop")

	t.Cleanup(func() {
		mysqltest.AsRoot(t, c.mysqld, "STOP REPLICA", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()")
	})
	mysqltest.AsRoot(t, c.mysqld, "STOP REPLICA", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (logs) FOR CHANNEL ''",
		fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = 'repl', SOURCE_PASSWORD = '%s', "+
			"SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1 FOR CHANNEL 'feed'", a.mysqld.Host, a.mysqld.Port,
			testenv.Accounts.Replication.Password))
	after, err := probe.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, []string{"replicate_ignore_db = logs"}, after.Partial)
	assert.Equal(t, []string{"feed"}, after.Channels)
	mysqltest.AsRoot(t, c.mysqld, "START REPLICA FOR CHANNEL 'feed'")
	<-a.Write("v")
	mysqltest.AwaitFacts(t, c.server, "the channel imports", func(f topology.Facts) bool { return f.Imported.Count() == 1 })

	acker, _, err := b.server.Position(ctx)
	require.NoError(t, err)
	require.NoError(t, a.server.ReadBinlog(ctx, gtidset.Set{}, func([]byte) (bool, error) {
		facts := mysqltest.AwaitFacts(t, a.server, "its own reader is left out", func(f topology.Facts) bool { return len(f.Replicas) == 2 })
		semiSync := map[string]bool{}
		for _, r := range facts.Replicas {
			semiSync[r.UUID] = r.SemiSync
			assert.NotEmpty(t, r.Host)
			assert.NotZero(t, r.Session)
		}
		assert.Equal(t, map[string]bool{acker: true, before.UUID: false}, semiSync)
		return false, nil
	}))
}

func TestReplicaListIncludesEverySemiSyncClient(t *testing.T) {
	replicas, err := parseReplicas([]byte(`[null, {"id": 9, "host": "cdc", "set": null}, {"id": 8, "set": {"failoverd_reader": "1"}},
		{"id": 6, "host": "drill", "set": {"replica_uuid": "` + DrillUUIDPrefix + `0123456789ab"}},
		{"id": 7, "host": "old", "set": {"failoverd_reader": "1", "slave_uuid": "u", "rpl_semi_sync_slave": "1"}}]`))
	require.NoError(t, err)
	assert.Equal(t, []topology.Replica{{UUID: "u", Host: "old", Session: 7, SemiSync: true}, {Host: "cdc", Session: 9}}, replicas)
}

func TestLoginCheckRecordsOnlyAccessDenials(t *testing.T) {
	a := mysqltest.Chain(t).Server("a")
	with := Credentials{Probe: credentials.Probe, Control: Account{User: "c", Password: "pw-c"},
		Replication: Replication{Account: Account{User: "r", Password: "pw-r"}}}
	mysqltest.AsRoot(t, a, append([]string{"SET GLOBAL read_only = OFF"}, conn.Grants(with.Accounts())...)...)
	t.Cleanup(func() { mysqltest.AsRoot(t, a, "DROP USER c, r") })
	probe := watcherProbe(t, a, with)
	for _, c := range []struct{ change, undo, control, replication string }{
		{"ALTER USER c IDENTIFIED BY 'x'", "ALTER USER c IDENTIFIED BY 'pw-c'", "1045", "^$"},
		{"REVOKE RELOAD ON *.* FROM c", "GRANT RELOAD ON *.* TO c", "lacks RELOAD", "^$"},
		{"ALTER USER r REQUIRE SSL", "ALTER USER r REQUIRE NONE", "^$", "^$"},
		{"ALTER USER r REQUIRE X509", "ALTER USER r REQUIRE NONE", "^$", "^$"},
		{"REVOKE SELECT, SUPER, XA_RECOVER_ADMIN ON *.* FROM c", "DO 0", "^$", "^$"}, // from here on as an earlier release made it
		{"ALTER USER r IDENTIFIED BY 'x'", "ALTER USER r IDENTIFIED BY 'pw-r'", "^$", "1045"},
		{"RENAME USER r TO r@'192.0.2.%'", "RENAME USER r@'192.0.2.%' TO r", "^$", "^$"},
		{offlineSQL, onlineSQL, "^$", "^$"},
		{"RENAME USER r TO gone", "RENAME USER gone TO r", "^$", "1045|1524"}, // 8.4 gives an unknown user a plugin at random
		{"ALTER USER r ACCOUNT LOCK", "ALTER USER r ACCOUNT UNLOCK", "^$", "3118"},
		{"REVOKE REPLICATION SLAVE ON *.* FROM r", "GRANT REPLICATION SLAVE ON *.* TO r", "^$", "lacks REPLICATION SLAVE"},
		{"REVOKE SELECT ON performance_schema.* FROM c", "DO 0", "1142", "^$"},
	} {
		mysqltest.AsRoot(t, a, c.change)
		var found surveyResult
		found.refresh(t.Context(), probe.cfg, func() {})
		assert.Regexp(t, c.control, found.denied.Control, c.change)
		assert.Regexp(t, c.replication, found.denied.Replication, c.change)
		assert.True(t, found.complete, c.change)
		mysqltest.AsRoot(t, a, c.undo)
	}
	assert.NotEmpty(t, resurvey(t, probe).Denied.Control)
	mysqltest.AsRoot(t, a, "GRANT SELECT ON performance_schema.* TO c")
	assert.Zero(t, resurvey(t, probe).Denied)
}

func TestNewLeaderDoesNotKillSessionsOfBackgroundChecks(t *testing.T) {
	a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	for why, spared := range map[conn.Purpose]bool{conn.ForReading: true, conn.ForAnything: false} {
		g := conn.Open(ctx, conn.Login{Addr: a.Addr(), Account: credentials.Control}, why)
		defer g.Close()
		require.NoError(t, control(t, a).KillOlderSessions(ctx))
		_, err := g.Grants(ctx)
		assert.Equal(t, spared, err == nil, "%v", err)
	}
}

func TestProbeRereadsStartupSettingsAndBinlogFiltersAfterRestart(t *testing.T) {
	ctx := t.Context()
	c := mysqltest.NewChain(t,
		testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	a := c.Server("a")
	mysqltest.AsRoot(t, a, append([]string{"SET GLOBAL read_only = OFF", "RESET PERSIST"}, mysqltest.GrantsAt(a)...)...)
	probe := watcherProbe(t, a, credentials)
	facts := resurvey(t, probe)
	assert.False(t, facts.BootsOpen || facts.BootsArmed, "my.cnf is right")
	assert.Empty(t, facts.Databases, "shop has no table")
	mysqltest.AsRoot(t, a, "SET PERSIST_ONLY super_read_only = OFF", "SET PERSIST_ONLY rpl_semi_sync_replica_enabled = ON")
	facts = resurvey(t, probe)
	assert.True(t, facts.BootsOpen && facts.BootsArmed)

	a.Kill()
	require.NoError(t, a.Configure("binlog_ignore_db=logs"))
	probe.query.survey.running.Wait()
	probe.query.survey.due = time.Now().Add(time.Hour)
	require.NoError(t, a.Start(ctx))
	require.Eventually(t, func() bool {
		var err error
		facts, err = probe.Status(ctx)
		return err == nil && !facts.Unsurveyed
	}, time.Minute, 10*time.Millisecond)
	assert.Equal(t, []string{"binlog_ignore_db = logs"}, facts.Unlogged, "in the first look that claims to know")
}

func TestBackgroundChecksOfManyServersAreStaggered(t *testing.T) {
	var s surveySchedule
	now := time.Now()
	assert.Equal(t, now, s.reserve(now))
	for range 3999 {
		s.reserve(now)
	}
	assert.Equal(t, 240*time.Second, s.reserve(now).Sub(now))
}
