package cli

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
	YesOnly     = "use --yes to go ahead"
	YesOrDryRun = YesOnly + ", or --dry-run to see what would be done"
)

// CheckCanAsk returns a usage error with hint if a confirmation is needed (no --yes) and there is no terminal. Call it before any change.
// yes is the value of --yes.
func (c *Kit) CheckCanAsk(yes bool, hint string) error {
	if yes || c.InTerminal {
		return nil
	}
	return &ExitError{Code: ExitUsage, Message: "this command asks for confirmation, but there is no terminal: nothing was done", Hint: hint}
}

// AddYesFlag adds the flag --yes to cmd.
func AddYesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask")
}

// ConfirmUnless asks for confirmation, unless yes (--yes) is set.
func (c *Kit) ConfirmUnless(ctx context.Context, yes bool, question string) error {
	if yes {
		return nil
	}
	return c.Confirm(ctx, question)
}

// Confirm asks a yes/no question on the terminal. It returns an error for any answer but yes, and when ctx ends.
func (c *Kit) Confirm(ctx context.Context, question string) error {
	switch strings.ToLower(strings.TrimSpace(c.Prompt(ctx, question+" [y/N] "))) {
	case "y", "yes":
		return nil
	}
	return Exitf(ExitRefused, "nothing was changed")
}

// ConfirmName makes the user type name to confirm an irreversible action, because "y" is typed too quickly.
func (c *Kit) ConfirmName(ctx context.Context, warning, name string) error {
	if strings.TrimSpace(c.Prompt(ctx, fmt.Sprintf("%s Type %s to go ahead: ", c.Paint(console.Bad, warning), name))) == name {
		return nil
	}
	return Exitf(ExitRefused, "that was not %q: nothing was changed", name)
}

// Prompt prints a question and reads one line from the terminal. It returns "" if there is no answer.
func (c *Kit) Prompt(ctx context.Context, question string) string {
	fmt.Fprint(c.Err, question)
	if c.lines == nil {
		c.lines = bufio.NewReader(c.In) // one for all questions, for it reads ahead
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
		fmt.Fprintln(c.Err)
		return ""
	}
}
