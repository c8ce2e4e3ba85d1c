package products

import (
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/app/serve"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
)

// WatchersBootstrapCommand returns the command "watchers bootstrap".
func (c *Commands) WatchersBootstrapCommand() *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use:   "bootstrap --config FILE",
		Short: "Let the watcher on this machine found the cluster of a new installation",
		Long: `Run it once on the machine of each watcher of a new installation, in any order, before or
after the watcher starts. It leaves a mark in the data directory. The watcher founds the
cluster with the watchers of its configuration, and removes the mark.

A watcher that has state only removes the mark. Do not run this for a watcher that lost its
disk, or for a further one: these get their state from the leader.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			cfg, err := config.Load(path)
			if err != nil {
				return cli.UsageError(err)
			}
			if err := serve.MarkFirstStart(cfg.Data); err != nil {
				return cli.Exitf(cli.ExitFailed, "%v", err).WithHint("run this as root, or as the watcher's user")
			}
			c.Say("", cfg.ID+" founds the cluster as soon as it runs, unless it is a member of one. \"failoverd watchers\" shows the result.")
			return nil
		},
	}
	cmd.Flags().StringVarP(&path, "config", "c", "/etc/failoverd/watcher.yaml", "configuration `file`")
	return cmd
}

// printNoCluster prints that the answering watcher is a member of no Raft cluster, and what to do about it.
func (c *Commands) printNoCluster(watcher string) {
	c.Say("", c.Paint(console.Bad, "no watcher leads")+": "+watcher+" is a member of no cluster (0 voters): "+api.HelpNoCluster)
}
