package services

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/mysql/doublewrite"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/rewind"
)

// RewindCommand returns the command "rewind", which cuts unacknowledged transactions off the binary log before MySQL starts.
func (c *Commands) RewindCommand() *cobra.Command {
	o, stamp := rewind.Options{}, ""
	cmd := &cobra.Command{
		Use:   "rewind",
		Short: "Before MySQL starts, roll back transactions that no replica acknowledged",
		Long: `Runs on a database server before mysqld starts, by the drop-in mysqld-rewind.conf.

A master that dies has commits that wait for an acknowledgement. Nobody was told that they
succeeded, and after a failover the chain will never have them. This command asks the
watchers whether there are any. If so it saves them, cuts them off the end of the binary log,
and MySQL rolls them back as it starts. The old master is then back in the chain within
seconds, and needs no clone.

Nothing is changed while the server is still the master, when no watcher answers, or when
it is not certain that MySQL rolls everything back. MySQL then starts as it always did.
On a copy of a host, MySQL starts without replication.

Before the start that completes a clone, it also removes the old doublewrite files. A later
crash recovery would copy pages of the erased data from them.

It reads ` + cli.GuardEnvFile + `, as mysqld's unit does. With --dry-run it exits with 1
unless it could read the binary log and a watcher answered.

Rewind cuts only statements that MySQL 8.0.33, 8.4.2 and 9.7.4 are known to roll back:

- row changes, SAVEPOINT, INSERT/UPDATE/DELETE/REPLACE in statement format, CREATE TABLE ...
  SELECT,
- CREATE TABLE, DROP TABLE, RENAME TABLE, TRUNCATE TABLE, CREATE/DROP INDEX, CREATE/ALTER/DROP
  VIEW, CREATE/DROP TRIGGER, CREATE/ALTER/DROP PROCEDURE, CREATE/ALTER FUNCTION (stored),
  CREATE/ALTER/DROP EVENT, CREATE DATABASE (9.7 only), CREATE/ALTER/DROP USER, GRANT/REVOKE,
- in an ALTER TABLE: ADD/DROP/TRUNCATE/REORGANIZE PARTITION, PARTITION BY/REMOVE PARTITIONING,
  ADD/DROP/ALTER a column/index or constraint, MODIFY/CHANGE, RENAME, CONVERT TO/FORCE/table
  options, ALGORITHM/LOCK.

Rewind does not cut, for example, tablespaces, DATA DIRECTORY, DROP DATABASE, OPTIMIZE, FLUSH
and XA.

Rewind cuts nothing in these cases. If the server then has transactions that the new master
lacks, the server is rebuilt.

- An unacknowledged statement is not in that list, or cannot be parsed with certainty.
- The MySQL version is not 8.0, 8.4 or 9.7.
- The server is still the master after rewind has waited 15 s for a failover, or no watcher
  answers.
- The product is in mode observe, is paused, or has durability: async.
- Any table is MyISAM, CSV or ARCHIVE, except MySQL's own log tables.
- The binary log is encrypted or was closed cleanly.
- The part to cut has another server's transactions, or exceeds 64 MB.

Rewind cannot undo a transaction that InnoDB has committed, for example after somebody switched
semi-sync off. That server is rebuilt. An AUTO_INCREMENT counter can be higher after a rewind.
Rewind sees only statements that reached the binary log. While no object store accepts the saved
transactions, they stay in /var/lib/mysql-errant. The saved transactions are encrypted like the
backups, if the watchers know the backups' public keys (the recipients).`,
		Example: `  failoverd rewind --dry-run
  failoverd rewind --datadir /srv/mysql --log-bin /srv/binlog/binlog`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.rewind(cmd.Context(), o, stamp) },
	}
	f := cmd.Flags()
	f.StringVar(&o.DataDir, "datadir", "", "the server's data `directory` (default: as in MySQL's option files, else /var/lib/mysql)")
	f.StringVar(&o.LogBin, "log-bin", "",
		"the server's log_bin: a `name` in its data directory, or a path (default: as in the option files, else binlog)")
	f.StringVar(&stamp, "stamp", "", "make this `file` once the binary log was read and a watcher has answered")
	f.StringVar(&o.KeptAt, "keep", "",
		"`directory` for what is cut off while no object store takes it (default: the data directory with \"-errant\" at its end)")
	f.DurationVar(&o.Wait, "wait", 15*time.Second, "how long MySQL's start may be held up, for instance while a failover is under way")
	f.BoolVar(&o.DryRun, "dry-run", false, "only say what would be done")
	return c.WithConnectionFlags(cmd)
}

// rewind runs "failoverd rewind", which cuts unacknowledged transactions off a stopped server's binary log. stamp, if set, is the path of a
// file to create once a watcher has answered.
func (c *Commands) rewind(ctx context.Context, o rewind.Options, stamp string) error {
	configured := local.ReadOptions(ctx, o.DataDir)
	o.DataDir, o.LogBin = configured.DataDir(), cmp.Or(o.LogBin, configured.LogBin())
	if !o.DryRun && datadir.CheckServerStopped(o.DataDir) == nil {
		if err := datadir.AdvanceExpiry(o.DataDir); err != nil {
			c.Printf("this start may purge binary logs by the expiry in my.cnf, and not by the persisted one: %v\n", err)
		}
		removed, err := doublewrite.RemoveOld(o.DataDir, configured.DoublewriteDir())
		if err != nil {
			c.Printf("the doublewrite files from before the clone stay, so this server is doubted after a crash: %v\n", err)
		} else if len(removed) > 0 {
			c.Printf("this start completes a clone, so the old doublewrite files were removed: %s\n", strings.Join(removed, ", "))
		}
	}
	client, err := c.GuardClient()
	if err != nil {
		return err
	}
	answered := false
	o.Answered = func() { answered = true }
	if o.KeptAt == "" {
		dataDir, err := filepath.Abs(o.DataDir) // beside it, also when it is "."
		if err != nil {
			return cli.UsageError(err)
		}
		o.KeptAt = dataDir + "-errant"
	}
	if o.KeptAt, err = filepath.Abs(o.KeptAt); err != nil {
		return cli.UsageError(err)
	}
	o.Keep = func(ctx context.Context) (object.Store, error) {
		if err := os.MkdirAll(o.KeptAt, 0o700); err != nil { // it will hold rows of tables
			return nil, err
		}
		return storeurl.Open(ctx, "file://"+o.KeptAt, s3.Options{})
	}
	var watchers rewind.Watchers = client
	if !o.DryRun {
		watchers = copyHolder{client, c.Kit}
	}
	switch err := rewind.Run(ctx, o, watchers, c.Out); {
	case err != nil:
		return err
	case !answered && o.DryRun:
		return &cli.ExitError{Code: cli.ExitFailed}
	case answered && stamp != "":
		return os.WriteFile(stamp, nil, 0o600)
	}
	return nil
}

// copyHolder lets MySQL start without replication if the leader says that this machine is a copy. Without an answer the last one holds,
// unless the machine has changed since.
type copyHolder struct {
	*api.Client
	kit *cli.Kit
}

// Rewind asks the leader, and follows its word on this machine.
func (h copyHolder) Rewind(ctx context.Context, ask api.RewindRequest) (api.RewindReply, error) {
	reply, err := h.Client.Rewind(ctx, ask)
	unanswered := err != nil && api.StrangerOf(err) == ""
	isCopy := api.StrangerOf(err) == api.Copy || unanswered && api.CheckMachine() != nil
	if isCopy || err == nil {
		if err := enroll.HoldReplication(isCopy); err != nil {
			h.kit.Printf("skip_replica_start was not changed: %v\n", err)
		}
	}
	return reply, err
}
