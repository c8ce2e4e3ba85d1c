package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

func (c *cli) snapshotVerifyCommand() *cobra.Command {
	var output format
	var from repositoryFlags
	var quick bool
	cmd := &cobra.Command{
		Use:   "verify PRODUCT [SNAPSHOT]",
		Short: "Read a snapshot and the binary log in every store, and count the rows",
		Long: `Reads everything that a snapshot refers to, the newest unless one is named, in every
store that has it: every checksum, and the number and the content hash of the rows of
every piece and table. Unless a snapshot is named, it also reads the newest physical base and
all of the binary log that each store keeps, and looks for a gap after the newest snapshot.
It restores nothing: "failoverd backup drill" does.

Exits with 1 when something is not as it was written, and says what and where.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: c.withRepository(&from, func(ctx context.Context, repository *snapshot.Repository, args []string) error {
			var skipped error // a restore makes do with an older snapshot, but that is no pass here
			repository.Warn = func(err error) {
				if errors.Is(err, snapshot.ErrDamaged) {
					skipped = errors.Join(skipped, err)
				}
			}
			_, m, err := repository.Find(ctx, strings.Join(args[1:], ""), time.Time{})
			if err != nil {
				return c.notFound(err, args[0])
			}
			if err := c.verify(ctx, repository, m, !quick, len(args) == 1, output); err != nil || len(args) > 1 {
				return err
			}
			return skipped
		}),
	}
	formatFlag(cmd, &output)
	from.flags(cmd)
	cmd.Flags().BoolVar(&quick, "quick", false, "compare checksums only")
	return cmd
}

// verified is what was found in one store.
type verified struct {
	Store   string   `json:"store"`
	ID      string   `json:"id"`
	Deep    bool     `json:"deep"`
	Pieces  int      `json:"pieces"`
	Bytes   int64    `json:"bytes"`
	Rows    int64    `json:"rows"`
	Damages []string `json:"damages"`
	// Log is nil where the binary log was not read.
	Log *verifiedLog `json:"log,omitempty"`
}

// verifiedLog is what was found of the binary log in one store.
type verifiedLog struct {
	Segments int      `json:"segments"`
	Damages  []string `json:"damages"`
}

func (c *cli) verify(ctx context.Context, repository *snapshot.Repository, m snapshot.Manifest, deep, withLog bool, output format) error {
	found, damaged := []verified{}, false
	var failures error
	for p, id := range toVerify(ctx, repository, m, withLog) {
		began := time.Now()
		v, has, err := verifySnapshot(ctx, repository, p, id, deep)
		if err == nil && withLog && id == m.ID {
			v.Log, err = verifyLog(ctx, repository, p)
		}
		if err != nil { // the other stores are of use all the more
			failures = errors.Join(failures, fmt.Errorf("store %s: %w", p.Name, err))
			continue
		}
		logDamaged := v.Log != nil && len(v.Log.Damages) > 0
		damaged = damaged || len(v.Damages) > 0 || logDamaged
		if has || logDamaged {
			found = append(found, v)
		}
		if output == asTable {
			c.printVerified(v, has, time.Since(began))
		}
	}
	if output != asTable {
		if err := c.encode(output, found); err != nil {
			return err
		}
	}
	if failures == nil && damaged {
		return &exitError{code: exitFailed}
	}
	return failures
}

// verifySnapshot reads a snapshot from one store alone. has is false where it is not there.
func verifySnapshot(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore, id string,
	deep bool) (v verified, has bool, err error) {
	v = verified{Store: p.Name, ID: id, Deep: deep, Damages: []string{}}
	m, err := snapshot.Load(ctx, p.Store, repository.Codec, repository.Product, id)
	switch {
	case errors.Is(err, object.ErrNotFound):
		return v, false, nil
	case errors.Is(err, snapshot.ErrDamaged):
		v.Damages = append(v.Damages, err.Error())
		return v, true, nil
	case err != nil:
		return v, false, err
	}
	report, err := snapshot.Verify(ctx, p.Store, repository.Codec, m, deep)
	if err != nil && !errors.Is(err, snapshot.ErrDamaged) {
		return v, true, err
	}
	v.Pieces, v.Bytes, v.Rows = report.Pieces, report.Bytes, report.Rows
	for _, d := range report.Damages {
		v.Damages = append(v.Damages, d.String())
	}
	return v, true, nil
}

func verifyLog(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore) (*verifiedLog, error) {
	found, err := binlog.Scrub(ctx, p.Store, repository.Codec, repository.Product, func(binlog.SegmentID) bool { return true })
	if err != nil {
		return nil, err
	}
	if found.Sealed > 0 {
		return nil, fmt.Errorf("%s of the binary log: %w", several(found.Sealed, "segment"), snapshot.ErrSealed)
	}
	log := &verifiedLog{Segments: found.Read, Damages: []string{}}
	for _, damage := range found.Damages {
		log.Damages = append(log.Damages, damage.Error())
	}
	broken, err := restore.CheckLog(ctx, repository, p)
	if broken != nil {
		log.Damages = append(log.Damages, "a restore from this store alone is refused: "+broken.Error())
	}
	return log, err
}

func (c *cli) printVerified(v verified, has bool, spent time.Duration) {
	say := func(what, amount string, damages []string) {
		verdict := c.paint(console.Good, "as it was written")
		if len(damages) > 0 {
			verdict = c.paint(console.Bad, "DAMAGED")
		}
		c.printf("store %s: %s is %s (%s)\n", v.Store, what, verdict, amount)
		for _, d := range damages {
			c.say("  - ", d)
		}
	}
	rows := ""
	if v.Deep {
		rows = groupText(v.Rows) + " rows, "
	}
	if has {
		say(v.ID, fmt.Sprintf("%d pieces, %s%s as stored, in %s", v.Pieces, rows, console.Size(v.Bytes), console.Took(spent.Milliseconds())),
			v.Damages)
	} else {
		c.printf("store %s: %s is not there\n", v.Store, v.ID)
	}
	if v.Log != nil && (v.Log.Segments > 0 || len(v.Log.Damages) > 0) {
		say("the binary log", several(v.Log.Segments, "segment"), v.Log.Damages)
	}
}

func (c *cli) snapshotPruneCommand() *cobra.Command {
	var output format
	var from repositoryFlags
	var dryRun bool
	var grace time.Duration
	var keep snapshot.Retention
	cmd := &cobra.Command{
		Use:   "prune PRODUCT",
		Short: "Remove expired snapshots and unreferenced data",
		Long: `Does now what the dump service does every hour: it removes the snapshots that the retention
no longer keeps, and then every object that no snapshot refers to. It never removes the
newest snapshot, the one that a drill last restored, one that is being restored, or the data
of one that is being taken.

Data without a listed snapshot may belong to a snapshot that is still running. It is removed
only after --grace without activity. WARNING: a --grace shorter than the longest time between
two uploads can delete data of a running snapshot, which is then listed but cannot be
restored. Shorten it only while no snapshot of the product runs ("failoverd status").`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if grace <= 0 {
				return usagef("--grace %s: it must be above 0", grace)
			}
			repository, cfg, err := c.openRepository(cmd.Context(), from, args[0])
			if err != nil {
				return err
			}
			policy := snapshot.DefaultRetention
			if cfg != nil {
				policy = snapshot.Retention(cfg.Retention)
			}
			for _, given := range []struct {
				name     string
				from, to *time.Duration
			}{{"all", &keep.All, &policy.All}, {"hourly", &keep.Hourly, &policy.Hourly}, {"daily", &keep.Daily, &policy.Daily}} {
				if cmd.Flags().Changed(given.name) {
					*given.to = *given.from
				}
			}
			return c.prune(cmd.Context(), repository, policy, grace, dryRun, output)
		},
	}
	formatFlag(cmd, &output)
	from.flags(cmd)
	f := cmd.Flags()
	f.BoolVar(&dryRun, "dry-run", false, "show what would go and what would stay, remove nothing")
	f.DurationVar(&grace, "grace", snapshot.DefaultGrace, "delete data of unfinished snapshots older than this (see the warning above)")
	f.DurationVar(&keep.All, "all", 0, "keep all snapshots that are younger (the configuration's, else 24h)")
	f.DurationVar(&keep.Hourly, "hourly", 0, "keep the first of each hour for so long (7d)")
	f.DurationVar(&keep.Daily, "daily", 0, "keep the first of each day for so long (30d)")
	return cmd
}

// pruned is what a sweep of one store did, or would do.
type pruned struct {
	Store    string          `json:"store"`
	DryRun   bool            `json:"dryRun"`
	Kept     []snapshot.Kept `json:"kept"`
	Expired  []string        `json:"expired"`
	Objects  int             `json:"objects"`
	Uploads  int             `json:"uploads"` // unfinished ones
	Bytes    int64           `json:"bytes"`
	Left     int             `json:"left"`
	LeftSize int64           `json:"leftBytes"`
	Held     string          `json:"held,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
}

func (c *cli) prune(ctx context.Context, repository *snapshot.Repository, policy snapshot.Retention, grace time.Duration,
	dryRun bool, output format) error {
	all := []pruned{}
	for _, p := range repository.Places {
		r, err := repository.Sweep(ctx, p, policy, grace, &snapshot.Marks{}, dryRun)
		switch {
		case errors.Is(err, snapshot.ErrBusy):
			return &exitError{code: exitRefused, message: fmt.Sprintf("store %s: %v", p.Name, err), cause: err,
				hint: "another prune is running; try again in a minute"}
		case err != nil:
			return fmt.Errorf("store %s: %w", p.Name, err)
		}
		all = append(all, pruned{p.Name, dryRun, r.Kept, r.Expired, r.Removed, r.Discarded, r.RemovedBytes, r.Left, r.LeftBytes,
			r.Held, r.Warnings})
	}
	if output != asTable {
		return c.encode(output, all)
	}
	for _, r := range all {
		c.printPruned(r)
	}
	return nil
}

func (c *cli) printPruned(r pruned) {
	verb := "removed"
	if r.DryRun {
		verb = "would remove"
	}
	uploads := ""
	if r.Uploads > 0 {
		uploads = " and " + several(r.Uploads, "unfinished upload")
	}
	c.printf("store %s: %s %s with %s (%s)%s; %s stay, %s\n", c.paint(console.Bold, r.Store), verb, several(len(r.Expired), "snapshot"),
		several(r.Objects, "object"), console.Size(r.Bytes), uploads,
		several(len(r.Kept), "snapshot"), console.Size(r.LeftSize))
	if r.Held != "" {
		c.say("  ", "data was left alone: "+r.Held)
	}
	for _, w := range r.Warnings {
		c.say("  warning: ", w)
	}
	if !r.DryRun {
		return
	}
	t := table{indent: "  "}
	for _, id := range r.Expired {
		t.row(cell{id, console.Bad}, plain("expired"))
	}
	for _, k := range r.Kept {
		t.row(plain(k.ID), cell{"stays: " + k.Why, console.Dim})
	}
	c.printTable(t)
}
