package backups

import (
	"context"
	"errors"
	"iter"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// takeBase takes one physical base backup, and shows its progress.
func (c *Commands) takeBase(ctx context.Context, service *backup.Service) error {
	line := c.NewProgressLine()
	m, err := service.OnceBase(ctx, func(p snapshot.Progress) { line.Show(cli.ProgressText(p.Bytes, p.Estimate, p.Elapsed)) })
	line.End()
	if errors.Is(err, backup.ErrNotNow) {
		return &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Cause: err,
			Hint: "\"systemctl kill --kill-whom=main -s USR1 failoverd-dump\" asks the running dump service for a physical base"}
	}
	if m.ID != "" {
		c.Printf("%s: a physical base of %s, %s, %s stored, in %s\n", c.Paint(console.Good, m.ID), contentsText(m), console.Size(m.Totals.Bytes),
			console.Size(m.Totals.StoredBytes), console.Took(m.Finished.Sub(m.Started).Milliseconds()))
	}
	return err
}

// takeBasesOnSignal asks the dump service for a physical base backup at each SIGUSR1, until ctx ends.
func takeBasesOnSignal(ctx context.Context, service *backup.Service) {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGUSR1)
	go func() {
		defer signal.Stop(asked)
		for {
			select {
			case <-asked:
				service.RequestBase()
			case <-ctx.Done():
				return
			}
		}
	}()
}

// printFiles lists the files of a physical base backup.
func (c *Commands) printFiles(m snapshot.Manifest) {
	t := cli.Table{}
	t.Head("FILE", "SIZE")
	for _, file := range m.Tables {
		t.Row(cli.Plain(file.Path()), cli.Plain(console.Size(file.Bytes)))
	}
	c.PrintTable(t)
}

// verifyTargets yields the (store, snapshot ID) pairs to verify: m in every store and, if withBase is set, the newest physical base.
func verifyTargets(ctx context.Context, repository *snapshot.Repository, m snapshot.Manifest,
	withBase bool) iter.Seq2[snapshot.NamedStore, string] {
	ids := []string{m.ID}
	held, _ := repository.List(ctx) // the search for m has reported what cannot be read
	if held = slices.DeleteFunc(held, snapshot.StoredSnapshot.Logical); withBase && len(held) > 0 {
		ids = append(ids, held[len(held)-1].ID)
	}
	return func(yield func(snapshot.NamedStore, string) bool) {
		for _, p := range repository.Stores {
			for _, id := range ids {
				if !yield(p, id) {
					return
				}
			}
		}
	}
}
