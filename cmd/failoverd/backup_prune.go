package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/snapshot"
)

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
