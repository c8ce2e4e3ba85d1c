package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
)

// rebuildCommand returns the command "rebuild", which replaces a server's data by a clone or a backup.
func (c *cli) rebuildCommand() *cobra.Command {
	var o planFlags
	var from string
	var acceptLoss bool
	var r serverRestore
	cmd := &cobra.Command{
		Use:   "rebuild PRODUCT SERVER",
		Short: "Replace a broken or quarantined server's data by a clone or a backup",
		Long: `Replaces ALL DATA of a server by a clone of a healthy one (CLONE), and returns it to
rotation. Use it for a server that is quarantined, out of rotation, or whose applier stopped
with an error. Its errant transactions are saved to the object store first. There is no
timeout: more urgent repairs interrupt the clone, and then it continues. With rebuild: auto
failoverd does this by itself for quarantined servers.

It is refused where data would be lost: transactions that only this server holds and that
its binary log no longer has, rows in tables that are not InnoDB, or too few other servers
with the data meanwhile. The reasons are listed. With --accept-data-loss it goes on; it
shows what is lost and asks for the server's name.

When no server can be cloned, restore a backup instead: start the server on an empty data
directory, and give --snapshot newest on a machine that reaches the store. That restores the
newest snapshot and all of the binary log after it. With the name of a snapshot, only that
snapshot is restored. This also works for a server in maintenance. The server returns to
rotation once it is confirmed to have no errant transactions.`,
		Example: `  failoverd server rebuild shop db3
  failoverd server rebuild shop db3 --accept-data-loss --dry-run
  failoverd server rebuild shop db3 --snapshot newest --password-file pw
  failoverd server rebuild shop db3 --snapshot newest --store s3://example-backups/shop?region=eu-central-1`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: c.completeServers,
		RunE: func(cmd *cobra.Command, args []string) error {
			r.output = o.output
			if r.snapshot != "" {
				return c.rebuildFromBackup(cmd.Context(), args[0], args[1], o, r)
			}
			o.confirm = func(ctx context.Context, reply api.PlanReply) error {
				if reply.Plan.Loss != nil {
					return c.confirmName(ctx, "Data will be lost for good.", args[1])
				}
				return c.confirm(ctx, fmt.Sprintf("Replace all data of %s?", args[1]))
			}
			err := c.requestPlan(cmd.Context(), o, func(ctx context.Context, client *api.Client, dryRun bool, as dryRunState) (api.PlanReply,
				error) {
				return client.Rebuild(ctx, args[0], api.RebuildRequest{Server: args[1], From: from, Reason: o.reason, AcceptDataLoss: acceptLoss,
					DryRun: dryRun, Epoch: as.epoch})
			})
			var refused *api.Error
			if !errors.As(err, &refused) || refused.Backup == nil || refused.Backup.Choice || o.dryRun || o.yes {
				return err // --yes is said to a CLONE, not to older data
			}
			for _, reason := range refused.Reasons {
				fmt.Fprintf(c.err, "  - %s\n", reason)
			}
			r.snapshot = newestSnapshot
			return c.restoreAndRejoin(cmd.Context(), args[0], *refused.Backup, o, r)
		},
	}
	o.flags(cmd)
	o.wait = rebuildWait
	cmd.Flags().Lookup("wait").DefValue = rebuildWait.String()
	cmd.Flags().StringVar(&from, "from", "", "the `server` to clone (default: the healthy server that is needed least)")
	cmd.Flags().StringVar(&r.snapshot, "snapshot", "",
		"when no server can be cloned: restore this snapshot, given by its `name`, the beginning of its name, or newest")
	cmd.Flags().BoolVar(&acceptLoss, "accept-data-loss", false, "go on although data will be lost")
	cmd.MarkFlagsMutuallyExclusive("from", "snapshot")
	cmd.MarkFlagsMutuallyExclusive("accept-data-loss", "snapshot")
	r.flags(cmd)
	return c.withConnectionFlags(cmd)
}

// rebuildWait is the default of --wait: how long the command waits for a rebuild to finish.
const rebuildWait = time.Hour

// rebuildFromBackup restores a backup into the server, but only if the watchers confirm that no server can be cloned. A
// backup is always older than a clone.
func (c *cli) rebuildFromBackup(ctx context.Context, product, name string, o planFlags, r serverRestore) error {
	if err := c.checkCanAsk(o.yes || o.dryRun, yesOrDryRun); err != nil {
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	dry, err := client.Rebuild(ctx, product, api.RebuildRequest{Server: name, DryRun: true})
	var refused *api.Error
	switch {
	case err == nil:
		return exitf(exitRefused, "nothing was changed: %s is alive and can be cloned, and no backup is as recent", donorOf(dry.Plan)).
			withHint("\"failoverd server rebuild %s %s\" does that", product, name)
	case !errors.As(err, &refused) || refused.Backup == nil:
		return err
	}
	return c.restoreAndRejoin(ctx, product, *refused.Backup, o, r)
}

// donorOf returns the name of the server that a rebuild plan clones from.
func donorOf(plan promote.Plan) string {
	for _, step := range plan.Steps {
		if step.Goal == promote.Cloned {
			return step.Source
		}
	}
	return "a server"
}

// restoreAndRejoin restores a backup into the server that to names, and asks the watchers to take the server back into service.
func (c *cli) restoreAndRejoin(ctx context.Context, product string, to api.CopyInstead, o planFlags, r serverRestore) error {
	which := "snapshot " + r.snapshot
	if r.snapshot == newestSnapshot {
		which = "the newest snapshot and the binary log after it"
	}
	if o.dryRun {
		return r.preview(ctx, c, product, to)
	}
	question := fmt.Sprintf("Restore %s into %s (%s), which must be empty?", which, to.Server, to.Addr)
	if err := c.confirmUnless(ctx, o.yes, question); err != nil {
		return err
	}
	done, err := r.run(ctx, c, product, to.Addr)
	if err != nil {
		return err
	}
	return c.rejoin(ctx, product, to, done, o)
}

// rejoin tells the watchers that a snapshot was restored into the server that to names, and waits for them to bring the server back
// into service. If they refuse, it stays out of rotation.
func (c *cli) rejoin(ctx context.Context, product string, to api.CopyInstead, done restoreOutput, o planFlags) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	reply, err := c.reportRestored(ctx, client, product, api.RebuildRequest{Server: to.Server, Restored: done.Snapshot, Was: to.UUID,
		Doubt: done.Report.Doubt(), Reason: o.reason})
	if err != nil {
		failed := toExitError(ctx, err)
		return &exitError{code: exitUnknown, message: fmt.Sprintf("%s is restored, and stays out of rotation: %s", to.Server, failed.message),
			reasons: failed.reasons, cause: err,
			hint: fmt.Sprintf("\"failoverd status %s\" says what to do", product)}
	}
	aside := c.messageCLI(o.output) // standard output has the restore already
	if o.wait > 0 && reply.Plan.ID != 0 {
		if err := aside.followPlan(ctx, client, reply.Plan.ID, o.wait, asTable); err != nil {
			return err
		}
	}
	aside.sayf("", "%s comes back into rotation once the master answers and has all that it holds. If no server of %s ever comes back, "+
		"\"failoverd apply\" makes it the master of a new chain.", to.Server, product)
	if doubt := done.Report.Doubt(); doubt != "" {
		aside.sayf("", "%s is doubted: %s", to.Server, doubt)
	}
	if done.Report.Differs() {
		return &exitError{code: exitFailed, message: to.Server + " is restored, but it differs from the backup",
			hint: "the notes say what differs, with the SQL for what is missing. No other check failed"}
	}
	return nil
}

// reportRestored asks the watchers to take a restored server back. It retries until they have probed the server, which they do soon.
func (c *cli) reportRestored(ctx context.Context, client *api.Client, product string, ask api.RebuildRequest) (api.PlanReply, error) {
	var reply api.PlanReply
	err := c.retryUpTo(ctx, c.refusalTimeout(), func(*progressLine) (again bool, err error) {
		reply, err = client.Rebuild(ctx, product, ask)
		return api.IsRetryable(err) || hasCode(err, api.Refused, api.Stale), err
	})
	return reply, err
}
