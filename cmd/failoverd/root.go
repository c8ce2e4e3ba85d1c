package main

import (
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/cli"
)

func newRootCommand(c *cli.Kit) *cobra.Command {
	var showVersion bool
	root := &cobra.Command{
		Use:   "failoverd",
		Short: "MySQL high availability: automatic failover, switchover and backups",
		Long: `failoverd watches MySQL chains (master → candidate → slave, master → dump),
promotes the candidate when the master dies, without losing an acknowledged
write, and publishes the new master to the web servers.

Inspect the chains:     failoverd status, topology, history, explain PRODUCT
Change the master:      failoverd switchover PRODUCT --dry-run, then without --dry-run
Before manual work:     failoverd pause PRODUCT --reason "rack move" --for 2h
When a failover waits:  failoverd explain PRODUCT shows which server it waits for, and how to override

Commands ask a watcher. Its address and your certificate come from --endpoints, --ca, --cert
and --key, else from FAILOVERD_ENDPOINTS, FAILOVERD_CA, FAILOVERD_CERT and FAILOVERD_KEY,
else from ~/.config/failoverd/client.yaml or /etc/failoverd/client.yaml.

Durations are written as 90s, 15m, 2h, 30d or 1d12h.

` + cli.ExitHelp,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return printVersion(c, cli.AsTable)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "print the version")
	newGroups(c).addCommands(root)
	c.FinishTree(root)
	return root
}
