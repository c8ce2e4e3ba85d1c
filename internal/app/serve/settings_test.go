package serve

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
)

// fullConfig returns a watcher's settings whose files are in a new directory.
func fullConfig(t *testing.T) config.Config {
	dir := t.TempDir()
	file := func(name, content string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o700))
		return filepath.Join(dir, name)
	}
	return config.Config{Store: "s3://one/site?region=x&endpoint=https://s3.example",
		Stores: []config.Store{{Name: "b", URL: "s3://two", S3: config.S3{AccessKey: config.Secret{File: file("key", dir)}}},
			{Name: "nfs", URL: "file:///srv/copy"}},
		Panel: config.Panel{OIDC: config.OIDC{Issuer: "https://id.example", Grants: []config.Grant{{Value: "dba", Role: "admin"}}}},
		Hooks: []config.Hook{{Name: "jobs", Kinds: config.Promotions, Command: []string{file("jobs", "#!/bin/sh\nthe-program\n"), "-v"}},
			{Name: "warm", Command: []string{file("python3", "a build for "+dir), file("warm.py", "#!python3"), "/"}}}}
}

func TestOnlyWatchersThatWouldActOtherwiseHaveOtherDigests(t *testing.T) {
	want := describeSettings(fullConfig(t), "secret", hookFiles{}).Digests
	require.Len(t, want, 6)
	same := fullConfig(t)
	same.Store, same.Hooks[0].Kinds = "s3://one/site/?endpoint=https://s3.example/&region=x", []string{"switchover", "failover"}
	same.Stores[0], same.Stores[1] = same.Stores[1], same.Stores[0]
	assert.Equal(t, want, describeSettings(same, "secret", hookFiles{}).Digests)
	assert.NotEqual(t, want, describeSettings(same, "another", hookFiles{}).Digests)

	for name, change := range map[string]func(*config.Config){
		"a script": func(c *config.Config) {
			require.NoError(t, os.WriteFile(c.Hooks[1].Command[1], []byte("#!other"), 0o700))
		},
		"no program":     func(c *config.Config) { require.NoError(t, os.Remove(c.Hooks[0].Command[0])) },
		"not executable": func(c *config.Config) { require.NoError(t, os.Chmod(c.Hooks[0].Command[0], 0o600)) },
		"an argument":    func(c *config.Config) { c.Hooks[0].Command[1] = "-q" },
		"required":       func(c *config.Config) { c.Hooks[0].Required = true },
		"an endpoint":    func(c *config.Config) { c.Store += ".net" },
		"a bucket":       func(c *config.Config) { c.Stores[0].URL = "s3://three" },
		"a grant":        func(c *config.Config) { c.Panel.OIDC.Grants[0].Products = []string{"shop"} },
	} {
		other := fullConfig(t)
		change(&other)
		assert.NotEqual(t, want, describeSettings(other, "secret", hookFiles{}).Digests, name)
	}
}

func TestHookWithoutItsProgramOrInterpreterIsReported(t *testing.T) {
	cfg := fullConfig(t)
	assert.Empty(t, describeSettings(cfg, "", hookFiles{}).CannotRun)
	require.NoError(t, os.WriteFile(cfg.Hooks[0].Command[0], []byte("#! /usr/bin/python1 -u\n"), 0o700))
	require.NoError(t, os.Remove(cfg.Hooks[1].Command[0]))
	assert.Equal(t, []string{"the hook jobs", "the hook warm"}, describeSettings(cfg, "", hookFiles{}).CannotRun)
}

func TestNameThatLeadsToLoopbackDoesNotProveTheOriginal(t *testing.T) {
	assert.False(t, hasAddress(t.Context(), "localhost"))
	assert.True(t, hasAddress(t.Context(), "127.0.0.1"))
}

func TestNewWatcherIsToldOfProgramsAndNotSentThem(t *testing.T) {
	cfg := fullConfig(t)
	ca := filepath.Join(t.TempDir(), "ca.crt")
	require.NoError(t, pki.CreateCA(ca, ca+".key"))
	cfg.Stores[0].URL += "?ca=" + ca
	assert.Equal(t, describeSettings(fullConfig(t), "", hookFiles{}).Digests, describeSettings(cfg, "", hookFiles{}).Digests)
	shared, err := sharedSettings(cfg)
	require.NoError(t, err)
	assert.Equal(t, []api.HookProgram{{Hook: "jobs", Path: cfg.Hooks[0].Command[0]}, {Hook: "warm", Path: cfg.Hooks[1].Command[0]},
		{Hook: "warm", Path: cfg.Hooks[1].Command[1], Argument: true}}, shared.Programs)
	assert.Equal(t, []string{"/srv/copy"}, shared.Directories)
	assert.Len(t, shared.Files, 2, "only the store's key and CA")
	assert.Contains(t, shared.Files["stores.0.ca"], "BEGIN CERTIFICATE")
	assert.Contains(t, shared.Keys["stores"], "s3://two?ca=/etc/failoverd/settings/stores.0.ca")
}
