package backups

import (
	"context"
	"errors"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// BackupRunCommand returns the command "backup run".
func (c *Commands) BackupRunCommand() *cobra.Command {
	var path string
	var checkOnly, once, base, encrypt, newKey bool
	var weaken []string
	cmd := &cobra.Command{
		Use:   "run --config FILE",
		Short: "Run the dump service, which backs up a product to object stores",
		Long: `Runs beside the dump slave of a product. It takes a snapshot every 15 minutes, ships the
binary log within seconds for point-in-time recovery, runs a restore drill each
week, and prunes expired backups. It reports to the watchers, and "failoverd status"
shows its state. A failover interrupts a running snapshot.

It also takes physical bases by MySQL's CLONE, from which a large server is restored faster:
by default each day from 5 GB of rows on, and when it gets SIGUSR1.

The stores hold the backups' policy: retention, recipients, object lock and the list of stores.
What the configuration leaves out is continued from there. A weaker value in it is not applied
until you run this command once with --weaken. That stores the policy and exits:

  retention     the shorter retention of the configuration
  encryption    no encryption, if the configuration names no recipients; else a retired key
  object-lock   the weaker object lock of the configuration, or none
  stores        only the stores of the configuration

A new store gets backups in clear only if you choose so, with --weaken encryption or with
encryption.plain. --encrypt is the other choice: it makes an identity if there is no key yet.
--new-key always makes one, and retires all other keys. Use it when the identity is lost, or
when somebody else may have it.

A snapshot has these limits, beside those in docs/backup.md:

- failoverd cannot rule out unlogged changes after the dump slave restarted, a client wrote to
  it, or somebody set its super_read_only. So some tables are read in full when they next
  change, and that snapshot takes longer. These are large tables, and tables with a text key or
  a second unique key.
- If the backed-up server is a writable master with 200 tables or more, DDL that ran with
  sql_log_bin = 0 reaches the backups only with the daily snapshot that reads all rows.
- A FLUSH or ANALYZE on the dump slave does no harm. But if the binary log with that statement
  is purged before the dump service has read it, the service treats the statement as a write to
  the dump slave.
- In a master-master pair, writes to the dump slave reach the master too, so a restore includes
  them.
- If the dump slave lags by more than 10 seconds, the snapshot is dated back to when the master
  had that data, and carries a warning.
- A dump service that reaches no watcher keeps to its schedule. Two dump services never take
  snapshots of one product at once.
- Without watchers, the service treats a writable server without a source as the master.
- A snapshot waits 10 seconds for a long transaction of the applier. Then the snapshot fails,
  and is tried again.
- Leave the instrument wait/lock/metadata/sql/mdl of the Performance Schema enabled: it tells
  the snapshot which session waits for one of its locks.
- A dump service that is killed leaves no lock and no stopped applier. A dump service that is
  frozen keeps its locks until you end its process.
- On a busy server, a long SELECT that began just before a snapshot may block the table that it
  reads until the SELECT ends.`,
		Example: `  failoverd backup run --check
  failoverd backup run --once                # one snapshot now, also while the service is down
  failoverd backup run --once --base         # one physical base now
  failoverd backup run --weaken retention    # after you have shortened it in the configuration`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			parts, err := parsePolicyParts(weaken)
			if err != nil {
				return err
			}
			changes := len(parts) > 0 || encrypt || newKey
			if checkOnly || (changes && !once) {
				if checked, err := c.CheckAsUnit(cmd, "failoverd-dump", path); checked {
					return err
				}
			}
			cfg, err := config.LoadDump(path)
			if err != nil {
				return cli.UsageError(err)
			}
			if base && (!once || cfg.Base.Dir == "") {
				return cli.Usagef("--base needs --once, and base.dir in %s: a directory with room for all of the server's files", path)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM)
			defer stop()
			setup, err := dump.Prepare(ctx, cfg, c.Err)
			if err != nil {
				return err
			}
			switch {
			case checkOnly:
				return c.printDumpCheck(setup.Check(ctx))
			case changes:
				if err := c.changePolicy(ctx, setup, cfg, parts, newKey); err != nil {
					return err
				}
				if !once && newKey {
					c.Say("", "The dump service follows that by itself. Earlier backups still need the earlier key.")
					return nil
				}
				if !once {
					c.Say("", "A dump service that runs without a key follows that within a minute. "+
						"For other changes it needs a restart: systemctl restart failoverd-dump")
					return nil
				}
			}
			if once {
				take := c.takeSnapshot
				if base {
					take = c.takeBase
				}
				const hint = "no snapshot was taken: run the same command again once the server answers"
				return refuseUnencrypted(setup.Once(ctx, func(service *backup.Service) error {
					return c.abortIfFrozen(ctx, setup.Server(), hint, func(ctx context.Context) error { return take(ctx, service) })
				}))
			}
			return setup.Run(ctx, func(ctx context.Context, service *backup.Service) {
				takeBasesOnSignal(ctx, service)
				setup.Log.Info("dump service started", "product", cfg.Product, "server", cfg.Server.Name, "version", c.Version, "every", cfg.Every)
				_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // without systemd it does nothing
				service.Run(ctx)
				setup.Log.Info("dump service stopped")
			})
		},
	}
	f := cmd.Flags()
	f.StringVarP(&path, "config", "c", defaultDumpConfig, "configuration `file`")
	f.BoolVar(&checkOnly, "check", false, "test the server, the account's privileges, the stores and a server for drills, then exit")
	f.BoolVar(&once, "once", false, "take one snapshot, store it in all stores, then exit")
	f.BoolVar(&base, "base", false, "with --once, take a physical base instead of a snapshot")
	f.StringSliceVar(&weaken, "weaken", nil, "store these parts of the backups' policy as the configuration has them, `PART,...`")
	f.BoolVar(&encrypt, "encrypt", false, "encrypt the backups from now on, then exit")
	f.BoolVar(&newKey, "new-key", false, "encrypt the backups for a new identity alone from now on, then exit")
	cmd.MarkFlagsMutuallyExclusive("check", "weaken", "encrypt", "new-key")
	return cmd
}

// changePolicy weakens these parts of the backups' policy, or else changes the key or turns encryption on. It prints the policy.
func (c *Commands) changePolicy(ctx context.Context, setup *dump.Setup, cfg config.Dump, weaken []snapshot.PolicyPart,
	newKey bool) (err error) {
	var policy snapshot.Policy
	switch {
	case len(weaken) > 0:
		policy, err = setup.Weaken(ctx, weaken)
	case newKey:
		policy, err = setup.BeginAnew(ctx)
	default:
		policy, err = setup.Encrypt(ctx)
	}
	if err != nil {
		return refuseUnencrypted(err)
	}
	c.Say("", "The backups' policy is now: "+policy.String())
	if path := cfg.IdentityFile(); len(weaken) == 0 && path != "" {
		for _, sentence := range enroll.KeepIdentityAdvice(path, cfg.Product) {
			c.Say("", sentence)
		}
	}
	return nil
}

// parsePolicyParts parses the values of --weaken: the backup protections, such as retention or encryption, that may be reduced.
func parsePolicyParts(names []string) (parts []snapshot.PolicyPart, err error) {
	for _, name := range names {
		if !slices.Contains(snapshot.PolicyParts, snapshot.PolicyPart(name)) {
			return nil, cli.Usagef("--weaken: %q is not retention, encryption, object-lock or stores", name)
		}
		parts = append(parts, snapshot.PolicyPart(name))
	}
	return parts, nil
}

// refuseUnencrypted adds exit code 3 (refused) to snapshot.ErrUnencrypted. Other errors pass unchanged.
func refuseUnencrypted(err error) error {
	if errors.Is(err, snapshot.ErrUnencrypted) {
		return &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Cause: err}
	}
	return err
}

// printDumpCheck prints the result of checking the dump service's configuration, server and stores. It fails if there is a problem.
func (c *Commands) printDumpCheck(found dump.Findings) error {
	for _, text := range found.Notes {
		c.Say("note: ", text)
	}
	for _, text := range found.Warnings {
		c.Say("warning: ", text)
	}
	for _, text := range found.Problems {
		c.Printf("%s  %s\n", c.Paint(console.Bad, "error"), text)
	}
	switch {
	case len(found.Problems) > 0:
		return &cli.ExitError{Code: cli.ExitFailed}
	case len(found.Warnings) > 0:
		c.Println("configuration, server, privileges and the configured stores are good; see the warnings")
	default:
		c.Println("configuration, server, privileges and stores are good")
	}
	return nil
}

// takeSnapshot takes one snapshot, and shows its progress.
func (c *Commands) takeSnapshot(ctx context.Context, service *backup.Service) error {
	line := c.NewProgressLine()
	defer line.End()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for watching.Err() == nil {
			if r := service.Report(time.Now()).Running; r != nil {
				line.Show(cli.ProgressText(r.Bytes, r.Of, time.Duration(r.ForMs)*time.Millisecond))
			}
			retry.Sleep(watching, cli.PollEvery)
		}
	}()
	m, err := service.Once(ctx)
	stop()
	line.End()
	if errors.Is(err, backup.ErrNotNow) {
		return &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Cause: err,
			Hint: "\"failoverd backup now PRODUCT\" asks the running dump service"}
	}
	if m.ID != "" && !m.Finished.IsZero() {
		c.printNewSnapshot(backup.Summarize(m, c.Now()))
		if drift := m.DriftWarning(); drift != "" {
			c.Say("warning: ", drift)
		}
	}
	return err
}
