package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

// sharedFlags are described once, at the top of the reference.
var sharedFlags = []string{"endpoints", "ca", "cert", "key"}

// TestCommandReferenceHasEveryCommandAndFlag compares the page with the help texts. -update writes it.
func TestCommandReferenceHasEveryCommandAndFlag(t *testing.T) {
	const page, marker = "../../docs/commands.md", "<!-- The rest is generated: go test ./cmd/failoverd -run Reference -update -->\n"
	var list, sections strings.Builder
	var describe func(*cobra.Command)
	describe = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			if cmd.Hidden {
				continue
			}
			name := strings.TrimPrefix(cmd.CommandPath(), "failoverd ")
			fmt.Fprintf(&list, "| [%s](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), cmd.Short)
			fmt.Fprintf(&sections, "\n### %s\n\n%s.\n\n~~~\n%s\n~~~\n", name, cmd.Short, referenceOf(cmd))
			describe(cmd)
		}
	}
	describe(newRootCommand(&cli.Kit{}))
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	head, _, _ := strings.Cut(string(text), marker)
	want := fmt.Sprintf("%s%s\n## Exit codes\n\n~~~\n%s\n~~~\n\n## All commands\n\n| command | what it does |\n|---|---|\n%s%s", head, marker,
		cli.ExitHelp, &list, &sections)
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
		return
	}
	assert.Equal(t, want, string(text))
}

func referenceOf(cmd *cobra.Command) string {
	usage := cmd.UseLine()
	if cmd.Flags().Lookup("endpoints") != nil {
		usage += " [connection flags]"
		for _, name := range sharedFlags {
			_ = cmd.Flags().MarkHidden(name) // a command may lack one
		}
	}
	parts := []string{usage, cmd.Long, cmd.Example, strings.TrimRight(cmd.LocalFlags().FlagUsagesWrapped(130), "\n")}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n\n")
}
