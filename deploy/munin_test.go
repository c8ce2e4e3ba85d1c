package deploy

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// TestMuninPluginRunsUnderMunin has munin-run call it by its links, with the settings that the plugin's comment shows.
func TestMuninPluginRunsUnderMunin(t *testing.T) {
	testenv.Long(t)
	if testing.Short() {
		t.Skip("needs munin-run, and builds the program")
	}
	tools, err := testenv.FindTools(t.Context(), "munin-node", func(s string) { t.Log(s) }, "munin-node")
	if err != nil {
		t.Skipf("no munin-run here: %v", err)
	}
	program, err := tools.Path("munin-run")
	require.NoError(t, err)
	b := apitest.New()
	b.AddShop("shop")
	watcher := httptest.NewServer(apitest.NewHandler(b, apitest.Options{Now: b.Now}))
	t.Cleanup(watcher.Close)

	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	plugin, err := filepath.Abs("munin/failoverd_")
	require.NoError(t, err)
	for _, sub := range []string{"plugins", "conf", "state"} {
		require.NoError(t, os.Mkdir(in(sub), 0o755))
	}
	for _, link := range []string{"failoverd_lag_shop", "failoverd_quorum", "failoverd_writer"} {
		require.NoError(t, os.Symlink(plugin, in("plugins/"+link)))
	}
	me, err := user.Current() // for root it would change to nobody, who may not read here
	require.NoError(t, err)
	group, err := user.LookupGroupId(me.Gid)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(in("munin-node.conf"), nil, 0o644))
	require.NoError(t, os.WriteFile(in("conf/failoverd"), []byte("[failoverd_*]\nuser "+me.Username+"\ngroup "+group.Name+
		"\nenv.FAILOVERD_ENDPOINTS "+watcher.URL+"\nenv.failoverd "+e2e.Program(t)+"\n"), 0o644))
	run := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "perl", append([]string{"-T", program, "--ignore-systemd-properties", "--config",
			in("munin-node.conf"), "--servicedir", in("plugins"), "--sconfdir", in("conf")}, args...)...)
		cmd.Env = append(os.Environ(), "PERL5LIB="+filepath.Join(tools.Root, "usr/share/perl5"), "MUNIN_PLUGSTATE="+in("state"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%v: %s", args, out)
		return string(out)
	}
	assert.Equal(t, "db2.value 0\ndb3.value 0\ndb4.value 0\n", run("failoverd_lag_shop"))
	config := run("failoverd_lag_shop", "config")
	for _, line := range []string{"graph_title failoverd: lag of shop", "graph_category db", "graph_vlabel seconds", "db3.label db3",
		"db3.warning 60", "db3.critical 300"} {
		assert.Contains(t, strings.Split(config, "\n"), line)
	}
	assert.Equal(t, "leader.value 1\nwatchers.value 3\n", run("failoverd_quorum"))
	assert.Contains(t, run("failoverd_quorum", "config"), "watchers.critical 2:\n")
	assert.Equal(t, "shop.value 1\n", run("failoverd_writer"))
	assert.Equal(t, "yes\n", run("failoverd_quorum", "autoconf"))
	assert.Equal(t, "quorum\nfollowers\nconfig-age\nlag_shop\nprotection_shop\n", run("failoverd_quorum", "suggest"))
	b.See("shop", apitest.LostViews("shop", "db3")...)
	assert.Contains(t, run("failoverd_lag_shop"), "db3.value U\n")
	watcher.Close()
	assert.Regexp(t, `^no \(no watcher answers: .*\)\n$`, run("failoverd_quorum", "autoconf"))
}
