package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestChecksAreThoseOfTheManual compares the table of docs/checks.md with the program.
func TestChecksAreThoseOfTheManual(t *testing.T) {
	const page, begin, end = "../../docs/checks.md", "<!-- checks -->\n", "<!-- /checks -->"
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	before, rest, found := strings.Cut(string(text), begin)
	require.True(t, found)
	old, after, found := strings.Cut(rest, end)
	require.True(t, found)
	table := "| check | what it is about |\n|---|---|\n"
	for _, k := range checks {
		table += "| `" + k.name + "` | " + k.about + " |\n"
	}
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(before+begin+table+end+after), 0o644))
		return
	}
	assert.Equal(t, table, old, "go test ./cmd/failoverd -run TestChecksAre -update writes it")
}
