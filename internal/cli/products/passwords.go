package products

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
)

// PasswordsCommand returns the command "passwords".
func (c *Commands) PasswordsCommand() *cobra.Command {
	return cli.CommandGroup("passwords", "Rotate and show the passwords of failoverd's MySQL accounts",
		c.passwordsRotateCommand(), c.passwordsShowCommand())
}

func (c *Commands) passwordsRotateCommand() *cobra.Command {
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

Exit codes: 0 done, 3 refused, 4 not finished.

It waits until a running snapshot has ended, and until every server and the standby site have
the new passwords. So a server that is down, or a delayed replica, holds the command up. If a
certificate was revoked since an interrupted attempt, it chooses new passwords again, because
that certificate's host may know those of the first attempt.`,
		Example:           `  failoverd passwords rotate shop`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			if wait <= 0 {
				return cli.Usagef("--wait must be above 0")
			}
			if err := c.CheckCanAsk(yes, cli.YesOnly); err != nil {
				return err
			}
			if _, err := client.Passwords(ctx, args[0]); err != nil { // a wrong name or certificate needs no question
				return err
			}
			question := "Change the four passwords of " + args[0] + ", and end all sessions that have the present ones?"
			if err := c.ConfirmUnless(ctx, yes, question); err != nil {
				return err
			}
			return c.rotatePasswords(ctx, client, args[0], wait)
		}),
	}
	cli.AddYesFlag(cmd, &yes)
	cmd.Flags().DurationVar(&wait, "wait", 10*time.Minute, "how long to wait while it gets no further")
	return c.WithConnectionFlags(cmd)
}

// rotatePasswords has the leader rotate a product's MySQL passwords, one step per request, until the rotation is done.
func (c *Commands) rotatePasswords(ctx context.Context, client *api.Client, product string, limit time.Duration) error {
	w := &cli.LeaderWait{Work: "the rotation", Every: rotationPause, Limit: limit, SinceProgress: true,
		Hint: fmt.Sprintf("former passwords may still log in: \"failoverd passwords rotate %s\" continues it", product)}
	var sofar api.Rotation
	return c.Await(ctx, w, func() (cli.PollResult, error) {
		now, err := client.RotatePasswords(ctx, product, sofar)
		if cli.HasCode(err, api.BadRequest, api.NotFound, api.Refused, api.Forbidden) {
			return cli.Ended, unlessBegun(err, sofar)
		} else if err != nil {
			return cli.Pending, err
		}
		for _, server := range now.Cleared {
			if now.ID != sofar.ID || !slices.Contains(sofar.Cleared, server) {
				w.Line.End()
				c.Printf("%s %s has the new passwords, and no session from before\n", c.Paint(console.Good, "✓"), server)
				w.NoteProgress()
			}
		}
		switch sofar = now; {
		case now.Done:
			w.Line.End()
			c.Printf("%s: the new passwords log in at every server, and the former ones at none\n", product)
			return cli.Ended, nil
		case now.Waiting == "":
			return cli.PollAgain, nil
		}
		w.Show(quoteControls(now.Waiting))
		return cli.Pending, nil
	})
}

// unlessBegun returns a refusal as it is only while nothing has changed. Afterwards it says that the rotation is not finished.
func unlessBegun(refusal error, sofar api.Rotation) error {
	reply, fromLeader := errors.AsType[*api.Error](refusal)
	if sofar.ID == 0 || !fromLeader {
		return refusal
	}
	unfinished := *reply
	unfinished.Code = api.UnknownOutcome
	unfinished.Message = "the rotation is not finished, and former passwords may still log in: " + reply.Message
	return &unfinished
}

// rotationPause is the pause before a blocked step of a password rotation is tried again.
const rotationPause = time.Second

func (c *Commands) passwordsShowCommand() *cobra.Command {
	return c.WithConnectionFlags(&cobra.Command{
		Use:   "show PRODUCT",
		Short: "Print a product's MySQL passwords",
		Long: `Prints the passwords of a product's probe, control, replication and dump accounts. You need
them only for a server that you prepare by hand, or to repair an account.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			reply, err := client.Passwords(ctx, args[0])
			if err != nil {
				return err
			}
			if reply.Own == nil {
				return cli.Exitf(cli.ExitRefused, "%s has no passwords of its own: it has those that watcher.yaml names", args[0]).
					WithHint("\"failoverd passwords rotate %s\" gives it its own", args[0])
			}
			for _, account := range journal.Accounts {
				c.Printf("%-12s %s\n", account, reply.Own[account])
			}
			return nil
		}),
	})
}
