package products

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/promote"
)

// SettingsCommand returns the command "settings".
func (c *Commands) SettingsCommand() *cobra.Command {
	var o planFlags
	var reset []string
	cmd := &cobra.Command{
		Use:   "settings PRODUCT [NAME | NAME=VALUE]...",
		Short: "Show or change MySQL's settings on all servers",
		Long: `Shows each variable that is not MySQL's default, or those that you name: its value at each
server, where that comes from, and what the next start gives. Differences come first.

NAME=VALUE changes a variable at all servers, and keeps it in the inventory. Write it as in
my.cnf. The command shows the old and new values and asks first; without a terminal it needs
--yes. A variable that needs a restart gets a rolling restart. If a server does not start, it
gets its old value back, and no other follows. The leading watcher goes on after Ctrl-C. While
another rolling restart runs, the command waits for its end before it changes such a variable.

Exit codes of a change: 0 all servers have it, 1 some differ, 3 refused, 4 not known yet.

The table has these limits:
- MySQL rounds or lowers some values, such as open_files_limit. The table then shows a change at
  the next start.
- Without a guard, the next start is unknown. Without statement digests, the table can miss a
  SET GLOBAL that all servers have got.

A change has these limits, beside those in docs/settings.md:
- If the guard or its host restarts while MySQL fails to start, remove the variable from
  mysqld-auto.cnf there yourself.
- A server that gets a new data directory has a value that needs a restart only after its next
  start. Repeat the command to restart it.
- MySQL cuts some numbers to the limit in another variable, such as innodb_io_capacity_max. The
  command then exits with 1: set both.
- "status" can say that the servers differ for 10 s after a change.

--reset has these limits:
- It refuses a variable that an upgrade of MySQL has removed. Take that out of the inventory with
  "failoverd apply".
- A variable keeps its value until the next start if only a start computes it, as a buffer pool
  with innodb_dedicated_server, or if the server has no guard. The command then exits with 4.
- For a variable that sessions can set too, "doctor" warns until the next start that a restart
  may change it.
- A value that "enroll" has copied does not give way to the file that --defaults-file names. Use
  --reset there.`,
		Example: `  failoverd settings shop
  failoverd settings shop max_connections=2000 innodb-buffer-pool-size=4G
  failoverd settings shop --reset max_connections`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			ask := api.SettingsRequest{Set: map[string]string{}, Reset: reset, Reason: o.reason, AcceptDifferences: o.unequal}
			words := joinAssignments(args[1:])
			for _, arg := range words {
				if name, value, sets := strings.Cut(arg, "="); sets {
					ask.Set[name] = value
				}
			}
			if len(ask.Set)+len(reset) == 0 {
				table, err := client.Settings(ctx, args[0], args[1:]...)
				return cli.PrintResult(c.Kit, o.output, table, err, c.printSettings)
			}
			if len(ask.Set) < len(words) {
				return cli.Usagef("a change takes each variable once, as NAME=VALUE")
			}
			return c.changeSettings(ctx, client, args[0], ask, o)
		}),
	}
	cli.AddFormatFlag(cmd, &o.output)
	cmd.Flags().StringSliceVar(&reset, "reset", nil, "hand these `variables` back to my.cnf")
	cmd.Flags().StringVar(&o.reason, "reason", "", "why, for the history")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "check everything and show the change, change nothing")
	cli.AddYesFlag(cmd, &o.yes)
	o.differencesFlag(cmd)
	return c.WithConnectionFlags(cmd)
}

// joinAssignments returns the arguments with each NAME = VALUE as one, which the shell has split at its blanks.
func joinAssignments(args []string) (words []string) {
	for i, arg := range args {
		last := len(words) - 1
		lacksValue := last >= 0 && strings.HasSuffix(words[last], "=") && strings.Count(words[last], "=") == 1
		startsNext := strings.Contains(arg, "=") || (i+1 < len(args) && strings.HasPrefix(args[i+1], "="))
		isValue := lacksValue && (args[i-1] == "=" || !startsNext)
		if isValue || (last >= 0 && strings.HasPrefix(arg, "=")) {
			words[last] += arg
		} else {
			words = append(words, arg)
		}
	}
	return words
}

// planSettings returns the dry run of a change. Unless that is all, it first waits for the rolling restarts that are in the change's way.
func (c *Commands) planSettings(ctx context.Context, client *api.Client, product string, ask api.SettingsRequest,
	o planFlags) (api.SettingsReply, error) {
	ask.DryRun = true
	for {
		dry, err := client.ChangeSettings(ctx, product, ask)
		r := dry.Rolling
		if err != nil || r == nil || !r.Joined || o.dryRun {
			return dry, err
		}
		if err := c.CheckCanAsk(o.yes, cli.YesOrDryRun); err != nil {
			return dry, err
		}
		aside := c.aside(o.output)
		aside.Sayf("", "%s: this change waits for the end of the rolling restart by %s (%s). Ctrl-C gives it up", product, r.Actor, r.Why)
		err = aside.followRollingRestart(ctx, client, product, r.Rolling, r.Timeout.Std()+time.Minute, cli.AsTable)
		if err == nil {
			continue
		}
		now, unknown := client.LastRollingRestart(ctx, product)
		if unknown != nil || now.ID == r.ID { // else somebody has begun the next one
			return dry, cli.Exitf(cli.ExitRefused, "nothing was changed: %v", err).
				WithHint("see \"failoverd rolling-restart %s --last\", and repeat the command", product)
		}
	}
}

// changeSettings shows a change, asks, and follows it to its end.
func (c *Commands) changeSettings(ctx context.Context, client *api.Client, product string, ask api.SettingsRequest, o planFlags) error {
	dry, err := c.planSettings(ctx, client, product, ask, o)
	if err != nil {
		return err
	}
	if o.dryRun && o.output != cli.AsTable {
		return c.Encode(o.output, dry)
	}
	c.aside(o.output).printSettingsChange(product, dry)
	if o.dryRun {
		c.Println("dry run: nothing was changed")
		return nil
	}
	if err := c.CheckCanAsk(o.yes, cli.YesOrDryRun); err != nil {
		return err
	}
	if err := c.ConfirmUnless(ctx, o.yes, "Go ahead?"); err != nil {
		return err
	}
	ask.Restart = dry.Rolling != nil
	done, err := client.ChangeSettings(ctx, product, ask)
	if err != nil {
		return err
	}
	if r := done.Rolling; r != nil && r.State == promote.RollingRunning {
		if err := c.aside(o.output).followRollingRestart(ctx, client, product, r.Rolling, r.Timeout.Std()+time.Minute, cli.AsTable); err != nil {
			return err
		}
	}
	table, err := client.Settings(ctx, product, slices.AppendSeq(ask.Reset, maps.Keys(ask.Set))...)
	if err := cli.PrintResult(c.Kit, o.output, table, err, c.printSettings); err != nil {
		return err
	}
	switch {
	case len(done.Failures) > 0:
		return cli.Exitf(cli.ExitFailed, "%s", strings.Join(done.Failures, "; ")).WithHint("remove the cause and repeat the command")
	case slices.ContainsFunc(table.Variables, func(v api.Setting) bool { return v.Differs }):
		return cli.Exitf(cli.ExitFailed, "a server has another value, now or at its next start").
			WithHint("set a value that MySQL takes at all servers, or correct their my.cnf")
	case len(table.Unread) > 0:
		return cli.Exitf(cli.ExitUnknown, "not every server has answered").WithHint("the watchers give it the change when it is back")
	case slices.ContainsFunc(done.Changes, func(one api.SettingChange) bool { return one.New.From == api.FromUnknown }):
		return cli.Exitf(cli.ExitUnknown, "a server keeps its value until its next start, and what that gives is not known").
			WithHint("\"failoverd rolling-restart %s\" restarts all servers", product)
	}
	return nil
}

func (c *Commands) printSettingsChange(product string, reply api.SettingsReply) {
	t := cli.Table{Whole: 4}
	t.Head("VARIABLE", "SERVER", "OLD", "NEW", "")
	for _, one := range reply.Changes {
		value := api.SettingText(one.New.Value)
		if one.New.From == api.FromDefault || one.New.From == api.FromUnknown {
			value = string(one.New.From)
		}
		if one.Restart {
			value += " after a restart"
		}
		t.Row(cli.Plain(one.Name), cli.Plain(one.Server), cli.Plain(api.SettingText(one.Old)), cli.Plain(value))
	}
	c.PrintTable(t)
	for _, note := range reply.Notes {
		c.Say("note: ", note)
	}
	if reply.Rolling != nil {
		c.printRollingRestart(product, *reply.Rolling)
	}
}

// maxValueWidth keeps a long value, such as that of sql_mode, from pushing all rows apart. A table of one variable shows it whole.
const maxValueWidth = 24

// printSettings prints one line for the servers that are alike in a variable.
func (c *Commands) printSettings(table api.ProductSettings) {
	t := cli.Table{Whole: 6}
	t.Head("", "VARIABLE", "SERVERS", "VALUE", "FROM", "NEXT START", "")
	for _, v := range table.Variables {
		mark, name := cli.Plain(""), v.Name
		if v.Differs {
			mark = cli.Styled("!", console.Bad)
		}
		for rest := slices.Clone(v.Servers); len(rest) > 0; name, mark = "", cli.Plain("") {
			first, servers := rest[0], []string{}
			rest = slices.DeleteFunc(rest, func(at api.SettingAt) bool {
				alike := at.Now == first.Now && at.NextText() == first.NextText()
				if alike {
					servers = append(servers, at.Server)
				}
				return alike
			})
			if len(servers) == len(v.Servers) && len(table.Unread) == 0 {
				servers = []string{"all"}
			}
			value, next := api.SettingText(first.Now.Value), first.NextText()
			if len(table.Variables) > 1 {
				value = console.Truncate(value, maxValueWidth)
			}
			if v.Differs && v.Wanted != nil && first.Now.From != api.FromInventory {
				next += "; the inventory has " + api.SettingText(*v.Wanted)
			}
			t.Row(mark, cli.Plain(name), cli.Plain(strings.Join(servers, " ")), cli.Plain(value), cli.Plain(string(first.Now.From)), cli.Plain(next))
		}
	}
	c.PrintTable(t)
	for _, server := range slices.Sorted(maps.Keys(table.Unread)) {
		c.Sayf("note: ", "the settings of %s are not known: %s", server, table.Unread[server])
	}
	for _, server := range slices.Sorted(maps.Keys(table.Unguarded)) {
		c.Sayf("note: ", "the option files of %s are not known: %s", server, table.Unguarded[server])
	}
}
