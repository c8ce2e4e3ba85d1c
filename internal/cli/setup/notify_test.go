package setup

import (
	"bufio"
	"context"
	"fmt"
	"testing"

	"github.com/creack/pty"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/term"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestPastedSecretIsNotEchoedAndTheTerminalIsRestored(t *testing.T) {
	const signal = ""
	for typed, want := range map[string]string{"hunter2\r": "hunter2", "hunter22\x7f\n": "hunter2", "\x04": "", signal: ""} {
		person, terminal, err := pty.Open()
		require.NoError(t, err)
		defer person.Close()
		defer terminal.Close()
		before, err := term.GetState(int(terminal.Fd()))
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		shown := make(chan string, 1)
		go func() {
			screen := bufio.NewReader(person)
			_, _ = screen.ReadString(':')
			if fmt.Fprint(person, typed); typed == signal {
				cancel()
			}
			rest, _ := screen.ReadString('$')
			shown <- rest
		}()
		c := &Commands{Kit: &cli.Kit{Streams: cli.Streams{In: terminal, Out: terminal, Err: terminal, InTerminal: true}.Filtered(nil)}}
		got, err := c.readReceiverSecret(ctx, &secretFlag{path: "-", what: "the key"})
		assert.Equal(t, want, got)
		assert.Equal(t, want == "", err != nil, err)
		fmt.Fprint(terminal, "$")
		assert.NotContains(t, <-shown, "hunter")
		after, err := term.GetState(int(terminal.Fd()))
		require.NoError(t, err)
		assert.Equal(t, before, after)
	}
}
