package local

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestServerWithOldPluginsStartsAfterEnrollmentUpgradeAndSwap(t *testing.T) {
	ctx := t.Context()
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{
		{Name: "a", Seat: testenv.Master, Mysqld: mysqltest.MysqldWithOldPlugins(t), OldPlugins: true}}})
	mysqld := chain.Servers[0]
	if mysqld.Install().Mysql == "" {
		t.Skip("needs the program mysql")
	}
	s := Server{Client: []string{mysqld.Install().Mysql, "--no-defaults", "--user=root", "--socket=" + mysqld.Socket}}
	// As another tool leaves it.
	const own = "rpl_semi_sync_master_enabled = ON\nrpl_semi_sync_slave_enabled = ON"
	require.NoError(t, s.exec(ctx, "RESET PERSIST", "SET PERSIST rpl_semi_sync_master_enabled = ON, rpl_semi_sync_slave_enabled = ON"))
	startWith := func(options ...string) Facts {
		t.Helper()
		require.NoError(t, mysqld.Configure(options...))
		require.NoError(t, mysqld.Restart(ctx))
		return factsOf(t, s)
	}
	ofPlugins := func(all Settings) string {
		return slices.DeleteFunc(all, func(s Setting) bool { return !strings.Contains(s.Name+s.Value, "rpl_semi_sync") }).Group()
	}

	f := factsOf(t, s)
	settings := ParseSettings(deploy.MyCnf).For(f, "127.0.0.1", true)
	require.Empty(t, settings.Changes(f).Plugins)
	require.NoError(t, s.Apply(ctx, settings.Changes(f)))
	require.NoError(t, s.StartReadOnly(ctx))
	assert.True(t, factsOf(t, s).SemiSync(), "it stays on until the next start")
	f = startWith(own, ofPlugins(settings))
	assert.Subset(t, f.Plugins, []string{"rpl_semi_sync_master", "rpl_semi_sync_slave"})
	assert.False(t, f.SemiSync() || f.Writable())
	assert.Equal(t, "1000000000", f.Variables["rpl_semi_sync_master_timeout"])

	hook, err := os.ReadFile("../../../packaging/deb/before-dpkg")
	require.NoError(t, err)
	_, options, _ := strings.Cut(string(hook), "<<'EOF'\n")
	options, _, _ = strings.Cut(options, "\nEOF\n")
	f = startWith(own, options)
	require.Equal(t, "OFF", f.Variables["rpl_semi_sync_master_enabled"])
	require.NoError(t, s.exec(ctx, "USE mysql", "ALTER USER root@localhost ACCOUNT UNLOCK")) // as the package does
	assert.Equal(t, f.Variables["gtid_executed"], factsOf(t, s).Variables["gtid_executed"])

	f = startWith(ofPlugins(ParseSettings(deploy.MyCnf)))
	assert.Subset(t, f.Plugins, []string{"rpl_semi_sync_source", "rpl_semi_sync_replica"})
	assert.False(t, f.SemiSync() || f.Writable(), "what was persisted under an old name does no harm")
}
