package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
)

func (c *cli) passwordsCommand() *cobra.Command {
	return commandGroup("passwords", "Rotate and show the passwords of failoverd's MySQL accounts",
		c.passwordsRotateCommand(), c.passwordsShowCommand())
}

func (c *cli) passwordsRotateCommand() *cobra.Command {
	var yes bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "rotate PRODUCT",
		Short: "Give a product new MySQL passwords, while writes go on",
		Long: `Changes the passwords of the probe, control, replication and dump accounts on all servers of
a product. A product that shares the passwords of the watchers' files gets its own.

The replicas reconnect, and every session of these accounts from before is ended. That cuts
off a replica outside the inventory if it uses failoverd's replication account.

It is done when the new passwords log in at every server, and the former ones at none. After
Ctrl-C both work, and the same command continues.

Exit codes: 0 done, 3 refused, 4 not finished.`,
		Example:           `  failoverd passwords rotate shop`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.completeProducts,
		RunE: c.withClient(func(ctx context.Context, client *api.Client, args []string) error {
			if wait <= 0 {
				return usagef("--wait must be above 0")
			}
			if err := c.checkCanAsk(yes, yesOnly); err != nil {
				return err
			}
			if _, err := client.Passwords(ctx, args[0]); err != nil { // a wrong name or certificate needs no question
				return err
			}
			question := "Change the four passwords of " + args[0] + ", and end all sessions that have the present ones?"
			if err := c.confirmUnless(ctx, yes, question); err != nil {
				return err
			}
			return c.rotatePasswords(ctx, client, args[0], wait)
		}),
	}
	addYesFlag(cmd, &yes)
	cmd.Flags().DurationVar(&wait, "wait", 10*time.Minute, "how long to wait while it gets no further")
	return c.withConnectionFlags(cmd)
}

// rotatePasswords has the leader rotate a product's MySQL passwords, one step per request, until the rotation is done.
func (c *cli) rotatePasswords(ctx context.Context, client *api.Client, product string, limit time.Duration) error {
	w := &leaderWait{work: "the rotation", every: rotationPause, limit: limit, sinceProgress: true,
		hint: fmt.Sprintf("former passwords may still log in: \"failoverd passwords rotate %s\" continues it", product)}
	var sofar api.Rotation
	return c.await(ctx, w, func() (pollResult, error) {
		now, err := client.RotatePasswords(ctx, product, sofar)
		if hasCode(err, api.BadRequest, api.NotFound, api.Refused, api.Forbidden) {
			return ended, err
		} else if err != nil {
			return pending, err
		}
		for _, server := range now.Cleared {
			if now.ID != sofar.ID || !slices.Contains(sofar.Cleared, server) {
				w.line.end()
				c.printf("%s %s has the new passwords, and no session from before\n", c.paint(console.Good, "✓"), server)
				w.noteProgress()
			}
		}
		switch sofar = now; {
		case now.Done:
			w.line.end()
			c.printf("%s: the new passwords log in at every server, and the former ones at none\n", product)
			return ended, nil
		case now.Waiting == "":
			return pollAgain, nil
		}
		w.show(quoteControls(now.Waiting))
		return pending, nil
	})
}

// rotationPause is the pause before a blocked step of a password rotation is tried again.
const rotationPause = time.Second

func (c *cli) passwordsShowCommand() *cobra.Command {
	return c.withConnectionFlags(&cobra.Command{
		Use:   "show PRODUCT",
		Short: "Print a product's MySQL passwords",
		Long: `Prints the passwords of a product's probe, control, replication and dump accounts. You need
them only for a server that you prepare by hand, or to repair an account.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.completeProducts,
		RunE: c.withClient(func(ctx context.Context, client *api.Client, args []string) error {
			reply, err := client.Passwords(ctx, args[0])
			if err != nil {
				return err
			}
			if reply.Own == nil {
				return exitf(exitRefused, "%s has no passwords of its own: it has those that watcher.yaml names", args[0]).
					withHint("\"failoverd passwords rotate %s\" gives it its own", args[0])
			}
			for _, account := range journal.Accounts {
				c.printf("%-12s %s\n", account, reply.Own[account])
			}
			return nil
		}),
	})
}
