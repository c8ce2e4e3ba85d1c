package products

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/cli/backups"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/verify"
)

// VerifyDataCommand returns the command "verify".
func (c *Commands) VerifyDataCommand() *cobra.Command {
	var load int
	var timeout time.Duration
	var last, cancel, definitions bool
	var tables []string
	var still cli.IdleWaitFlag
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "verify PRODUCT",
		Short: "Compare the data of the replicas with the master's",
		Long: `Compares routines, events, triggers, views, foreign keys, checks, partitions, accounts, time
zones, components and loadable functions, and then the definition and the rows of every
table, while the master takes writes. It names each object that differs, with the SQL that
repairs it, and the table and key range of each row. It writes nothing and does not stop
replication. A row that does not match, or a table without a primary key, is locked at the
master for at most half a second at a time.

A replica that differs is not promoted, cloned from or given to readers, unless all replicas
differ in the same way. A replica that is equal is no longer in doubt. After you have
repaired what differed, it is enough to compare that, with --table or --definitions.

The leading watcher does the work, and goes on after Ctrl-C. The same command then follows
the comparison again. verifyEvery in the product's policy runs it on a schedule.

Exit codes: 0 all replicas are equal, 1 one differs, 3 refused, 4 not everything was compared.

Other objects than tables have these results:

- differs: an object, privilege, role or proxy that the replica lacks or defines in another way;
  an account's lock, TLS or limits; an event that a person has enabled or disabled at one server
  only; a trigger, foreign key, check, partitioning, event or partial revoke that only the
  replica has; half or more of the master's time zones.
- harmless, so the replica is equal: a view, routine, account, second password, privilege, time
  zone or component that only the replica has; a view that is broken at the master; an account
  that only monitors or replicates, or that is local to its host, has only global privileges and
  defines nothing; a component that an older series of MySQL lacks.
- unproved, so the replica keeps its roles, but no planned change goes to it: a password that was
  set at each server, for equal passwords then have different hashes; a further host for one of
  the master's users; fewer than half of the time zones, as after another release of tzdata.
- unknown, without hindering anything: views and triggers, if the control account lacks SHOW VIEW
  and TRIGGER.
- not compared: comments and white space in programs; the names of foreign keys and checks;
  events that replication has disabled; root@localhost, debian-sys-maint, and MySQL's and
  failoverd's own accounts; the dynamic privileges of accounts with SUPER or RELOAD; components
  for logs, telemetry and backups; time zones before 1970, or below posix/ and right/.

To compare a row or table under a lock, "verify" needs a replication lag below 250 ms. The result
for a table without a key is unknown if the table is always being written, or takes two minutes
to read. For engines other than InnoDB, that limit is half a second. Add a primary key.

Up to 100 findings are kept for each server. A scheduled comparison waits during a pause,
another comparison or an action such as a rebuild, and for ten minutes after a promotion.

- "verify" waits for a lagging replica that applies transactions, for up to six hours in all. If
  a lagging replica applies nothing for --timeout (an hour in a scheduled comparison), its
  result is unknown.
- If the watchers elect a new leader, that leader continues a comparison that has run for at
  least 30 seconds. It repeats up to 30 seconds of work, or all work since the first difference
  was found.
- A promotion ends the comparison, and the next comparison starts from the beginning.

One comparison reads the master once for all replicas. If the candidate or the dump slave
enrolls during its first hour, it starts over. A slave that enrolls meanwhile waits for the next
one.

A comparison with --table or --definitions lifts a doubt if the last full comparison found
nothing else, and the master is still the same. It does not if the replica has since had a
filter, or was quarantined. A limited comparison never replaces the first or the weekly one.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, product := cmd.Context(), args[0]
			if load == 0 || timeout == 0 {
				return cli.Usagef("--load and --timeout must be above 0")
			}
			if err := still.Check(); err != nil {
				return err
			}
			ids, err := backups.ParseTables(tables)
			if err != nil {
				return cli.Usagef("%s", err)
			}
			ask := api.VerifyRequest{Load: load, Timeout: topology.Duration(timeout), Definitions: definitions}
			for _, id := range ids {
				ask.Tables = append(ask.Tables, verify.Name{Database: id.Database, Table: id.Name})
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			var state api.VerifyState
			switch {
			case cancel:
				if err = client.CancelVerify(ctx, product); err == nil {
					c.Printf("the comparison of %s is cancelled\n", product)
				}
				return err
			case last:
				state, err = client.Verification(ctx, product)
			default:
				state, err = c.compareData(ctx, client, product, ask, still.Limit(timeout))
			}
			if err != nil {
				return err
			}
			if output == cli.AsTable {
				c.printVerification(product, state)
			} else if err := c.Encode(output, state); err != nil {
				return err
			}
			return verificationError(product, state)
		},
	}
	f := cmd.Flags()
	f.IntVar(&load, "load", verify.DefaultLoad, "`percent` of the time in which one session reads at the master")
	f.DurationVar(&timeout, "timeout", verify.DefaultTimeout, "how long to wait for a replica that applies nothing, or a busy table")
	still.Flag(cmd)
	f.StringSliceVar(&tables, "table", nil, "only this table, `database.table`, with its keys and triggers; can be repeated")
	f.BoolVar(&definitions, "definitions", false, "only what is not a table's columns and rows, such as routines and accounts")
	f.BoolVar(&last, "last", false, "show the latest result, and start nothing")
	f.BoolVar(&cancel, "cancel", false, "stop the comparison that is running")
	cli.AddFormatFlag(cmd, &output)
	cmd.MarkFlagsMutuallyExclusive("last", "cancel", "table")
	cmd.MarkFlagsMutuallyExclusive("last", "cancel", "definitions")
	cmd.MarkFlagsMutuallyExclusive("output", "cancel")
	return c.WithConnectionFlags(cmd)
}

// compareData starts a comparison of the replicas' data with the master's, or joins the running one, and waits for its end.
func (c *Commands) compareData(ctx context.Context, client *api.Client, product string, ask api.VerifyRequest,
	limit time.Duration) (api.VerifyState, error) {
	state, err := client.Verify(ctx, product, ask)
	if err != nil {
		return state, err
	}
	began := state.Running.Began
	if !state.Started {
		fmt.Fprintf(c.Err, "following the comparison that %s started at %s, with its settings\n", state.Running.Actor, cli.UTCText(began))
	}
	w := &cli.LeaderWait{Work: "the comparison", Every: cli.PollEvery, Limit: limit, SinceProgress: true, Hint: fmt.Sprintf(
		"it goes on without this command: \"failoverd verify %s\" follows it again; --cancel stops it, --last shows the result", product)}
	was := *state.Running
	err = c.Await(ctx, w, func() (cli.PollResult, error) {
		if state, err = client.Verification(ctx, product); err != nil {
			return cli.Pending, err
		}
		switch now := state.Running; {
		case now != nil && now.Began.Equal(began):
			if now.Rows != was.Rows || now.Tables != was.Tables {
				was = *now
				w.NoteProgress()
			}
			w.Show(comparisonProgress(now))
			return cli.Pending, nil
		case state.Last != nil && state.Last.Began.Equal(began):
			return cli.Ended, nil
		case state.Part != nil && state.Part.Began.Equal(began):
			state.Last, state.Result = state.Part, state.Part.Result()
			return cli.Ended, nil
		}
		return cli.Ended, cli.Exitf(cli.ExitUnknown, "the comparison ended without a result: its watcher lost the leadership").
			WithHint("run \"failoverd verify %s\" again", product)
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
func (c *Commands) printVerification(product string, state api.VerifyState) {
	if r := state.Running; r != nil {
		c.Printf("running since %s: %s\n", cli.UTCText(r.Began), comparisonProgress(r))
	}
	v := state.Last
	if v == nil {
		return
	}
	c.Printf("%s and %s of the master %s, read in %s, until %s\n", printable.Plural(v.Tables, "table"), printable.Plural(v.Rows, "row"),
		v.Master, console.Age(v.Ended.Sub(v.Began).Milliseconds()), cli.UTCText(v.Ended))
	if v.Only != nil {
		c.Printf("compared only %s\n", quoteControls(v.Only.String()))
	}
	styles := map[journal.Equality]console.Style{
		journal.DataEqual: console.Good, journal.DataDiffers: console.Bad, journal.DataUnknown: console.Warn}
	oneIsEqual := slices.ContainsFunc(v.Replicas, func(r journal.ComparedReplica) bool { return r.Result == journal.DataEqual })
	for _, r := range v.Replicas {
		c.Printf("%s: %s\n", r.Server, c.Paint(styles[r.Result], string(r.Result)))
		if r.Why != "" {
			c.Printf("  %s\n", quoteControls(r.Why))
		}
		for _, f := range r.Findings {
			c.Printf("  %s\n", quoteControls(f.String()))
		}
		if r.Omitted > 0 {
			c.Printf("  and %d more\n", r.Omitted)
		}
		rebuild := promote.Request{Verb: promote.VerbRebuild, Product: product, Server: r.Server}
		switch {
		case r.Result != journal.DataDiffers || r.Repairable() || state.Withheld:
		case r.Surplus:
			rebuild.AcceptLoss = true
			c.Printf("  it may have the right data: save what only it has, or copy that to the master\n")
			c.Printf("  then, to replace its data with the master's: %s\n", rebuild.Command())
		case len(v.Replicas) == 1 || oneIsEqual:
			c.Printf("  to give it the master's data: %s\n", rebuild.Command())
		default: // the master would be the only trusted copy meanwhile
			rebuild.AcceptLoss = true
			c.Printf("  no replica is equal, so the first rebuild needs your consent: %s\n", rebuild.DryRun())
		}
	}
	if state.Withheld && state.Result != journal.DataEqual {
		c.Printf("keys, details and repairs are shown only to the role operator\n")
	}
	c.printRepairs(product, v.Replicas)
}

// printRepairs prints the SQL that repairs objects. It is not indented, for that would change a string of several lines.
func (c *Commands) printRepairs(product string, replicas []journal.ComparedReplica) {
	var atMaster, scripts []string
	for _, r := range replicas {
		var here []string
		for _, f := range r.Findings {
			if f.RepairAtMaster != "" && !slices.Contains(atMaster, f.RepairAtMaster) {
				atMaster = append(atMaster, f.RepairAtMaster)
			}
			if f.Repair != "" {
				here = append(here, f.Repair)
			}
		}
		if len(here) > 0 {
			scripts = append(scripts, fmt.Sprintf("-- If the master is right, run as root in the mysql client at %s:\n%s", r.Server,
				verify.AtReplica(here)))
		}
	}
	if len(atMaster) > 0 {
		scripts = slices.Insert(scripts, 0, "-- Run as root at the master that takes the writes:\n"+strings.Join(atMaster, "\n"))
	}
	for _, script := range scripts {
		c.Printf("\n%s\n", script)
	}
	if len(scripts) > 0 {
		c.Printf("\n-- Then: failoverd verify %s --definitions\n", product)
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
		return &cli.ExitError{Code: cli.ExitUnknown, Message: fmt.Sprintf("the data of %s was never compared", product), Hint: again}
	case state.Result == journal.DataEqual:
		return nil
	case state.Result == journal.DataDiffers:
		return cli.Exitf(cli.ExitFailed, "the data differs").
			WithHint("check which side is right; \"failoverd status %s\" says what to do. After a repair of your own, %s", product, again)
	}
	return &cli.ExitError{Code: cli.ExitUnknown, Message: "not everything was compared", Hint: "remove the cause, then " + again + " again"}
}
