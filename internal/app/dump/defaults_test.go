package dump

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object/dir"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/internal/topology"
)

// prepared returns the setup of a dump service with a new store, and these further lines.
func prepared(t *testing.T, lines string) *Setup {
	t.Setenv("DEFAULTS_PASSWORD", "secret")
	path := filepath.Join(t.TempDir(), "dump.yaml")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "product: shop\nserver: {name: d, addr: \"127.0.0.1:1\"}\n"+
		"mysql: {user: d, password: {env: DEFAULTS_PASSWORD}}\nstores: [{name: a, url: \"file://%s\"}]\n%s", t.TempDir(), lines), 0o600))
	cfg, err := config.LoadDump(path)
	require.NoError(t, err)
	s, err := Prepare(t.Context(), cfg, io.Discard)
	require.NoError(t, err)
	s.refreshPolicy(t.Context())
	return s
}

func TestDefaultDrillsAreLeftOutWhereTheHostLacksSomething(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	t.Setenv("FAILOVERD_MYSQLD", "")
	t.Setenv("PATH", t.TempDir())
	const encrypted = "encryption: {recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]}\n"
	assert.Empty(t, prepared(t, "drill: {mysqld: /usr/sbin/mysqld}").whyNoDrills())
	assert.Empty(t, prepared(t, encrypted+"drill: {every: 24h}").whyNoDrills(), "a person has scheduled them")
	assert.Contains(t, prepared(t, "").whyNoDrills(), "no mysqld")
	assert.Contains(t, prepared(t, encrypted).whyNoDrills(), "encryption.identity")
	t.Setenv("STATE_DIRECTORY", filepath.Join(t.TempDir(), "missing"))
	assert.Contains(t, prepared(t, "").whyNoDrills(), "drill.dir")
}

func TestNewStoreKeepsTwoBasesByDefault(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	assert.Equal(t, new(2), prepared(t, "").policy.Policy.Bases)
	assert.Equal(t, new(0), prepared(t, "base: {keep: 0}").policy.Policy.Bases)
	assert.Nil(t, prepared(t, "base: {every: 0s}").policy.Policy.Bases)
}

func TestBackupBringsBackOnlyTheApplyLagThatAPersonChose(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, released.Sixth.Unpack(root))
	path := filepath.Join(root, "copies", "encrypted")
	text, err := os.ReadFile(filepath.Join(path, "copies", "shop", "product.json"))
	require.NoError(t, err)
	require.Contains(t, string(text), `"maxApplyLag": "2s"`)
	store, err := dir.Open(path, time.Minute)
	require.NoError(t, err)

	policy, err := snapshot.ReadProductPolicy(t.Context(), store, "shop")
	require.NoError(t, err)
	assert.Zero(t, policy.MaxApplyLag)

	settings, err := snapshot.ReadProductSettings(t.Context(), store, "shop")
	require.NoError(t, err)
	assert.Nil(t, settings, "not known, which is more than none")

	policy.MaxApplyLag = topology.Duration(2 * time.Second)
	require.NoError(t, snapshot.WriteProductPolicy(t.Context(), store, "shop", policy, map[string]string{}))
	settings, err = snapshot.ReadProductSettings(t.Context(), store, "shop")
	require.NoError(t, err)
	assert.NotNil(t, settings)
	again, err := snapshot.ReadProductPolicy(t.Context(), store, "shop")
	require.NoError(t, err)
	assert.Equal(t, policy, again)
}
