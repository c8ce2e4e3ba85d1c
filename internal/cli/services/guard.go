package services

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/guard"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// guardPollTimeout limits the long poll of a guard. It is a little longer than the leader takes to answer.
const guardPollTimeout = 5 * time.Second

// GuardCommand returns "failoverd guard", the agent beside mysqld that kills a hung or replaced master at the watchers' request.
func (c *Commands) GuardCommand() *cobra.Command {
	dataDir, restartCommand, syncEvery := "", "", time.Duration(0)
	cmd := &cobra.Command{
		Use:   "guard",
		Short: "Run beside MySQL, and kill a hung or replaced master at the watchers' request",
		Long: `Runs on a database server, beside mysqld, and waits for requests from the leading watcher.

A master that hangs for a second and that its replicas have lost is killed with SIGKILL, so
that another server takes over sooner: without a guard nobody can tell whether it goes on. An old
master that goes on after it was replaced is killed in the same way. systemd starts it again,
and "failoverd rewind" rolls back unacknowledged transactions.

A deadAfter that you set in the inventory wins over that second. The guard does not kill a
master that answers on its own host, a mysqld that is shutting down, or one with tables outside
InnoDB. When it does not kill, it tells the leader why, and failoverd goes on as without a guard.

When no leader answers, the guard ends the commit delay of flow control, and makes a candidate
that skips syncs to catch up sync each commit again. For that, root must be able to log in at
mysqld's socket without a password.

The guard also syncs the server's relay log, beside the commits and not before them. A power
loss at an acker then takes only the last few milliseconds of what it received.

In "failoverd rolling-restart" it restarts mysqld's systemd service, so that the drop-ins
run. On a host without systemd give --restart-command. For "failoverd settings" it reads the
option files, and takes back new settings with which mysqld does not start. It moves a persisted
expiry of the binary log within mysqld-auto.cnf, so that MySQL reads it before it purges.

It reports the free space for the data directory, the binary log and the relay log, and the
settings that MySQL would lose at its next start. It holds 16 MiB beside the binary log, in a
file without a name, so that "failoverd purge-logs" works when that disk is full. When somebody
removes the log that mysqld writes, it puts an empty file there, so that the numbers go on.
For the report of those settings, mysql must log in as root. The guard does not notice an option
file that only root can read, an edit of the unit, or an option that MySQL does not know.

When MySQL presents a new TLS certificate, the guard confirms it, so that the watchers log in.
It keeps the CAs of the other servers in the data directory, so that MySQL verifies its source.

It needs the same certificate as "failoverd rewind", and the right to kill mysqld.

The guard does kill a master that answers on its own host, if that stays cut off during the
hold-down, at the next try, 30 s later. And if the search for tables outside InnoDB takes more
than 0.5 s, it kills mysqld anyway. It never kills one that is starting.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if syncEvery < 0 || syncEvery > 0 && syncEvery < time.Millisecond {
				return cli.Usagef("--sync-relay-log %s is neither 0 nor at least 1ms", syncEvery)
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			client.RetryFor, client.AnswerTimeout, client.FrozenAfter = 0, guardPollTimeout, 0 // its long polls are not slow requests
			logger := hclog.New(&hclog.LoggerOptions{Name: "failoverd", Output: c.Err})
			disks := &guard.DiskReporter{Leader: client}
			go disks.Run(cmd.Context(), dataDir, logger)
			logins := &guard.LoginReporter{Leader: disks, Denied: new(local.RootLogins).Denied, Loses: new(local.NextStart).Loses}
			go logins.Run(cmd.Context(), dataDir)
			relayLog := &guard.RelayLogSyncer{Leader: logins, Every: syncEvery}
			if syncEvery > 0 {
				go relayLog.Run(cmd.Context(), dataDir, logger) // not waited for: a sync may hang with its disk
			}
			restarter := &guard.Restarter{Leader: client, DataDir: dataDir, Command: restartCommand, Logger: logger}
			go restarter.Run(cmd.Context())
			go guard.CertificateReporter{Report: client.ReportCertificate, PinAt: app.PinAtSocket}.Run(cmd.Context(), dataDir, logger)
			go guard.AuthorityKeeper{Ask: client.Authorities}.Run(cmd.Context(), dataDir, logger)
			go guard.OptionsReporter{Poll: client.PollOptions, Read: enroll.ReportOptionFiles}.Run(cmd.Context(), dataDir)
			go guard.KeepExpiry(cmd.Context(), dataDir, logger)
			restorer := &guard.Restorer{Leader: relayLog, Root: mysql.LocalRoot{}}
			go restorer.Run(cmd.Context(), dataDir, logger)
			guard.Run(cmd.Context(), dataDir, restorer, logger)
			return nil
		},
	}
	cmd.Flags().StringVar(&dataDir, "datadir", "/var/lib/mysql", "the server's data `directory`")
	cmd.Flags().StringVar(&restartCommand, "restart-command", "", "the shell `command` that restarts mysqld (default: its systemd service)")
	cmd.Flags().DurationVar(&syncEvery, "sync-relay-log", 10*time.Millisecond,
		"the `interval` between syncs of an acker's relay log, 0 for none")
	return c.WithConnectionFlags(cmd)
}
