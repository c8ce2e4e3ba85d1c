package main

import (
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/app/enroll"
)

// leaveCommand returns "failoverd leave", which takes failoverd off this host.
func (c *cli) leaveCommand() *cobra.Command {
	s := hostSetup{cli: c}
	var options enroll.LeaveOptions
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Take failoverd off this host, and keep plain MySQL replication",
		Long: `Undoes "failoverd init" and "failoverd enroll" on this host. Run it as root on each host, in any
order. It says who still uses the proxy, shows what it will change, and asks. After any
failure the same command continues. MySQL is not restarted.

The first database server that leaves ends failover and semi-sync for its product. Afterwards
the master starts writable, and the replicas read-only. To take out one host while the others
go on, run "failoverd host remove" first.`,
		Example: `  failoverd leave --dry-run
  failoverd leave`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.checkCanAsk(s.yes || s.dryRun, yesOrDryRun); err != nil {
				return err
			}
			outcome, err := enroll.Leave(cmd.Context(), options, &s)
			return s.report(cmd.Context(), outcome, err)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&options.Master, "master", false, "where that cannot be proved: this server is the master, and no other is writable")
	f.BoolVar(&options.CutClients, "cut-clients", false, "stop the proxy although applications are connected")
	f.BoolVar(&s.dryRun, "dry-run", false, "show what would change, and change nothing")
	f.BoolVarP(&s.yes, "yes", "y", false, "do not ask")
	return cmd
}

// keepLoginsCommand returns the hidden command that deploy/mysqld-logins.conf runs, so that a cloned server keeps this host's passwords.
func keepLoginsCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "keep-logins",
		Short:  "Before MySQL starts after a clone, let it keep this host's passwords",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(cmd *cobra.Command, _ []string) error { return enroll.KeepLogins(cmd.Context()) },
	}
}
