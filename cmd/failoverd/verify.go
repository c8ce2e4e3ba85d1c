package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/verify"
)

func (c *cli) verifyDataCommand() *cobra.Command {
	var load int
	var timeout time.Duration
	var last, cancel bool
	var still idleWaitFlag
	var output format
	cmd := &cobra.Command{
		Use:   "verify PRODUCT",
		Short: "Compare the data of the replicas with the master's",
		Long: `Compares the definition and the rows of every table while the master takes writes, and
names the table and the key range of each difference. It writes nothing and does not stop
replication. A row that does not match, or a table without a primary key, is locked at the
master for at most half a second at a time.

A replica that differs is not promoted, cloned from or given to readers, unless all replicas
differ in the same way. A replica that is equal is no longer in doubt.

The leading watcher does the work, and goes on after Ctrl-C. The same command then follows
the comparison again. verifyEvery in the product's policy runs it on a schedule.

Exit codes: 0 all replicas are equal, 1 one differs, 3 refused, 4 not everything was compared.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.completeProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, product := cmd.Context(), args[0]
			if load == 0 || timeout == 0 {
				return usagef("--load and --timeout must be above 0")
			}
			if err := still.check(); err != nil {
				return err
			}
			client, err := c.client()
			if err != nil {
				return err
			}
			var state api.VerifyState
			switch {
			case cancel:
				if err = client.CancelVerify(ctx, product); err == nil {
					c.printf("the comparison of %s is cancelled\n", product)
				}
				return err
			case last:
				state, err = client.Verification(ctx, product)
			default:
				state, err = c.compareData(ctx, client, product, api.VerifyRequest{Load: load, Timeout: topology.Duration(timeout)},
					still.limit(timeout))
			}
			if err != nil {
				return err
			}
			if output == asTable {
				c.printVerification(state)
			} else if err := c.encode(output, state); err != nil {
				return err
			}
			return verificationError(product, state)
		},
	}
	f := cmd.Flags()
	f.IntVar(&load, "load", verify.DefaultLoad, "`percent` of the time in which one session reads at the master")
	f.DurationVar(&timeout, "timeout", verify.DefaultTimeout, "how long to wait for a lagging replica or a busy table")
	still.flag(cmd)
	f.BoolVar(&last, "last", false, "show the latest result, and start nothing")
	f.BoolVar(&cancel, "cancel", false, "stop the comparison that is running")
	addFormatFlag(cmd, &output)
	cmd.MarkFlagsMutuallyExclusive("last", "cancel")
	cmd.MarkFlagsMutuallyExclusive("output", "cancel")
	return c.withConnectionFlags(cmd)
}

// compareData starts a comparison of the replicas' data with the master's, or joins the running one, and waits for its end.
func (c *cli) compareData(ctx context.Context, client *api.Client, product string, ask api.VerifyRequest,
	limit time.Duration) (api.VerifyState, error) {
	state, err := client.Verify(ctx, product, ask)
	if err != nil {
		return state, err
	}
	began := state.Running.Began
	if !state.Started {
		fmt.Fprintf(c.err, "following the comparison that %s started at %s, with its settings\n", state.Running.Actor, utcText(began))
	}
	w := &leaderWait{work: "the comparison", every: pollEvery, limit: limit, sinceProgress: true, hint: fmt.Sprintf(
		"it goes on without this command: \"failoverd verify %s\" follows it again; --cancel stops it, --last shows the result", product)}
	was := *state.Running
	err = c.await(ctx, w, func() (pollResult, error) {
		if state, err = client.Verification(ctx, product); err != nil {
			return pending, err
		}
		switch now := state.Running; {
		case now != nil && now.Began.Equal(began):
			if now.Rows != was.Rows || now.Tables != was.Tables {
				was = *now
				w.noteProgress()
			}
			w.show(comparisonProgress(now))
			return pending, nil
		case state.Last != nil && state.Last.Began.Equal(began):
			return ended, nil
		}
		return ended, exitf(exitUnknown, "the comparison ended without a result: its watcher lost the leadership").
			withHint("run \"failoverd verify %s\" again", product)
	})
	return state, err
}

// comparisonProgress formats the progress of a running comparison of the replicas' data with the master's.
func comparisonProgress(r *verify.Running) string {
	text := fmt.Sprintf("%d of %d tables, %d of about %d rows", r.Tables, r.OfTables, r.Rows, max(r.Rows, r.OfRows))
	if r.WaitsFor != "" {
		text += ", waiting for " + r.WaitsFor
	}
	if r.Table != "" {
		text += ", at " + quoteControls(r.Table)
	}
	return text
}

// printVerification prints the progress of a running comparison of the replicas' data with the master's, and the last result.
func (c *cli) printVerification(state api.VerifyState) {
	if r := state.Running; r != nil {
		c.printf("running since %s: %s\n", utcText(r.Began), comparisonProgress(r))
	}
	v := state.Last
	if v == nil {
		return
	}
	c.printf("%s and %s of the master %s, read in %s, until %s\n", plural(v.Tables, "table"), plural(int(v.Rows), "row"),
		v.Master, console.Age(v.Ended.Sub(v.Began).Milliseconds()), utcText(v.Ended))
	styles := map[journal.Equality]console.Style{
		journal.DataEqual: console.Good, journal.DataDiffers: console.Bad, journal.DataUnknown: console.Warn}
	for _, r := range v.Replicas {
		c.printf("%s: %s\n", r.Server, c.paint(styles[r.Result], string(r.Result)))
		if r.Why != "" {
			c.printf("  %s\n", quoteControls(r.Why))
		}
		for _, f := range r.Findings {
			c.printf("  %s\n", quoteControls(f.String()))
		}
		if r.Omitted > 0 {
			c.printf("  and %d more\n", r.Omitted)
		}
	}
}

// quoteControls quotes text if it has control characters, which a terminal would act on. A table name may hold any character.
func quoteControls(text string) string {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return strconv.Quote(text)
	}
	return text
}

// verificationError converts the result of a data comparison to the command's error. It returns nil if the data is equal.
func verificationError(product string, state api.VerifyState) error {
	again := fmt.Sprintf("run \"failoverd verify %s\"", product)
	switch {
	case state.Last == nil:
		return &exitError{code: exitUnknown, message: fmt.Sprintf("the data of %s was never compared", product), hint: again}
	case state.Result == journal.DataEqual:
		return nil
	case state.Result == journal.DataDiffers:
		return exitf(exitFailed, "the data differs").
			withHint("check which side is right; \"failoverd status %s\" says what to do. After a repair of your own, %s", product, again)
	}
	return &exitError{code: exitUnknown, message: "not everything was compared", hint: "remove the cause, then " + again + " again"}
}
