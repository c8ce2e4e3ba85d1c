package products

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
)

// MaintenanceCommand returns the command "server maintenance".
func (c *Commands) MaintenanceCommand() *cobra.Command {
	var o planFlags
	var length time.Duration
	var end, shorten bool
	cmd := &cobra.Command{
		Use:   "maintenance PRODUCT SERVER --reason TEXT",
		Short: "Take a server out of rotation for a while, or back in",
		Long: `Takes a server other than the master out of rotation: it is not published for reads, it
acknowledges no writes, and failoverd does nothing to it until the time given with --for
is over, or until you run the command with --end. Writes continue: if the server
acknowledges them, another one takes over first. The server returns to rotation once it
is confirmed to have no errant transactions.

A second maintenance of the server takes the place of the first. It is refused if it would
end earlier, unless you give --shorten.`,
		Example: `  failoverd server maintenance shop db3 --reason "new disk" --for 2h
  failoverd server maintenance shop db3 --end`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: c.CompleteServers,
		RunE: func(cmd *cobra.Command, args []string) error {
			ask := api.MaintenanceRequest{Server: args[1], End: end, Shorten: shorten}
			switch {
			case end && cmd.Flags().Changed("for"):
				return cli.Usagef("--for is for the beginning of maintenance, --end for its end")
			case cmd.Flags().Changed("for") && length <= 0:
				return cli.Usagef("--for must be above 0")
			case cmd.Flags().Changed("for"):
				ask.For = length.String()
			}
			if !end {
				if err := c.requireReason(cmd.Context(), &o, "server maintenance"); err != nil {
					return err
				}
			}
			return c.requestPlan(cmd.Context(), o, func(ctx context.Context, client *api.Client, dryRun bool, as dryRunState) (api.PlanReply,
				error) {
				ask.Reason, ask.DryRun, ask.Epoch = o.reason, dryRun, as.epoch
				return client.Maintenance(ctx, args[0], ask)
			})
		},
	}
	o.flags(cmd)
	cmd.Flags().DurationVar(&length, "for", 0, "for how long (default: until --end)")
	cmd.Flags().BoolVar(&shorten, "shorten", false, "even if the server's present maintenance would last longer")
	cmd.Flags().BoolVar(&end, "end", false, "take it back in")
	return c.WithConnectionFlags(cmd)
}
