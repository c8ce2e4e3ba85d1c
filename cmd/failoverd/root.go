package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
)

// cli holds the state that all commands share.
type cli struct {
	streams
	version     string // of this program
	connection  connection
	forPrograms bool          // the output is JSON or YAML
	lines       *bufio.Reader // reads standard input; nil until the first prompt
}

func newRootCommand(c *cli) *cobra.Command {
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

` + exitHelp,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return printVersion(c, asTable)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "print the version")
	c.addCommands(root)
	c.finishTree(root)
	return root
}

// withConnectionFlags adds --endpoints, --ca, --cert and --key to a command that calls the watchers, and returns cmd.
func (c *cli) withConnectionFlags(cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.StringSliceVar(&c.connection.endpoints, "endpoints", nil, "watchers to ask, `host:port,...` (FAILOVERD_ENDPOINTS)")
	f.StringVar(&c.connection.ca, "ca", "", "the CA's certificate `file` (FAILOVERD_CA)")
	f.StringVar(&c.connection.cert, "cert", "", "your certificate `file` (FAILOVERD_CERT)")
	f.StringVar(&c.connection.key, "key", "", "your private key `file` (FAILOVERD_KEY)")
	return cmd
}

// runFunc is the type of a cobra command's RunE.
type runFunc = func(*cobra.Command, []string) error

// withClient returns the RunE of a command that begins by connecting to the watchers.
func (c *cli) withClient(run func(context.Context, *api.Client, []string) error) runFunc {
	return func(cmd *cobra.Command, args []string) error {
		client, err := c.client()
		if err != nil {
			return err
		}
		return run(cmd.Context(), client, args)
	}
}

// client returns an API client for the watchers, configured from flags, environment and client file.
func (c *cli) client() (*api.Client, error) {
	with, err := c.findConnection()
	if err != nil {
		return nil, err
	}
	tlsConfig, err := with.tlsConfig()
	if err != nil {
		return nil, err
	}
	client, err := api.NewClient(with.endpoints, tlsConfig)
	if err != nil {
		return nil, usageError(err)
	}
	client.Actor, client.Via, client.Printable = c.actor(), api.ViaCLI, !c.forPrograms
	client.FrozenAfter, client.SeeksLeader = c.limit(frozenAfter), true
	var once sync.Once
	client.OnLeaderless = func(watcher string) {
		once.Do(func() {
			fmt.Fprintf(c.err, "note: no leader was found: this is what %s knows, and it may be out of date\n", watcher)
		})
	}
	if c.retryFor > 0 {
		client.RetryFor = c.retryFor
	}
	return client, nil
}

// actor returns the caller's name for the history. With TLS the watchers record the certificate's name instead; for a watcher's certificate
// they record both.
func (c *cli) actor() string {
	user := cmp.Or(c.env("SUDO_USER"), c.env("USER"), c.env("LOGNAME"))
	host, err := os.Hostname()
	if user == "" || err != nil {
		return user
	}
	return user + "@" + host
}

// completeProducts is the shell completion for product names.
func (c *cli) completeProducts(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	client, err := c.client()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	client.RetryFor = 0
	status, err := client.Status(cmd.Context(), false)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	for _, p := range status.Products {
		names = append(names, p.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// finishTree gives all commands below root the same help, checks of flags, and usage errors.
func (c *cli) finishTree(root *cobra.Command) {
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return cmp.Or(c.readTextFlags(cmd), checkFlagRules(cmd)) }
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(flagError)
	setHelp(root)
	walkCommands(root, explainWrongArgs)
	walkCommands(root, acceptDays)
}
