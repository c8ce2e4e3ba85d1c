package cli

import (
	"bytes"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestQuotedWordsSurviveShellParsing(t *testing.T) {
	for _, text := range []string{"shop.orders", "it's $HOME `x`", "a\x1b[2J\u009b\u202e\\'\nb", "größe"} {
		word := ShellArg(text)
		assert.Equal(t, word, EscapeText(word))
		var out bytes.Buffer
		cmd := exec.CommandContext(t.Context(), "bash", "-c", "printf %s "+word)
		cmd.Stdout = &out
		require.NoError(t, cmd.Run())
		assert.Equal(t, text, out.String())
	}
}
