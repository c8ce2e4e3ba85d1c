package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

// manualLine is a line of a code block, or a command that a sentence or a table names.
type manualLine struct {
	page, text string
	block      bool
}

var (
	codeSpan  = regexp.MustCompile("`(failoverd [^`]+)`")
	shellWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
	// hostPrompt begins a line that is for one of several hosts.
	hostPrompt = regexp.MustCompile(`^\w+# `)
	// runsAlone needs neither a server nor a watcher. What follows a pipe or "<<" needs more. No absolute path is touched.
	runsAlone = regexp.MustCompile(`^failoverd (tls|key|version|man) [^|<]*$|^(cat|mv)( >?[\w.][\w./-]*)+$|^failoverd grants( >\S+)?$`)
)

// linesOfTheManual are in the order in which a reader meets them.
func linesOfTheManual(t *testing.T) []manualLine {
	t.Helper()
	pages, err := filepath.Glob("../../docs/*.md")
	require.NoError(t, err)
	var lines []manualLine
	for _, page := range append([]string{"../../README.md", "../../docs/manual-setup.md"}, pages...) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		block := false
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			switch {
			case strings.HasPrefix(line, "```"):
				block = !block
			case block:
				command, _, _ := strings.Cut(hostPrompt.ReplaceAllString(line, ""), " #")
				lines = append(lines, manualLine{filepath.Base(page), strings.TrimSpace(command), true})
			default:
				for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
					lines = append(lines, manualLine{filepath.Base(page), span[1], false})
				}
			}
		}
	}
	return lines
}

// TestCommandLinesInDocumentationParse parses each command without running it.
func TestCommandLinesInDocumentationParse(t *testing.T) {
	found := 0
	for _, line := range linesOfTheManual(t) {
		if !strings.HasPrefix(line.text, "failoverd ") || strings.Contains(line.text, "  ") { // columns are output, not a command
			continue
		}
		found++
		assert.NoError(t, accepted(line), "%s: %s", line.page, line.text)
	}
	assert.Greater(t, found, 80, "the manual's commands are found")
}

func TestCheckOfDocumentedCommandsDetectsInvalidOnes(t *testing.T) {
	for _, text := range []string{"failoverd statsu", "failoverd status --jsno", "failoverd mode shop", "failoverd pause shop --for soon",
		"failoverd pause shop"} {
		assert.Error(t, accepted(manualLine{text: text, block: true}), text)
	}
}

func accepted(line manualLine) error {
	var args []string
	for _, word := range shellWord.FindAllString(line.text, -1)[1:] {
		if strings.ContainsAny(word[:1], "|><&;") {
			break
		}
		args = append(args, strings.Trim(word, `"'`))
	}
	shortened := len(args) > 0 && args[len(args)-1] == "…"
	if shortened {
		args = args[:len(args)-1]
	}
	root := newRootCommand(&cli.Kit{})
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	cmd, rest, err := root.Find(args)
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	given := cmd.Flags().Args()
	if cmd.HasSubCommands() {
		return cobra.NoArgs(cmd, given)
	}
	if shortened || cmd.Flags().Changed("help") || !line.block && len(given) == 0 { // a sentence may name a command without its arguments
		return nil
	}
	if err := cmd.ValidateArgs(given); err != nil {
		return err
	}
	if !line.block {
		return nil
	}
	return cmd.ValidateRequiredFlags()
}

// TestCommandLinesInDocumentationRun runs, one after the other in one directory, the lines that need neither a server
// nor a watcher, and then checks the example of a watcher's configuration with the files that they made.
func TestCommandLinesInDocumentationRun(t *testing.T) {
	dir := t.TempDir()
	self, err := os.Executable()
	require.NoError(t, err)
	bin := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(bin, "failoverd"), []byte("#!/bin/sh\n"+asProgram+"=1 exec '"+self+"' \"$@\"\n"), 0o755))
	sh := func(line string) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s\n%s", line, out)
	}
	ran := map[string]bool{}
	for _, line := range linesOfTheManual(t) {
		if line.block && runsAlone.MatchString(line.text) && !strings.HasPrefix(line.text, "failoverd tls revoke") && !ran[line.text] {
			ran[line.text] = true
			sh(line.text)
		}
	}
	assert.Greater(t, len(ran), 12, "the lines are found")

	example, err := os.ReadFile("../../deploy/watcher.yaml")
	require.NoError(t, err)
	text := regexp.MustCompile(`(?m)^store: .*$`).ReplaceAllString(string(example), "store: file://"+dir+"/store")
	text = regexp.MustCompile(`(?m)^s3: .*$`).ReplaceAllString(text, "")
	text = strings.Replace(text, "data: /var/lib/failoverd", "data: "+dir+"/data", 1)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "watcher.yaml"), []byte(text), 0o600))
	for _, d := range []string{"store", "data", "secrets"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, d), 0o700))
	}
	for _, name := range []string{"probe", "control", "replication"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "secrets", name), []byte("secret"), 0o600))
	}
	sh("failoverd serve --check --config watcher.yaml")
}
