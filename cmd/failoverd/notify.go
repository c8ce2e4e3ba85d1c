package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
)

func (c *cli) notifyCommand() *cobra.Command {
	return commandGroup("notify", "Add, list, test and remove the receivers of notifications", c.notifyAddCommand(), c.notifyListCommand(),
		c.notifyTestCommand(), c.notifyRemoveCommand())
}

func (c *cli) notifyTestCommand() *cobra.Command {
	return c.withConnectionFlags(&cobra.Command{
		Use:   "test [NAME]",
		Short: "Send a test message to each receiver",
		Long: `The watcher that leads sends one test message to each receiver, or to the one that you name,
and this command prints the answers. It fails too if another watcher lacks the receiver.`,
		Args: cobra.MaximumNArgs(1),
		RunE: c.withClient(func(ctx context.Context, client *api.Client, args []string) error {
			all, err := client.TestNotify(ctx, strings.Join(args, ""))
			if err != nil {
				return err
			}
			failed, missing := 0, false
			var t table
			for _, d := range all {
				result := cell{"✓ " + d.Answer, console.Good}
				if d.Error != "" {
					failed++
					result = cell{"✗ " + d.Error, console.Bad}
				}
				t.row(cell{d.Target, console.Bold}, plain(console.Took(d.Ms)), result)
			}
			c.printTable(t)
			for _, d := range all {
				c.warnOfMissingReceiver(d.Target, d.MissingAt)
				missing = missing || len(d.MissingAt) > 0
			}
			if missing && failed == 0 {
				return exitf(exitFailed, "not every watcher would notify").
					withHint("\"failoverd notify add\" gives all watchers a receiver, once they are upgraded")
			}
			if failed > 0 {
				return fmt.Errorf("%d of %d receivers did not take the message", failed, len(all))
			}
			return nil
		}),
	})
}
