package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestTrafficIsTheApplicationsAndHasNoValues(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	server := mysqltest.NewChain(t, testenv.Options{Relaxed: true, Config: testenv.RecordSessions,
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}}).Server("a")
	require.NoError(t, server.ExecAll(ctx, slices.Concat(mysqltest.GrantsAt(server), HeartbeatTableSQL(credentials),
		[]string{"CREATE DATABASE asked", "CREATE TABLE asked.t (id INT PRIMARY KEY, v TEXT)", "CREATE USER web",
			"GRANT ALL ON asked.* TO web"})...))
	probe, err := NewProbe(Config{Addr: server.Addr(), Account: credentials.Probe})
	require.NoError(t, err)
	defer probe.Close()
	open := func(dsn string) *sql.DB {
		db, err := sql.Open("mysql", fmt.Sprintf(dsn, server.Addr()))
		require.NoError(t, err)
		t.Cleanup(func() { db.Close() })
		require.NoError(t, db.PingContext(ctx))
		return db
	}
	web := open("web@tcp(%s)/asked")
	own, err := OpenPool(Config{Addr: server.Addr(), Account: credentials.Control}, nil)
	require.NoError(t, err)
	defer own.Close()

	// await sums up the readings, by text or user, until they are as expected. MySQL counts after it has answered.
	digests := map[string]string{}
	await := func(expect func(t *assert.CollectT, sums map[string]topology.Requests, changes []string)) {
		t.Helper()
		sums, changes := map[string]topology.Requests{}, []string{}
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			traffic, err := probe.Traffic(ctx)
			require.NoError(t, err)
			assert.NotContains(t, fmt.Sprint(traffic), "sesame")
			for i, r := range slices.Concat(traffic.Accounts, traffic.Statements) {
				name := r.Name
				if i >= len(traffic.Accounts) {
					name = r.Text
					digests[name] = cmp.Or(digests[name], r.Name)
					assert.Equal(t, digests[name], r.Name, "a statement has the same digest while it runs")
				}
				was := sums[name]
				r.Count, r.Errors, r.UndigestedErrors = was.Count+r.Count, was.Errors+r.Errors, was.UndigestedErrors+r.UndigestedErrors
				sums[name] = r
			}
			for _, c := range traffic.Changes {
				changes = append(changes, c.Text+strings.Join(c.Names, "")+map[bool]string{true: " creates"}[c.Creates])
			}
			expect(t, sums, changes)
		}, 20*time.Second, 100*time.Millisecond)
	}
	first, err := probe.Traffic(ctx)
	require.NoError(t, err)
	assert.Zero(t, first.StatementSpan+first.AccountSpan)

	const insert = "INSERT INTO `t` VALUES (...)"
	_, err = probe.Beat(ctx, "w1")
	require.NoError(t, err)
	_, err = probe.Status(ctx)
	require.NoError(t, err)
	_, err = own.ExecContext(ctx, "SELECT COUNT(*) FROM asked.t")
	require.NoError(t, err)
	_, err = own.ExecContext(ctx, "DO WAIT_FOR_EXECUTED_GTID_SET('', 1)")
	require.NoError(t, err)
	for range 3 {
		_, _ = web.ExecContext(ctx, "INSERT INTO t VALUES (1, 'sesame')")
	}
	_, _ = web.ExecContext(ctx, "INSERT INTO t (id) VALUES (?)", 1)
	_, _ = web.ExecContext(ctx, "SELECT 1 FROM missing WHERE id = ?", 1)
	require.NoError(t, server.ExecAll(ctx, "ALTER TABLE asked.t COMMENT 'sesame'", "CREATE USER other IDENTIFIED BY 'sesame'"))
	await(func(t *assert.CollectT, sums map[string]topology.Requests, changes []string) {
		assert.Equal(t, []int64{3, 2}, []int64{sums[insert].Count, sums[insert].Errors})
		assert.Equal(t, []int64{5, 4, 2}, []int64{sums["web"].Count, sums["web"].Errors, sums["web"].UndigestedErrors})
		assert.ElementsMatch(t, []string{"ALTER TABLE `asked` . `t` COMMENT ?`t`", "CREATE USER ..."}, changes)
		for name := range sums {
			assert.True(t, name == "web" || name == "root" || strings.Contains(name, "INSERT INTO `t`") || strings.HasPrefix(name, prepares), name)
		}
	})

	const ifMissing = "CREATE TABLE IF NOT EXISTS `asked` . `u` LIKE `asked` . `t`"
	for _, want := range []string{ifMissing + "`u` creates", ifMissing + "`u`"} {
		require.NoError(t, server.Exec(ctx, ifMissing))
		await(func(t *assert.CollectT, _ map[string]topology.Requests, changes []string) {
			assert.Equal(t, []string{want}, changes)
		})
	}

	holder, err := web.Conn(ctx)
	require.NoError(t, err)
	defer holder.Close()
	for _, statement := range []string{"DO GET_LOCK('turn', 0)", "LOCK TABLES t WRITE"} {
		_, err = holder.ExecContext(ctx, statement)
		require.NoError(t, err)
	}
	ended := make(chan error, 3)
	for statement, args := range map[string][]any{"SELECT v FROM t WHERE id = LENGTH(_binary'sesame\xff')": nil,
		"SELECT id FROM t WHERE v = ?": {"sesame"}, "SELECT GET_LOCK('turn', 60)": nil} {
		go func() { _, err := web.ExecContext(ctx, statement, args...); ended <- err }()
	}
	await(func(t *assert.CollectT, sums map[string]topology.Requests, _ []string) {
		assert.Equal(t, []int64{2, 1}, []int64{sums["web"].Running, sums["web"].UndigestedRunning}, "%+v", sums)
		assert.True(t, slices.ContainsFunc(slices.Collect(maps.Values(sums)), func(r topology.Requests) bool {
			return strings.HasPrefix(r.Text, "SELECT `v` FROM `t`") && r.Running == 1
		}), "%+v", sums)
	})
	for _, statement := range []string{"DO RELEASE_LOCK('turn')", "UNLOCK TABLES"} {
		_, err = holder.ExecContext(ctx, statement)
		require.NoError(t, err)
	}
	for range 3 {
		require.NoError(t, <-ended)
	}
	await(func(t *assert.CollectT, sums map[string]topology.Requests, _ []string) {
		assert.GreaterOrEqual(t, sums["web"].Count, int64(3))
	})

	// A truncation begins the sums anew. In a full table, only the account and the kind of a change are known.
	require.NoError(t, server.Exec(ctx, "TRUNCATE performance_schema.events_statements_summary_by_digest"))
	_, _ = web.ExecContext(ctx, "INSERT INTO t VALUES (1, 'sesame')")
	for i := range 200 {
		_, err = web.ExecContext(ctx, fmt.Sprintf("SELECT 1 a%d", i))
		require.NoError(t, err)
	}
	_, _ = web.ExecContext(ctx, "SELECT nothing FROM t")
	require.NoError(t, server.Exec(ctx, "RENAME TABLE asked.t TO asked.old"))
	await(func(t *assert.CollectT, sums map[string]topology.Requests, changes []string) {
		assert.Equal(t, []int64{1, 2, 1}, []int64{sums[insert].Count, sums["web"].Errors, sums["web"].UndigestedErrors})
		assert.Equal(t, []string{"RENAME TABLE ..."}, changes)
	})
}

func TestDigestsThatWaitOnPurposeAreToldByTheirText(t *testing.T) {
	for text, want := range map[string]topology.Waiting{
		"SELECT `GET_LOCK` (...)":                     topology.WaitsOnPurpose,
		"DO `sleep` (?)":                              topology.WaitsOnPurpose,
		"SELECT * FROM `q` LIMIT ? FOR UPDATE":        topology.TakesTurns,
		"SELECT * FROM `t` WHERE `a` = `sleep` (?)":   topology.NotMeantToWait,
		"UPDATE `t` SET `get_lock` = ? WHERE `a` = ?": topology.NotMeantToWait,
	} {
		assert.Equal(t, want, waitingOf(text), text)
	}
}

func TestChangeIsKnownByItsTablesAndNotByColumnsThatOthersHaveToo(t *testing.T) {
	for text, want := range map[string][]string{
		"ALTER TABLE `shop` . `log` ADD COLUMN `user_id` INTEGER AFTER `id`": {"`log`"},
		"CREATE TABLE IF NOT EXISTS `copy` LIKE `log`":                       {"`copy`"},
		"CREATE INDEX `recent` ON `log` ( `id` )":                            {"`recent`", "`log`"},
		"RENAME TABLE `log` TO `old` , `new` TO `orders`":                    {"`log`", "`old`", "`new`", "`orders`"},
	} {
		var r trafficReading
		require.True(t, r.noteChange("", text, 0, false))
		assert.Equal(t, want, r.Changes[0].Names, text)
		assert.Equal(t, want[0] == "`copy`", r.Changes[0].Creates, text)
	}
}
