package mysql

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestSettingIsCheckedWithoutAChangeThenPersistedAndHandedBack(t *testing.T) {
	ctx := t.Context()
	mysqld := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true, Config: testenv.RecordSessions,
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}}).Servers[0]
	mysqltest.AsRoot(t, mysqld, append([]string{"SET GLOBAL read_only = OFF"}, mysqltest.GrantsAt(mysqld)...)...)
	mysqltest.AsRoot(t, mysqld, "SET GLOBAL net_read_timeout = 44", "SET SESSION net_write_timeout = 44")
	server := control(t, mysqld)
	states := func() map[string]variables.State {
		all, err := server.Settings(ctx, true)
		require.NoError(t, err)
		return all
	}
	before := states()
	assert.True(t, before["net_read_timeout"].SetGlobal)
	assert.False(t, before["net_write_timeout"].SetGlobal)
	assert.True(t, before["max_connections"].OutOfRange("0"))
	assert.False(t, before["long_query_time"].OutOfRange("0.5"))
	assert.False(t, before["performance_schema_digests_size"].OutOfRange("-1"))

	for _, c := range []struct {
		name, value      string
		atStart, refused bool
	}{
		{name: "max_connections", value: "77"}, {name: "long_query_time", value: "0.5"}, {name: "lc_messages", value: "de_DE"},
		{name: variables.BufferPool, value: "268435456"}, {name: "sql_mode", value: ""}, {name: "slow_query_log", value: "ON"},
		{name: "innodb_read_io_threads", value: "7", atStart: true},
		{name: "max_connections", value: "many", refused: true}, {name: "sql_mode", value: "'; DO 1", refused: true},
		{name: "lc_messages", value: "xx", refused: true}, {name: "time_zone", value: "Nowhere", refused: true},
		{name: "innodb_read_io_threads", value: "many", atStart: true, refused: true},
	} {
		atStart, err := server.CheckSetting(ctx, variables.Setting{Name: c.name, Value: c.value})
		assert.Equal(t, c.atStart, atStart, c)
		assert.Equal(t, c.refused, err != nil, "%v: %v", c, err)
		assert.Equal(t, before[c.name], states()[c.name], c)
	}

	require.NoError(t, server.Assign(ctx, []topology.Assignment{
		{Name: "long_query_time", Value: "0.5", Persist: true},
		{Name: "wait_timeout", Value: "99", Persist: true},
		{Name: "innodb_read_io_threads", Value: "7", Likeness: topology.AtStart, Persist: true}}))
	assert.True(t, variables.Gives("0.5", *states()["long_query_time"].Persisted))
	assert.Equal(t, "7", *states()["innodb_read_io_threads"].Persisted)

	for name, value := range map[string]string{variables.BufferPool: "209715200", "sql_mode": "traditional",
		"max_allowed_packet": "9999999"} {
		require.NoError(t, server.Assign(ctx, []topology.Assignment{{Name: name, Value: value, Persist: true}}))
		assert.Equal(t, states()[name].Value, *states()[name].Persisted, "MySQL persists what it has made of a value")
	}

	require.NoError(t, server.HandBack(ctx, "long_query_time", true, nil))
	require.NoError(t, server.HandBack(ctx, "wait_timeout", true, new("55")))
	require.NoError(t, server.HandBack(ctx, "innodb_read_io_threads", true, nil))
	assert.ErrorIs(t, server.HandBack(ctx, "sql_mode", true, new("nonsense")), variables.ErrKeptUntilStart)
	assert.Nil(t, states()["sql_mode"].Persisted)
	mysqltest.AsRoot(t, mysqld, "SET SESSION long_query_time = 3") // as an application does
	after := states()
	assert.Equal(t, []string{"10.000000", "55"}, []string{after["long_query_time"].Value, after["wait_timeout"].Value})
	assert.Nil(t, after["innodb_read_io_threads"].Persisted)
	assert.False(t, after["long_query_time"].SetGlobal, "failoverd's own SET GLOBAL is no person's")
}
