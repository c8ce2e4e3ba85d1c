package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestCheckRunsAsSystemdUnitOnlyForTheUnitsConfigFile(t *testing.T) {
	cmd, _, err := newRootCommand(&cli.Kit{}).Find([]string{"follow"})
	require.NoError(t, err)
	for line, reads := range map[string]bool{
		"failoverd follow --config /etc/failoverd/follow.yaml": true,
		"/usr/local/bin/failoverd follow --log-json":           true,
		"failoverd follow --log-level=debug -c /etc/b.yaml":    false,
		"/bin/sh -c wrapper":                                   false,
	} {
		assert.Equal(t, reads, cli.ReadsConfig(strings.Fields(line), cmd, "/etc/failoverd/follow.yaml"), line)
	}
	require.NoError(t, cmd.ParseFlags([]string{"--noop", "-c", "follow.yaml", "--proxy", "a=:1", "--proxy", "b=:2"}))
	assert.Equal(t, []string{"--noop=true", "--proxy=a=:1", "--proxy=b=:2"}, cli.GivenFlags(cmd))
}
