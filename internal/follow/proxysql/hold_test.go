package proxysql_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/proxysql"
	"github.com/failoverd/failoverd/internal/publish"
)

var (
	_ follow.Holder = (*proxysql.Config)(nil)
	_ follow.Mover  = (*proxysql.Config)(nil)
)

func mustSync(t *testing.T, a *admin, d *publish.Document) (changes []string) {
	t.Helper()
	changes, err := at(a.address).Sync(t.Context(), d, false)
	require.NoError(t, err)
	return changes
}

func TestSwitchoverHoldEndsOnReleaseNewWriterOrExpiry(t *testing.T) {
	t.Setenv("PROXYSQL_PASSWORD", "s3cret")
	before := document("db1", "db2", "db3")
	const stays, moved = "10 db1 ONLINE 1 500 1 it's the big one\n20", "10 db1 OFFLINE_HARD 1 500 1 it's the big one\n10 db2 ONLINE"
	endsIn := func(seconds string) func(*admin, func()) {
		return func(a *admin, _ func()) {
			a.exec("UPDATE mysql_servers SET comment=rtrim(comment, '0123456789') || (strftime('%s','now') + "+seconds+") WHERE hostgroup_id=10",
				load)
			mustSync(a.t, a, before)
		}
	}
	for name, c := range map[string]struct {
		end  func(a *admin, release func())
		want string
	}{
		"a withdrawal":                   {func(_ *admin, release func()) { release() }, stays},
		"the next writer":                {func(a *admin, release func()) { mustSync(a.t, a, document("db2", "db3")); release() }, moved},
		"the next writer, after a kill":  {func(a *admin, _ func()) { mustSync(a.t, a, document("db2", "db3")) }, moved},
		"its age, after a kill":          {endsIn("-1"), stays},
		"a clock that has been set back": {endsIn("3600"), stays},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAdmin(t, operators)
			mustSync(t, a, before)
			_, err := at(a.address).Hold(t.Context(), before, "shop") // another follower
			require.NoError(t, err)
			release, err := at(a.address).Hold(t.Context(), before, "shop")
			require.NoError(t, err)
			assert.Empty(t, mustSync(t, a, before), "a visit does not")
			assert.Contains(t, a.readServers("runtime_mysql_servers"), "10 db1 OFFLINE_SOFT 1 500 1 it's the big one #failoverd holds until ")
			c.end(a, func() { require.NoError(t, release(t.Context())) })
			assert.Contains(t, a.readServers("runtime_mysql_servers"), c.want)
			assert.Contains(t, a.readServers("mysql_servers"), c.want)
		})
	}
}

func TestSwitchoverHoldWaitsForTransactionsAndNeverEnablesOldMaster(t *testing.T) {
	t.Setenv("PROXYSQL_PASSWORD", "s3cret")
	a := newAdmin(t, operators+"INSERT INTO stats_mysql_connection_pool VALUES (10, 'db1', 3306, 2), (20, 'db1', 3306, 9)")
	limited, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	release, err := at(a.address).Hold(limited, document("db1"), "shop")
	assert.EqualError(t, err, "db1:3306 still has connections in use, hostgroup 10")
	assert.NotNil(t, release)

	a.exec("UPDATE stats_mysql_connection_pool SET ConnUsed=0 WHERE hostgroup=10")
	mustSync(t, a, document("db2"))
	release, err = at(a.address).Hold(t.Context(), document("db1"), "shop") // a follower that is behind
	require.NoError(t, err)
	require.NoError(t, release(t.Context()))
	assert.Contains(t, a.readServers("runtime_mysql_servers"), "10 db1 OFFLINE_HARD 1 500 1 it's the big one\n10 db2 ONLINE")
}
