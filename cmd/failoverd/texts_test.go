package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	rawText  = "rack\nforged line\x1b[2J\x1b[31m\u009b\u202e\x7f\rend"
	controls = "\x1b\u009b\u202e\x7f\r"
)

func TestControlCharactersInStoredTextsNeverReachTerminal(t *testing.T) {
	s := newShell(t)
	stored := rawText + strings.Repeat("x", 300_000)
	s.backend.Must(journal.Command{Actor: rawText,
		Pause: &journal.SetPause{Product: "shop", Pause: &topology.Pause{Actor: rawText, Reason: stored}}})
	for _, line := range []string{"status", "status shop", "history", "explain shop", "topology", "check", "switchover shop --dry-run"} {
		_, out, errs := s.run(line)
		assert.False(t, strings.ContainsAny(out+errs, controls), "%s: %.400q", line, out+errs)
		assert.NotContains(t, out+errs, "\nforged", line)
		assert.Less(t, len(out+errs), 30_000, line)
	}
	_, out, _ := s.run("status")
	assert.Contains(t, out, `\x1b[2J`, "the text is shown, with escapes")

	_, out, _ = s.run("history -o json")
	assert.False(t, strings.ContainsAny(out, controls))
	var entries []journal.Entry
	require.NoError(t, json.Unmarshal([]byte(out), &entries))
	var reasons []string
	for _, e := range entries {
		reasons = append(reasons, e.Why)
	}
	assert.True(t, strings.Contains(strings.Join(reasons, ""), stored), "a program gets what is stored")
}

func TestReasonsAndNamesAreValidatedOnInput(t *testing.T) {
	s := newShell(t)
	code, _, errs := s.run("pause shop --reason " + strings.Repeat("x", 1001))
	assert.Equal(t, cli.ExitUsage, code)
	assert.Equal(t, "failoverd: --reason: it has 1001 characters, and the limit is 1000: shorten it\n", errs)
	var out bytes.Buffer
	code = run(t.Context(), cli.Streams{Out: &out, Err: &out, Env: func(name string) string { return s.env[name] }},
		[]string{"panel", "--name", "a\nb"})
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, out.String(), `--name: "a\nb" has a line break`)

	client, err := api.NewClient([]string{s.server.URL}, nil)
	require.NoError(t, err)
	client.Actor = rawText + strings.Repeat("x", 1000)
	_, err = client.Pause(t.Context(), "shop", api.PauseRequest{Reason: strings.Repeat("x", 300_000)})
	assert.ErrorContains(t, err, "the limit is 1000")
	_, err = client.Pause(t.Context(), "shop", api.PauseRequest{Reason: rawText})
	require.NoError(t, err)
	pause := s.backend.State().Products["shop"].Chain.Pause
	assert.Equal(t, `rack forged line\x1b[2J\x1b[31m\u009b\u202e\x7f end`, pause.Reason)
	assert.True(t, strings.HasPrefix(pause.Actor, pause.Reason), pause.Actor)
	assert.Len(t, pause.Actor, 255)
}

func TestLogsHaveNoControlCharacters(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		var out bytes.Buffer
		logger, err := app.NewLogger(config.Log{JSON: asJSON}, &out)
		require.NoError(t, err)
		logger.Info("paused", "why", rawText, "names", []string{rawText})
		assert.False(t, strings.ContainsAny(out.String(), controls), "%q", out.String())
		assert.NotContains(t, out.String(), "\nforged")
	}
}
