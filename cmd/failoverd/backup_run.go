package main

import (
	"context"
	"errors"
	"os/signal"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
)

func (c *cli) backupRunCommand() *cobra.Command {
	var path string
	var checkOnly, once, base bool
	cmd := &cobra.Command{
		Use:   "run --config FILE",
		Short: "Run the dump service, which backs up a product to object stores",
		Long: `Runs beside the dump slave of a product. It takes a snapshot every 15 minutes, ships the
binary log within seconds for point-in-time recovery, runs restore drills if they are
configured, and prunes expired backups. It reports to the watchers, and "failoverd status"
shows its state. A failover interrupts a running snapshot. Only drills and physical bases
write to this machine's disks.

With base.dir in the configuration it can take physical bases by MySQL's CLONE, from which
a large server is restored faster: every base.every, and when it gets SIGUSR1.`,
		Example: `  failoverd backup run --check
  failoverd backup run --once                # one snapshot now, also while the service is down
  failoverd backup run --once --base         # one physical base now`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if checkOnly {
				if checked, err := c.checkAsUnit(cmd, "failoverd-dump", path); checked {
					return err
				}
			}
			cfg, err := config.LoadDump(path)
			if err != nil {
				return usageError(err)
			}
			c.warnAboutFile(cfg.Warnings)
			if base && (!once || cfg.Base.Dir == "") {
				return usagef("--base needs --once, and base.dir in %s: a directory with room for all of the server's files", path)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM)
			defer stop()
			setup, err := dump.Prepare(ctx, cfg, c.err)
			if err != nil {
				return err
			}
			if checkOnly {
				for _, text := range setup.Limits() {
					c.say("note: ", text)
				}
				return c.printDumpCheck(setup.Check(ctx))
			}
			service, err := setup.NewService()
			if err != nil {
				return err
			}
			const hint = "no snapshot was taken: run the same command again once the server answers"
			if base {
				return c.whileAnswering(ctx, setup.Server(), hint, func(ctx context.Context) error { return c.baseOnce(ctx, service) })
			}
			if once {
				return c.whileAnswering(ctx, setup.Server(), hint, func(ctx context.Context) error { return c.dumpOnce(ctx, service) })
			}
			orderBases(ctx, service)
			setup.Log.Info("dump service started", "product", cfg.Product, "server", cfg.Server.Name, "version", buildVersion(), "every", cfg.Every)
			_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // without systemd it does nothing
			service.Run(ctx)
			setup.Log.Info("dump service stopped")
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVarP(&path, "config", "c", defaultDumpConfig, "configuration `file`")
	f.BoolVar(&checkOnly, "check", false, "test the server, the account's privileges, the stores and a server for drills, then exit")
	f.BoolVar(&once, "once", false, "take one snapshot, store it in all stores, then exit")
	f.BoolVar(&base, "base", false, "with --once, take a physical base instead of a snapshot")
	return cmd
}

func (c *cli) printDumpCheck(problems []string) error {
	for _, text := range problems {
		c.printf("%s  %s\n", c.paint(console.Bad, "error"), text)
	}
	if len(problems) > 0 {
		return &exitError{code: exitFailed}
	}
	c.println("configuration, server, privileges and stores are good")
	return nil
}

// dumpOnce takes one snapshot, and shows how it goes.
func (c *cli) dumpOnce(ctx context.Context, service *backup.Service) error {
	line := c.newProgressLine()
	defer line.end()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for watching.Err() == nil {
			if r := service.Report(time.Now()).Running; r != nil {
				line.show(progressText(r.Bytes, r.Of, time.Duration(r.ForMs)*time.Millisecond))
			}
			retry.Sleep(watching, pollEvery)
		}
	}()
	m, err := service.Once(ctx)
	stop()
	line.end()
	if errors.Is(err, backup.ErrNotNow) {
		return &exitError{code: exitRefused, message: err.Error(), cause: err,
			hint: "\"failoverd backup now PRODUCT\" asks the running dump service"}
	}
	if m.ID != "" && !m.Finished.IsZero() {
		c.printTaken(backup.Summarize(m, c.now()))
	}
	return err
}
