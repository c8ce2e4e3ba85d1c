package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// AskUnseen reads a line from the terminal without echo. term.ReadPassword cannot be interrupted, and would leave the echo off.
func (c *Kit) AskUnseen(ctx context.Context, what string) (string, error) {
	defer fmt.Fprintln(c.Err)
	if file, is := c.In.(*os.File); is {
		before, err := term.MakeRaw(int(file.Fd()))
		if err != nil {
			return "", fmt.Errorf("the terminal would show it: %w. Give a file instead", err)
		}
		defer func() { _ = term.Restore(int(file.Fd()), before) }()
	}
	fmt.Fprintf(c.Err, "Paste %s (it is not shown): ", what)
	line, err := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{c.Input(ctx), io.Discard}, "").ReadPassword("")
	if errors.Is(err, io.EOF) { // Ctrl-C or Ctrl-D
		return "", errors.New("interrupted: nothing was done")
	}
	return line, err
}
