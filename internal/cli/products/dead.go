package products

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
)

// MarkDeadCommand returns the command "mark-dead", which declares that a server's host is lost for good.
func (c *Commands) MarkDeadCommand() *cobra.Command {
	var o planFlags
	cmd := &cobra.Command{
		Use:   "mark-dead PRODUCT SERVER --reason TEXT",
		Short: "Declare that the host of a server is lost for good",
		Long: `Says that mysqld does not run on this server and will not continue with its old data.
failoverd then no longer waits for writes that only this server may have acknowledged, and
takes it out of rotation. Use it only when you are sure: a server that is merely cut off
from the watchers may still acknowledge writes. The command is refused while any watcher
reaches the server. If the server answers later, it returns to rotation once it is
confirmed to have no errant transactions.`,
		Example:           `  failoverd server mark-dead shop db2 --reason "board burnt"`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: c.CompleteServers,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.requireReason(cmd.Context(), &o, "server mark-dead"); err != nil {
				return err
			}
			return c.requestPlan(cmd.Context(), o, func(ctx context.Context, client *api.Client, dryRun bool, as dryRunState) (api.PlanReply,
				error) {
				return client.Dead(ctx, args[0], api.DeadRequest{Server: args[1], Reason: o.reason, DryRun: dryRun, Epoch: as.epoch})
			})
		},
	}
	o.flags(cmd)
	return c.WithConnectionFlags(cmd)
}
