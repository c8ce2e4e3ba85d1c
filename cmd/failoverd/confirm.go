package main

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
)

// The hints for a command that needs confirmation and has no terminal.
const (
	yesOnly     = "use --yes to go ahead"
	yesOrDryRun = yesOnly + ", or --dry-run to see what would be done"
)

// checkCanAsk returns a usage error with hint if a confirmation is needed (no --yes) and there is no terminal. Call it before any change.
// yes is the value of --yes.
func (c *cli) checkCanAsk(yes bool, hint string) error {
	if yes || c.inTerminal {
		return nil
	}
	return &exitError{code: exitUsage, message: "this command asks for confirmation, but there is no terminal: nothing was done", hint: hint}
}

func addYesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask")
}

// confirmUnless asks for confirmation, unless yes (--yes) is set.
func (c *cli) confirmUnless(ctx context.Context, yes bool, question string) error {
	if yes {
		return nil
	}
	return c.confirm(ctx, question)
}

// confirm asks a yes/no question on the terminal. It returns an error for any answer but yes, and when ctx ends.
func (c *cli) confirm(ctx context.Context, question string) error {
	switch strings.ToLower(strings.TrimSpace(c.prompt(ctx, question+" [y/N] "))) {
	case "y", "yes":
		return nil
	}
	return exitf(exitRefused, "nothing was changed")
}

// confirmName makes the user type name to confirm an irreversible action, because "y" is typed too quickly.
func (c *cli) confirmName(ctx context.Context, warning, name string) error {
	if strings.TrimSpace(c.prompt(ctx, fmt.Sprintf("%s Type %s to go ahead: ", c.paint(console.Bad, warning), name))) == name {
		return nil
	}
	return exitf(exitRefused, "that was not %q: nothing was changed", name)
}

// prompt prints a question and reads one line from the terminal. It returns "" if there is no answer.
func (c *cli) prompt(ctx context.Context, question string) string {
	fmt.Fprint(c.err, question)
	if c.lines == nil {
		c.lines = bufio.NewReader(c.in) // one for all questions, for it reads ahead
	}
	answers := make(chan string, 1)
	go func() { // it may outlive the question: reading a terminal cannot be called off
		line, _ := c.lines.ReadString('\n')
		answers <- line
	}()
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		fmt.Fprintln(c.err)
		return ""
	}
}
