package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup/wire"
)

// snapshotCommands returns the subcommands of "backup" that take, list and maintain snapshots.
func (c *cli) snapshotCommands() []*cobra.Command {
	return []*cobra.Command{c.snapshotNowCommand(), c.snapshotLsCommand(), c.snapshotShowCommand(), c.snapshotVerifyCommand(),
		c.snapshotPruneCommand(), c.snapshotUndeleteCommand()}
}

func (c *cli) snapshotNowCommand() *cobra.Command {
	var output format
	var wait, silence time.Duration
	cmd := &cobra.Command{
		Use:   "now PRODUCT",
		Short: "Ask the dump service to take a snapshot now",
		Long: `Asks the dump service of the product, by way of the watchers, for a snapshot now,
and follows it. If a snapshot is already running, a new one starts after it.

Exits with 4 when the watchers or the dump service stay silent meanwhile.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.completeProducts,
		RunE: c.withClient(func(ctx context.Context, client *api.Client, args []string) error {
			reply, err := client.Snapshot(ctx, args[0])
			if err != nil {
				return err
			}
			if output == asTable && reply.Waiting != "" {
				c.say("", "it waits: "+reply.Waiting)
			}
			if wait <= 0 {
				if output != asTable {
					return c.encode(output, reply)
				}
				c.println("asked for")
				return nil
			}
			return c.followSnapshot(ctx, client, args[0], reply.Order, wait, silence, output)
		}),
	}
	addFormatFlag(cmd, &output)
	cmd.Flags().DurationVar(&wait, "wait", time.Hour, "how long to follow it; 0 returns at once")
	cmd.Flags().DurationVar(&silence, "silence", 20*time.Second, "give up when the watchers or the dump service are silent for so long")
	return c.withConnectionFlags(cmd)
}

// followSnapshot waits up to limit for a requested snapshot; order is the request's number. It gives up earlier if no work is done on the
// request for the duration silence.
func (c *cli) followSnapshot(ctx context.Context, client *api.Client, product string, order uint64, limit, silence time.Duration,
	output format) error {
	w := &leaderWait{work: "the snapshot", every: pollEvery, limit: limit, silence: max(silence, 1),
		hint: fmt.Sprintf("it goes on by itself: \"failoverd status %s\" and \"failoverd backup ls %[1]s\" show what came of it", product)}
	client.RetryFor = 0 // await asks again
	return c.await(ctx, w, func() (pollResult, error) {
		p, err := productStatus(ctx, client, product)
		switch {
		case err != nil && !api.IsRetryable(err):
			return ended, err
		case err == nil && p.Backups != nil && p.Backups.Done >= order:
			w.line.end()
			return ended, c.printSnapshotResult(*p.Backups, output)
		}
		switch stalled := snapshotStalled(product, p.Backups, err); {
		case stalled != nil:
			return pending, stalled
		case p.Backups.Running != nil:
			w.show(progressText(p.Backups.Running.Bytes, p.Backups.Running.Of, time.Duration(p.Backups.Running.ForMs)*time.Millisecond))
		case p.Backups.Waiting != "":
			w.show("waiting: " + p.Backups.Waiting)
		default:
			w.show("the dump service has not begun it")
		}
		return pending, nil
	})
}

// snapshotStalled returns why a requested snapshot makes no progress, or nil. copies is the backup status, err its fetch error.
func snapshotStalled(product string, copies *api.Copies, err error) *exitError {
	service := "\"systemctl status failoverd-dump\" on the dump machine says why"
	switch {
	case err != nil:
		return &exitError{code: exitUnknown, message: fmt.Sprintf("the watchers do not answer: %v", err),
			hint: fmt.Sprintf("the snapshot may still be taken: \"failoverd backup ls %s\" needs no watcher", product)}
	case copies == nil:
		return &exitError{code: exitUnknown, message: "no dump service of " + product + " reports to a leading watcher",
			hint: "\"failoverd status\" shows whether a watcher leads; " + service}
	case copies.Away:
		return &exitError{code: exitUnknown, hint: service,
			message: fmt.Sprintf("the dump service beside %s has not reported for %s", copies.Server, console.Age(copies.SilentMs))}
	case copies.Ordered == 0 && copies.Running == nil:
		return &exitError{code: exitUnknown, message: "another watcher leads now and does not know of the request",
			hint: fmt.Sprintf("ask again: \"failoverd backup now %s\"", product)}
	}
	return nil
}

// printSnapshotResult prints the newest backup after a requested snapshot has ended, or returns an error with the reason why it failed.
func (c *cli) printSnapshotResult(copies api.Copies, output format) error {
	switch {
	case copies.DoneWhy != "":
		return &exitError{code: exitFailed, message: "no snapshot: " + copies.DoneWhy,
			hint: "it is retried automatically; \"journalctl -u failoverd-dump\" on the dump machine has more"}
	case output != asTable:
		return c.encode(output, copies.Newest)
	case copies.Newest == nil:
		c.println("done")
		return nil
	}
	c.printNewSnapshot(*copies.Newest)
	return nil
}

// printNewSnapshot prints the size and timing of a snapshot that was just taken.
func (c *cli) printNewSnapshot(n wire.Copy) {
	c.printf("%s: %s rows, %s, %s stored, in %s; the applier was stopped for %s\n", c.paint(console.Good, n.ID), thousands(n.Rows),
		console.Size(n.Bytes), console.Size(n.StoredBytes), console.Took(n.TookMs), console.Took(n.StallMs))
}

// thousands formats a number with commas between the thousands.
func thousands(n int64) string {
	text := fmt.Sprint(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
