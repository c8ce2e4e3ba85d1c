package setup

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
)

// NotifyCommand returns the command "notify".
func (c *Commands) NotifyCommand() *cobra.Command {
	return cli.CommandGroup("notify", "Add, list, test and remove the receivers of notifications", c.notifyAddCommand(), c.notifyListCommand(),
		c.notifyTestCommand(), c.notifyRemoveCommand())
}

func (c *Commands) notifyTestCommand() *cobra.Command {
	return c.WithConnectionFlags(&cobra.Command{
		Use:   "test [NAME]",
		Short: "Send a test message to each receiver",
		Long: `The watcher that leads sends one test message to each receiver, or to the one that you name,
and this command prints the answers. It fails too if another watcher lacks the receiver.`,
		Args: cobra.MaximumNArgs(1),
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			all, err := client.TestNotify(ctx, strings.Join(args, ""))
			if err != nil {
				return err
			}
			failed, missing := 0, false
			var t cli.Table
			for _, d := range all {
				result := cli.Styled("✓ "+d.Answer, console.Good)
				if d.Error != "" {
					failed++
					result = cli.Styled("✗ "+d.Error, console.Bad)
				}
				t.Row(cli.Styled(d.Target, console.Bold), cli.Plain(console.Took(d.Ms)), result)
			}
			c.PrintTable(t)
			for _, d := range all {
				c.warnOfMissingReceiver(d.Target, d.MissingAt)
				missing = missing || len(d.MissingAt) > 0
			}
			if missing && failed == 0 {
				return cli.Exitf(cli.ExitFailed, "not every watcher would notify").
					WithHint("\"failoverd notify add\" gives all watchers a receiver, once they are upgraded")
			}
			if failed > 0 {
				return fmt.Errorf("%d of %d receivers did not take the message", failed, len(all))
			}
			return nil
		}),
	})
}
