package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// bad are the findings that are not OK, as "server requirement level".
func bad(findings []Finding) []string {
	out := []string{}
	for _, f := range findings {
		if f.Level != OK {
			out = append(out, fmt.Sprintf("%s %s %s", f.Server, f.Requirement, f.Level))
		}
	}
	return out
}

func finding(t *testing.T, findings []Finding, server, requirement string) Finding {
	t.Helper()
	for _, f := range findings {
		if f.Server == server && f.Requirement == requirement {
			return f
		}
	}
	require.Fail(t, "no such finding", "%s %s in %+v", server, requirement, findings)
	return Finding{}
}

func TestExamineReportsMisconfiguredServer(t *testing.T) {
	replicating(t)
	c, ctx := mysqltest.Servers.Started(), t.Context()
	persist := []string{"SET PERSIST_ONLY super_read_only = ON", "SET PERSIST_ONLY rpl_semi_sync_replica_enabled = OFF",
		"SET GLOBAL max_connect_errors = 1000000"}
	t.Cleanup(func() {
		for _, s := range c.Servers {
			for _, statement := range append([]string{"RESET PERSIST"}, persist...) {
				assert.NoError(t, s.Exec(context.Background(), statement))
			}
		}
	})
	for _, s := range c.Servers {
		require.NoError(t, s.ExecAll(ctx, "RESET PERSIST", "SET GLOBAL max_connect_errors = 100"))
	}
	a := mysqltest.ServerOf(c.Server("a"))
	assert.Equal(t, []string{"a boots-closed warn", "a boots-unarmed warn", "a max-connect-errors warn"},
		bad(Examine(ctx, a, credentials).Findings),
		"what was set at run time hides the file")
	for _, s := range c.Servers {
		require.NoError(t, s.ExecAll(ctx, persist...))
	}
	chain := topology.Chain{Servers: []topology.Server{
		{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}, {Name: "c", Seat: topology.Slave},
	}}
	for i, s := range c.Servers {
		chain.Servers[i].Host, chain.Servers[i].Port, chain.Servers[i].Standing = s.Host, s.Port, topology.In
	}
	require.Empty(t, bad(ExamineChain(ctx, chain, credentials)))

	exec := func(server string, statements ...string) {
		t.Helper()
		require.NoError(t, c.Server(server).ExecAll(ctx, statements...))
	}
	t.Run("settings", func(t *testing.T) {
		exec("a", "SET GLOBAL sync_binlog = 0", "SET GLOBAL replica_net_timeout = 60",
			"SET PERSIST_ONLY super_read_only = OFF", "SET PERSIST_ONLY rpl_semi_sync_replica_enabled = ON")
		x := Examine(ctx, a, credentials)
		assert.Equal(t, []string{"a sync-binlog fail", "a boots-closed fail", "a boots-unarmed fail", "a replica-net-timeout warn"},
			bad(x.Findings))
		for _, f := range x.Findings {
			if f.Level != OK {
				assert.NotEmpty(t, f.Why, f.Requirement)
				exec("a", f.Mend)
			}
		}
		assert.Empty(t, bad(Examine(ctx, a, credentials).Findings), "the mends mend")
	})
	t.Run("accounts for host names", func(t *testing.T) {
		exec("a", "CREATE USER app@'web1.example.net', app@'10.0.0.%', app@'fd00::1'")
		f := finding(t, Examine(ctx, a, credentials).Findings, "a", "named-hosts")
		assert.Equal(t, "locked out, for they were made for host names (1): app@web1.example.net", f.Found)
		exec("a", "REVOKE SELECT ON *.* FROM fd_control@'%'", "REVOKE "+conn.AccountsPrivilege+" FROM fd_control@'%'")
		f = finding(t, Examine(ctx, a, credentials).Findings, "a", "named-hosts")
		assert.Equal(t, unknownAccounts, f.Found)
		exec("a", strings.Replace(f.Mend, "the control account", "fd_control@'%'", 1),
			"DROP USER app@'web1.example.net', app@'10.0.0.%', app@'fd00::1'")
		assert.Empty(t, bad(Examine(ctx, a, credentials).Findings))
	})
	t.Run("logins", func(t *testing.T) {
		exec("a", "CREATE USER till@'%'")
		awaitReplicas(t)
		unlogged := func(statement string) {
			mysqltest.AsRoot(t, c.Server("b"), "SET sql_log_bin = 0", "SET GLOBAL super_read_only = OFF", statement,
				"SET GLOBAL super_read_only = ON", "SET sql_log_bin = 1")
		}
		unlogged("ALTER USER till@'%' ACCOUNT LOCK")
		findings := ExamineChain(ctx, chain, credentials)
		assert.Equal(t, []string{"b logins fail"}, bad(findings))
		assert.Contains(t, finding(t, findings, "b", "logins").Found, "till@%")

		exec("a", "REVOKE SELECT (plugin) ON mysql.user FROM fd_control@'%'")
		awaitReplicas(t)
		findings = ExamineChain(ctx, chain, credentials)
		assert.Equal(t, []string{"a logins warn", "b logins warn", "c logins warn"}, bad(findings), "what is unknown bars nothing")
		exec("a", strings.Replace(finding(t, findings, "a", "logins").Mend, "the control account", "fd_control@'%'", 1), "DROP USER till@'%'")
		awaitReplicas(t)
		assert.Empty(t, bad(ExamineChain(ctx, chain, credentials)))
	})
	t.Run("links and errant transactions", func(t *testing.T) {
		awaitReplicas(t) // or c would stay amid the changes of accounts
		exec("c", "SET GLOBAL read_only = OFF", "INSERT INTO shop.facts VALUES ('errant')", "STOP REPLICA",
			"CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 30, SOURCE_AUTO_POSITION = 0")
		findings := ExamineChain(ctx, chain, credentials)
		assert.Equal(t, []string{"c auto-position fail", "c heartbeat warn", "c receiver warn", "c applier warn", "c closed fail",
			"c errant fail"}, bad(findings))
		assert.Contains(t, finding(t, findings, "c", "errant").Found, ":1")
	})
	t.Run("seats", func(t *testing.T) {
		wrong := chain
		wrong.Servers = append([]topology.Server{}, chain.Servers...)
		wrong.Servers[0].Seat, wrong.Servers[1].Seat = topology.Candidate, topology.Master
		findings := ExamineChain(ctx, wrong, credentials)
		assert.Equal(t, Fail, finding(t, findings, "b", "source").Level)
		assert.Equal(t, Fail, finding(t, findings, "a", "source").Level)
		assert.Equal(t, Fail, finding(t, findings, "a", "closed").Level)
	})
	t.Run("accounts", func(t *testing.T) {
		wrong := credentials
		wrong.Control.Password, wrong.Probe.Password = "no-such-secret", "no-such-secret"
		x := Examine(ctx, a, wrong)
		assert.Equal(t, []string{"a accounts fail"}, bad(x.Findings))
		assert.Nil(t, x.Facts)
		assert.NotContains(t, fmt.Sprintf("%+v", x), "no-such-secret")
		wrong.Probe.Password = credentials.Probe.Password
		assert.Equal(t, []string{"a control-account fail", "a engines warn"}, bad(Examine(ctx, a, wrong).Findings))
		exec("a", "REVOKE RELOAD ON *.* FROM fd_control@'%'", "REVOKE SELECT ON performance_schema.* FROM fd_probe@'%'")
		x = Examine(ctx, a, credentials)
		assert.Subset(t, bad(x.Findings), []string{"a probe-account fail", "a control-account fail"})
		exec("a", finding(t, x.Findings, "a", "control-account").Mend, finding(t, x.Findings, "a", "probe-account").Mend)
		assert.Empty(t, bad(Examine(ctx, a, credentials).Findings))
	})
	t.Run("reachable", func(t *testing.T) {
		c.Server("a").Kill()
		x := Examine(ctx, a, credentials)
		assert.Equal(t, []string{"a reachable fail"}, bad(x.Findings))
		require.NoError(t, c.Server("a").Start(ctx))
	})
}

func TestDoctorReportsUnknownReplicasSuspectDataWeakTLSAndPreparedXA(t *testing.T) {
	a, b, c := replicating(t)
	ctx := t.Context()
	seated := func(n node, seat topology.Seat) topology.Server {
		s := mysqltest.ServerOf(n.mysqld)
		s.Seat, s.Standing, s.Zone = seat, topology.In, "one"
		return s
	}
	chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), Ackers: []string{"b"},
		Servers: []topology.Server{seated(a, topology.Master), seated(b, topology.Candidate), seated(c, topology.Slave)}}
	chain.Servers[1].Doubt = &topology.Suspicion{Requirement: "filters", Why: "it replicated with a filter"}
	mysqltest.AsRoot(t, b.mysqld, mysql.StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_SSL_CA = ''", mysql.StartReceiverSQL)
	mysqltest.AsRoot(t, c.mysqld, mysql.StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0", mysql.StartReceiverSQL)
	// Only Now: an applier stops with error 1399 when its receiver is restarted in the middle of an XA transaction.
	mysqltest.AsRoot(t, a.mysqld, "XA START 'x'", "INSERT INTO shop.facts VALUES ('xa')", "XA END 'x'", "XA PREPARE 'x'")
	findings := ExamineChain(ctx, chain, credentials)
	assert.Subset(t, bad(findings), []string{"a prepared-xa warn", "b complete-data fail", "b acker-zone warn", "c link-tls warn"})
	assert.Contains(t, finding(t, findings, "b", "link-tls").Found, "is not verified")
	assert.Contains(t, finding(t, findings, "c", "complete-data").Why, "may not be: master")

	// The prepared transaction holds up no promotion, and is ended at the new master.
	require.NoError(t, a.server.SetSuperReadOnly(ctx, true))
	mysqltest.AwaitFacts(t, b.server, "it is prepared here", func(f topology.Facts) bool {
		return f.Link.IO == topology.On && f.Link.SQL == topology.On && f.Executed.Count() == 1
	})
	chain.Servers = slices.Delete(chain.Servers, 1, 2)
	mysqltest.AwaitFacts(t, a.server, "b reads", func(f topology.Facts) bool { return len(f.Replicas) == 1 })
	assert.Subset(t, bad(ExamineChain(ctx, chain, credentials)), []string{"a unknown-acker fail", "a outside-replica warn"})
	require.NoError(t, b.server.ForgetSource(ctx))
	require.NoError(t, b.server.SetSuperReadOnly(ctx, false))
	require.NoError(t, a.server.SetSourceSemiSync(ctx, 0))
	require.NoError(t, a.server.Follow(ctx, mysqltest.ServerOf(b.mysqld), topology.LinkTLS{}))
	mysqltest.AsRoot(t, b.mysqld, "XA COMMIT 'x'")
	for _, n := range []node{a, c} {
		facts := mysqltest.AwaitFacts(t, n.server, n.mysqld.Name, func(f topology.Facts) bool {
			return f.Executed.Count() == 2 || f.Link.SQLError != ""
		})
		assert.True(t, n.has(t, "xa"), "%s: %s", n.mysqld.Name, facts.Link.SQLError)
	}
}

func TestDiscoverWalksTheWholeChainFromAnyServer(t *testing.T) {
	replicating(t)
	c, ctx := mysqltest.Servers.Started(), t.Context()
	for _, from := range c.Servers {
		chain, findings, err := Discover(ctx, from.Addr(), credentials)
		require.NoError(t, err)
		require.Len(t, chain.Servers, 3, "from %s: %+v", from.Name, findings)
		for i, seat := range []topology.Seat{topology.Master, topology.Candidate, topology.Slave} {
			assert.Equal(t, c.Servers[i].Addr(), chain.Servers[i].Addr())
			assert.Equal(t, seat, chain.Servers[i].Seat)
		}
		for _, f := range findings {
			if f.Requirement != HeartbeatTable { // the default policy needs it, and these servers lack it
				assert.NotEqual(t, Fail, f.Level, "%+v", f)
			}
		}
		chain.Product = "shop"
		assert.NoError(t, chain.Validate())
	}
	_, _, err := Discover(ctx, "127.0.0.1:1", credentials)
	assert.Error(t, err)

	var circular testenv.Server = testenv.Server{Host: c.Server("c").Host, Port: c.Server("c").Port}
	require.NoError(t, c.Server("a").Follow(ctx, &circular, false))
	require.NoError(t, c.Server("a").AwaitReplicating(ctx))
	_, findings, err := Discover(ctx, c.Server("b").Addr(), credentials)
	require.NoError(t, err)
	assert.Equal(t, Fail, finding(t, findings, "", "one-master").Level)
}

func TestDoctorReportsReplicationFiltersThatOmitData(t *testing.T) {
	a, ctx := mysqltest.Filtering(t), t.Context()
	findings := Examine(ctx, topology.Server{Name: "a", Host: a.Host, Port: a.Port}, credentials).Findings
	for name, found := range map[string]string{"filters": "replicate_ignore_db = logs", "binlog-filters": "binlog_ignore_db = logs",
		"replica-exec-mode":   "replica_exec_mode = IDEMPOTENT",
		"replica-skip-errors": "replica_skip_errors = 1062", "binlog-error-action": "binlog_error_action = IGNORE_ERROR",
		"source-delay": "SOURCE_DELAY = 1h0m0s"} {
		f := finding(t, findings, "a", name)
		assert.NotEqual(t, OK, f.Level, name)
		assert.Equal(t, found, f.Found)
	}
	assert.Contains(t, finding(t, findings, "a", "engines").Found, "shop.old (MyISAM)")
}
