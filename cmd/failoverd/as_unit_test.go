package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCheckRunsAsSystemdUnitOnlyForTheUnitsConfigFile(t *testing.T) {
	cmd, _, err := newRootCommand(&cli{}).Find([]string{"follow"})
	require.NoError(t, err)
	for line, reads := range map[string]bool{
		"failoverd follow --config /etc/failoverd/follow.yaml": true,
		"/usr/local/bin/failoverd follow --log-json":           true,
		"failoverd follow --log-level=debug -c /etc/b.yaml":    false,
		"/bin/sh -c wrapper":                                   false,
	} {
		assert.Equal(t, reads, readsConfig(strings.Fields(line), cmd, "/etc/failoverd/follow.yaml"), line)
	}
	require.NoError(t, cmd.ParseFlags([]string{"--noop", "-c", "follow.yaml", "--proxy", "a=:1", "--proxy", "b=:2"}))
	assert.Equal(t, []string{"--noop=true", "--proxy=a=:1", "--proxy=b=:2"}, givenFlags(cmd))
}

func TestGuardEnvFileOverridesEnvironmentButNotFlags(t *testing.T) {
	path := filepath.Join(t.TempDir(), "guard.env")
	text := "FAILOVERD_ENDPOINTS=127.0.0.1:1, 127.0.0.1:2\nFAILOVERD_CERT=db1.crt\nFAILOVERD_KEY=db1.key\n"
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	c := &cli{streams: streams{env: func(string) string { return "operator" }}, connection: connection{key: "flag.key"}}
	require.NoError(t, c.readGuardEnv(path))
	assert.Equal(t, connection{endpoints: []string{"127.0.0.1:1", "127.0.0.1:2"}, cert: "db1.crt", key: "flag.key"}, c.connection)
}

func TestTableNeverTruncatesIDColumns(t *testing.T) {
	var out strings.Builder
	id, rows := strings.Repeat("i", 70), table{whole: 1}
	rows.row(plain(id), plain(strings.Repeat("s", 60)))
	(&cli{streams: streams{out: &out}}).printTable(rows)
	assert.Contains(t, out.String(), id)
}
