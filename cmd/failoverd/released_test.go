package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/test/released"
)

// alone runs a command line that needs no watcher.
func alone(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = run(t.Context(), cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr, Now: time.Now, Env: func(string) string {
		return ""
	}}, args)
	return code, stdout.String(), stderr.String()
}

func TestConfigFollowerStartsFromCacheOfEarlierRelease(t *testing.T) {
	for _, c := range []releasedCache{
		{release: released.First, dir: "follower", version: "64", writer: "127.30.0.1:25306"},
		{release: released.Second, dir: "follower", version: "5", writer: "127.30.0.3:25306"},
		{release: released.Second, dir: "follower-shop", config: "products: [shop]\n", version: "5", writer: "127.30.0.3:25306"},
		{release: released.Fourth, dir: "follower", version: "9", writer: "127.30.0.3:25313"},
		{release: released.Fourth, dir: "follower-shop", config: "products: [shop]\n", version: "9", writer: "127.30.0.3:25313"},
		{release: released.Fifth, dir: "follower", version: "9", writer: "127.30.0.3:25313"},
		{release: released.Fifth, dir: "follower-shop", config: "products: [shop]\n", version: "9", writer: "127.30.0.3:25313"},
		{release: released.Fifth, dir: "sidecar", config: "products: [shop]\n", version: "9", writer: "127.30.0.3:25313"},
		{release: released.Sixth, dir: "follower", version: "12", writer: "127.30.0.3:25313"},
		{release: released.Sixth, dir: "sidecar", config: "products: [shop]\n", version: "12", writer: "127.30.0.3:25313"},
		{release: released.Seventh, dir: "follower", version: "8", writer: "127.30.0.2:25312"},
		{release: released.Seventh, dir: "sidecar", config: "products: [shop]\n", version: "8", writer: "127.30.0.2:25312"},
		{release: released.Eighth, dir: "follower", version: "1", writer: "127.30.0.1:25306"},
	} {
		t.Run(string(c.release)+"/"+c.dir, c.startFollower)
	}
}

// releasedCache is a follower's cache directory, with the version and the writer that it holds.
type releasedCache struct {
	release                      released.Release
	dir, config, version, writer string
}

func (c releasedCache) startFollower(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, c.release.UnpackOnly(dir, c.dir+"/", "watchers/publish.pub"))
	in := func(name string) string { return filepath.Join(dir, c.dir, name) }
	state, err := os.ReadFile(in("state.json"))
	require.NoError(t, err)
	for name, content := range map[string]string{
		"state.json": strings.ReplaceAll(string(state), "/FOLLOW", in("")),
		"out.tmpl":   `{{with product "shop"}}{{addr .Writer}}{{end}}`,
		"follow.yaml": c.config + "store: file://" + dir + "/away\n" +
			"publicKeys: [../watchers/publish.pub]\ncacheDir: .\ntargets: [{template: out.tmpl, path: out.txt}]\n",
	} {
		require.NoError(t, os.WriteFile(in(name), []byte(content), 0o600))
	}
	t.Chdir(in(""))
	_, _, errs := alone(t, "follow", "--config", "follow.yaml", "--once")
	assert.Contains(t, errs, "used the cached config, version "+c.version)
	written, err := os.ReadFile(in("out.txt"))
	require.NoError(t, err)
	assert.Equal(t, c.writer, string(written))
}

func TestBackupsOfEarlierReleasesAreReadable(t *testing.T) {
	for _, release := range released.All {
		t.Run(string(release), func(t *testing.T) { verifyReleasedSnapshots(t, release) })
	}
}

func verifyReleasedSnapshots(t *testing.T, release released.Release) {
	dir := t.TempDir()
	require.NoError(t, release.UnpackOnly(dir, "copies/store/"))
	store := "--store=file://" + filepath.Join(dir, "copies", "store")
	code, out, errs := alone(t, "backup", "ls", "shop", store, "-o", "json")
	require.Zero(t, code, errs)
	var list []struct{ ID string }
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.GreaterOrEqual(t, len(list), 2)
	for _, s := range list {
		code, out, errs := alone(t, "backup", "verify", "shop", s.ID, store)
		require.Zero(t, code, errs)
		assert.Contains(t, out, "is as it was written")
	}
}

func TestSnapshotsWithMissingIncrementalDataAreShownAsDamaged(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, released.Third.Unpack(dir))
	store := "--store=file://" + filepath.Join(dir, "copies", "damaged")
	code, out, errs := alone(t, "backup", "ls", "shop", store, "-o", "json")
	require.Zero(t, code, errs)
	var list []struct{ ID, Damage string }
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Len(t, list, 3)
	for _, s := range list {
		damaged := slices.Contains(released.DamagedSnapshots, s.ID)
		assert.Equal(t, damaged, strings.HasPrefix(s.Damage, "shop.orders: "), "%s: %s", s.ID, s.Damage)
		code, out, errs := alone(t, "backup", "verify", "shop", s.ID, store, "--quick")
		assert.Equal(t, damaged, code != 0, errs)
		assert.Equal(t, damaged, strings.Contains(out, "DAMAGED"), out)
	}
}
