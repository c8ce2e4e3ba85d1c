package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/backup/undo"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/search"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// undoRun is one run of "failoverd undo".
type undoRun struct {
	*Commands
	restoreFlags
	sqlFile                   string
	yes, dryRun, fireTriggers bool

	repository *snapshot.Repository
	service    *config.Dump // nil with --store
	mistake    *undo.Mistake
}

// UndoCommand returns the command "undo".
func (c *Commands) UndoCommand() *cobra.Command {
	u := &undoRun{Commands: c}
	cmd := &cobra.Command{
		Use:   "undo PRODUCT GTID...",
		Short: "Take back a wrong UPDATE, DELETE or INSERT, and keep all later writes",
		Long: `Puts the rows that these transactions changed back as they were, from the stored binary log.
"failoverd backup log" finds the GTIDs. Run both on the dump server.

It finds the master, shows what it will do, and asks. Then it writes one transaction, which
fires no trigger and no cascade. A row that has changed since is listed and left alone, and
the exit code is then 1. It is safe to repeat.

Where the log does not suffice, as for DDL or a cascade that MySQL did not log, it changes
nothing, and prints the command that restores the tables.

To write, it asks for an account with SELECT, TRIGGER, LOCK TABLES, BINLOG_ADMIN and
SESSION_VARIABLES_ADMIN ON *.*. --dry-run and --sql need only the dump service's own.`,
		Example: `  failoverd undo shop 3e11fa47-71ca-11e1-9e33-c80aa9429562:1207
  failoverd undo shop 3e11fa47-71ca-11e1-9e33-c80aa9429562:1207-1209 --sql undo.sql`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			switch u.gtids, err = gtidset.Parse(strings.Join(args[1:], ",")); {
			case err != nil:
				return cli.Usagef("GTID: %v", err)
			case u.gtids.Empty():
				return cli.Usagef("GTID is empty")
			case cmd.Flags().Changed("sql") && u.sqlFile == "": // an unset variable of a script must not make it act
				return cli.Usagef("--sql is empty")
			case u.fireTriggers && u.sqlFile == "":
				return cli.Usagef("--fire-triggers is for --sql")
			}
			return u.run(cmd.Context(), args[0])
		},
	}
	u.from.flags(cmd)
	u.loginFlags(cmd)
	cli.AddFormatFlag(cmd, &u.output)
	cli.AddYesFlag(cmd, &u.yes)
	f := cmd.Flags()
	f.BoolVar(&u.dryRun, "dry-run", false, "only show what it would do")
	f.StringVar(&u.sqlFile, "sql", "", "change nothing, and write the statements into this new `file`")
	f.BoolVar(&u.fireTriggers, "fire-triggers", false, "write the SQL although it will fire the tables' triggers")
	f.StringVar(&u.into, "into", theMaster, "the master's `host:port`, if the watchers cannot be asked")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "sql")
	return c.WithConnectionFlags(cmd)
}

// UndoOutput is the document that "undo" prints.
type UndoOutput struct {
	Master string `json:"master"`
	// Committed is true if this run has changed the rows.
	Committed bool                `json:"committed"`
	Tables    []undo.TableOutcome `json:"tables"`
}

func (o UndoOutput) count() (pending, left int) {
	for _, t := range o.Tables {
		pending, left = pending+t.Pending(), left+len(t.LeftAlone)
	}
	return pending, left
}

func (u *undoRun) run(ctx context.Context, product string) (err error) {
	if u.into, err = u.resolveInto(ctx, product, u.into); err != nil {
		return err
	}
	if u.repository, u.service, err = u.openRepository(ctx, u.from, product); err != nil {
		return err
	}
	if err := u.find(ctx, gtidset.Set{}); err != nil {
		return err
	}
	for _, t := range u.mistake.Transactions[:min(len(u.mistake.Transactions), logLines)] {
		u.aside(u.output).Printf("%s at %s: %s\n", t.GTID, cli.UTCText(t.Committed), changesText(t.Changes))
	}
	plan, err := u.preview(ctx)
	if err == nil && !plan.Unread.Empty() {
		if err := u.find(ctx, plan.Unread); err != nil {
			return err
		}
		plan, err = u.preview(ctx)
	}
	if err != nil {
		return u.explain(ctx, plan, err)
	}
	out, aside := UndoOutput{Master: u.into, Tables: plan.Outcome()}, u.aside(u.output)
	aside.printUndo(out)
	switch pending, _ := out.count(); {
	case u.sqlFile != "":
		err = u.writeSQL(plan, out)
	case u.dryRun:
		aside.Println("dry run: nothing was changed")
	case pending == 0:
		aside.Println("no row is left to take back: nothing was changed")
	default:
		err = u.commit(ctx, &out)
	}
	if err == nil && u.output != cli.AsTable {
		err = u.Encode(u.output, out)
	}
	if _, left := out.count(); err == nil && left > 0 {
		u.printCopies(out)
		return cli.Exitf(cli.ExitFailed, "left alone: %s", cli.Plural(left, "row")).WithHint("repair those by hand; -o json lists all")
	}
	return err
}

// printCopies prints, for each table with rows that were left alone, the command that gives their old values.
func (u *undoRun) printCopies(out UndoOutput) {
	l := logFlags{account: u.restoreFlags, from: u.from, request: binlog.ScanRequest{Repository: u.repository}}
	for _, t := range out.Tables {
		if len(t.LeftAlone) > 0 {
			u.aside(u.output).Printf("This makes a copy of %s with the old values. Its account needs all privileges:\n  %s\n",
				cli.EscapeText(t.String()), l.restoreCommand(
					u.mistake.Transactions[0].GTID, search.Undo{Tables: []snapshot.TableID{t.TableID}}, u.into, "--as", copyName(t.Name)))
		}
	}
}

// copyName returns a name for the copy of a table, which needs no quotes.
func copyName(table string) string {
	plain := regexp.MustCompile(`\W`).ReplaceAllString(table, "_")
	return plain[:min(len(plain), 40)] + "_before"
}

// shippingWait is how long a transaction that was just committed may take to reach the store.
const shippingWait = 15 * time.Second

// find reads the transactions from the stored log, which must have the later ones too.
func (u *undoRun) find(ctx context.Context, later gtidset.Set) (err error) {
	line := u.NewProgressLine()
	defer line.End()
	line.Show("reading the stored binary log")
	for began := time.Now(); ; retry.Sleep(ctx, time.Second) {
		last := time.Since(began) > shippingWait
		if u.mistake, err = undo.Find(ctx, u.repository, u.gtids); err != nil {
			return err
		}
		if missing := u.mistake.Missing.Union(later.Minus(u.mistake.Read)); missing.Empty() {
			return nil
		} else if last {
			return cli.Exitf(cli.ExitRefused, "the stored binary log lacks %s: nothing was changed", missing).
				WithHint("\"failoverd backup log %s\" lists what it has, and where it ends", u.repository.Product)
		}
	}
}

// preview reads the master with the account that was given, or else with the dump service's.
func (u *undoRun) preview(ctx context.Context) (*undo.Plan, error) {
	if u.service != nil && u.user == defaultUser && u.password == "" {
		if master, err := dump.LoginAt(*u.service, u.into); err == nil {
			return u.mistake.Preview(ctx, master)
		}
	}
	return u.asAdministrator(ctx, u.mistake.Preview)
}

func (u *undoRun) asAdministrator(ctx context.Context, do func(context.Context, mysql.Config) (*undo.Plan, error)) (*undo.Plan, error) {
	if err := u.askForAccount(ctx, &u.restoreFlags); err != nil {
		return nil, err
	}
	master, err := u.intoConfig(u.restoreFlags)
	if err != nil {
		return nil, err
	}
	ctx, stop := conn.CancelOnSilence(ctx, master.Login(), time.Minute)
	defer stop()
	return do(ctx, master)
}

// commit asks, takes the rows back, and puts what it did into out.
func (u *undoRun) commit(ctx context.Context, out *UndoOutput) error {
	shown, _ := out.count()
	if err := u.CheckCanAsk(u.yes, "give --yes, or --sql FILE"); err != nil {
		return err
	}
	if err := u.ConfirmUnless(ctx, u.yes, fmt.Sprintf("Take %s back at %s?", cli.Plural(shown, "row"), u.into)); err != nil {
		return err
	}
	aside := u.aside(u.output)
	aside.Printf("writing at %s\n", u.into)
	plan, err := u.asAdministrator(ctx, u.mistake.Undo)
	if err != nil {
		return u.explain(ctx, plan, err)
	}
	out.Tables, out.Committed = plan.Outcome(), true
	changed, _ := out.count()
	if changed != shown { // the application has gone on writing
		aside.printUndo(*out)
	}
	aside.Printf("taken back: %s\n", cli.Plural(changed, "row"))
	return nil
}

func (u *undoRun) writeSQL(plan *undo.Plan, out UndoOutput) error {
	fires := func(t undo.TableOutcome) bool { return t.Triggers && t.Pending() > 0 }
	if i := slices.IndexFunc(out.Tables, fires); i >= 0 && !u.fireTriggers {
		return cli.Exitf(cli.ExitRefused, "SQL would fire the triggers of %s: no file was written", out.Tables[i].TableID).
			WithHint("without --sql no trigger fires. Or give --fire-triggers")
	}
	file, err := os.OpenFile(u.sqlFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(plan.WriteSQL(file), file.Close()); err != nil {
		return errors.Join(err, os.Remove(u.sqlFile))
	}
	u.aside(u.output).Printf("nothing was changed. At the master, run: mysql < %s\n", cli.ShellArg(u.sqlFile))
	return nil
}

// explain gives a failure its exit code, and says how to go on.
func (u *undoRun) explain(ctx context.Context, plan *undo.Plan, err error) error {
	e := &cli.ExitError{Code: cli.ExitFailed, Message: fmt.Sprintf("%s: %v", u.into, err), Cause: err,
		Hint: "nothing was changed. When the cause is gone, run the same command again"}
	switch _, insufficient := errors.AsType[*undo.InsufficientError](err); {
	case insufficient:
		e.Code, e.Message, e.Hint = cli.ExitRefused, err.Error(), "nothing was changed"
		if command := u.restoreInstead(ctx, plan.Cascaded); command != "" {
			u.aside(u.output).Printf("This restores the tables instead, without their later writes. Its account needs all privileges:\n  %s\n",
				command)
		}
	case errors.Is(err, undo.ErrUnknownOutcome):
		e.Code, e.Hint = cli.ExitUnknown, "run the same command again: it takes no row back twice"
	case errors.Is(err, undo.ErrReadOnly):
		e.Code, e.Hint = cli.ExitRefused, "nothing was changed. Run the same command when there is a master, at the site that writes"
	case conn.Denied(err), errors.Is(err, undo.ErrPrivilege):
		e.Hint = "nothing was changed. Give --user and --password-file for an administrator who may log in from here. Or give " +
			"--sql FILE, and run that as root at the master"
	}
	return e
}

// restoreInstead returns the restore of all tables that the mistake has changed, or "" if it names none.
func (u *undoRun) restoreInstead(ctx context.Context, cascaded []snapshot.TableID) string {
	all, keys := search.Transaction{GTID: u.mistake.Transactions[0].GTID}, dump.NewCascadeMarker(ctx, u.repository, 0)
	for _, t := range u.mistake.Transactions {
		keys.Mark(ctx, t)
		all.Changes = append(all.Changes, t.Changes...)
	}
	l := logFlags{account: u.restoreFlags, from: u.from, request: binlog.ScanRequest{Repository: u.repository}}
	chosen := l.filter.Undo(all)
	for _, c := range all.Changes {
		if c.Kind == search.Insert && c.Table != "" {
			cascaded = append(cascaded, snapshot.TableID{Database: c.Database, Name: c.Table})
		}
	}
	if chosen.Tables = append(chosen.Tables, cascaded...); len(chosen.Tables)+len(chosen.Databases) == 0 {
		return ""
	}
	return l.restoreCommand(all.GTID, chosen, u.into, "--replace")
}

func (c *Commands) printUndo(out UndoOutput) {
	var table cli.Table
	table.Head("TABLE", "INSERT", "UPDATE", "DELETE", "AS BEFORE", "LEFT ALONE")
	for _, t := range out.Tables {
		row := []cli.Cell{cli.Plain(cli.EscapeText(t.String()))}
		for _, n := range []int{t.Insert, t.Update, t.Delete, t.Done, len(t.LeftAlone)} {
			row = append(row, cli.Plain(cli.Thousands(int64(n))))
		}
		table.Row(row...)
	}
	c.PrintTable(table)
	for _, t := range out.Tables {
		for _, row := range t.LeftAlone[:min(len(t.LeftAlone), logLines)] {
			c.Println(cli.EscapeText(fmt.Sprintf("left alone: %s WHERE %s: %s", t.TableID, console.Truncate(row.Where, 2*cli.PageWidth), row.Why)))
		}
	}
}
