package products

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app/serve"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
)

// WatchersCommand returns the command "watchers".
func (c *Commands) WatchersCommand() *cobra.Command {
	var output cli.Format
	var local bool
	cmd := &cobra.Command{
		Use:   "watchers",
		Short: "List the watchers and their leader",
		Args:  cobra.NoArgs,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, _ []string) error {
			status, err := client.Status(ctx, local)
			if err != nil {
				return err
			}
			if !local {
				status = client.WithReach(ctx, status)
			}
			if output != cli.AsTable {
				return c.Encode(output, status.WithPresence().Watchers)
			}
			c.printWatchers(status)
			return nil
		}),
	}
	cli.AddFormatFlag(cmd, &output)
	cmd.Flags().BoolVar(&local, "local", false, "what the first endpoint itself knows, without going to the leader")
	return c.WithConnectionFlags(cmd)
}

// WatchersAddCommand returns the command "watchers add".
func (c *Commands) WatchersAddCommand() *cobra.Command {
	return c.WithConnectionFlags(&cobra.Command{
		Use:   "add ID RAFT-HOST:PORT",
		Short: "Add a new, empty watcher to the cluster",
		Long: `Makes a watcher a member. It must be running ("failoverd serve", without
--bootstrap) with an empty data directory. To replace one that lost its disk,
remove the old member first. An enrolled host takes "failoverd token create --replace".`,
		Args: cobra.ExactArgs(2),
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			if err := client.Join(ctx, api.JoinRequest{ID: args[0], Raft: args[1]}); err != nil {
				return err
			}
			c.Printf("%s is a member\n", args[0])
			return nil
		}),
	})
}

// WatchersRemoveCommand returns the command "watchers remove".
func (c *Commands) WatchersRemoveCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "remove ID",
		Short: "Take a watcher out of the cluster",
		Long: `Takes a watcher out of the cluster, and leaves its certificate valid. The leader cannot remove
itself: transfer the leadership first. For an enrolled host, "failoverd host remove" does all that.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.CheckCanAsk(yes, cli.YesOnly); err != nil {
				return err
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			if err := c.ConfirmUnless(cmd.Context(), yes, "Remove watcher "+args[0]+"?"); err != nil {
				return err
			}
			if err := client.Remove(cmd.Context(), args[0]); err != nil {
				return err
			}
			c.Printf("%s is removed\n", args[0])
			return nil
		},
	}
	cli.AddYesFlag(cmd, &yes)
	return c.WithConnectionFlags(cmd)
}

// WatchersTransferCommand returns the command "watchers transfer".
func (c *Commands) WatchersTransferCommand() *cobra.Command {
	return c.WithConnectionFlags(&cobra.Command{
		Use:   "transfer [ID]",
		Short: "Hand the leadership to another watcher",
		Long:  "Hands the leadership to the named watcher, or to the one that is most up to date. Writes to MySQL are not touched.",
		Args:  cobra.MaximumNArgs(1),
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			if err := client.Transfer(ctx, strings.Join(args, "")); err != nil {
				return err
			}
			c.Println("the leadership was handed over")
			return nil
		}),
	})
}

// WatchersRecoverCommand returns the command "watchers recover".
func (c *Commands) WatchersRecoverCommand() *cobra.Command {
	var path string
	var yes bool
	cmd := &cobra.Command{
		Use:   "recover --config FILE",
		Short: "Continue with one watcher when a majority is lost for good",
		Long: `Makes the watcher on this machine the only member of its cluster, with the data that it
has on disk. Run it on the machine of the surviving watcher, while that is stopped.

Use it only when a majority of the watchers lost their data. If their data still exists,
start them instead: two of three are enough. The command is refused while another watcher
answers.

What only the lost watchers knew is gone: at worst the last promotion, or the last
changes of products. Therefore every product is only observed afterwards, until you have
compared "failoverd status" with your servers and say "failoverd mode PRODUCT auto".`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := config.Load(path)
			if err != nil {
				return cli.UsageError(err)
			}
			if err := c.CheckCanAsk(yes, cli.YesOnly); err != nil {
				return err
			}
			if living := serve.ReachablePeers(cfg); len(living) > 0 {
				return &cli.ExitError{Code: cli.ExitRefused, Message: "other watchers answer: " + strings.Join(living, ", ") + ". Nothing was changed",
					Hint: "\"failoverd watchers\" shows whether a majority runs; then \"failoverd watchers remove\" and \"failoverd watchers add\" " +
						"replace a lost one"}
			}
			if !yes {
				if err := c.ConfirmName(cmd.Context(), "What only the other watchers knew is lost, and none of them may start with its old data again.",
					cfg.ID); err != nil {
					return err
				}
			}
			products, err := serve.Recover(cfg)
			if err != nil {
				return err
			}
			c.Printf("%s is the only watcher now, with products %s. All of them are only observed.\n", cfg.ID, strings.Join(products, ", "))
			others := "Then start new watchers with new IDs and empty data directories, and add them with \"failoverd watchers add\"."
			if cli.RenewsItself(pki.Pair{Cert: cfg.TLS.Cert}) {
				others = "Then replace each lost watcher: \"failoverd token create --replace NAME\" prints the token for its new host."
			}
			c.Say("", "Next: start this watcher, compare \"failoverd status\" with your servers, and run \"failoverd mode PRODUCT auto\". "+
				others)
			return nil
		},
	}
	cmd.Flags().StringVarP(&path, "config", "c", "/etc/failoverd/watcher.yaml", "configuration `file`")
	cli.AddYesFlag(cmd, &yes)
	return cmd
}
