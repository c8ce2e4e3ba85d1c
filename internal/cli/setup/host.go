package setup

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
)

// HostCommand returns the command "host".
func (c *Commands) HostCommand() *cobra.Command {
	return cli.CommandGroup("host", "List and remove hosts", c.hostListCommand(), c.hostRemoveCommand())
}

func (c *Commands) hostListCommand() *cobra.Command {
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the hosts with their roles, addresses, versions and certificates",
		Args:  cobra.NoArgs,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, _ []string) error {
			hosts, err := client.Hosts(ctx)
			return cli.PrintResult(c.Kit, output, hosts, err, c.printHosts)
		}),
	}
	cli.AddFormatFlag(cmd, &output)
	return c.WithConnectionFlags(cmd)
}

func (c *Commands) printHosts(hosts []api.HostInfo) {
	t := cli.Table{Whole: 2}
	t.Head("HOST", "ADDRESS", "ROLES", "PRODUCT", "VERSION", "HEARD", "CERTIFICATES")
	for _, h := range hosts {
		heard := "not yet"
		if !h.Removed.IsZero() {
			heard = "removed"
		} else if h.LastContactMs >= 0 {
			heard = (time.Duration(h.LastContactMs) * time.Millisecond).Round(time.Second).String() + " ago"
		}
		t.Row(cli.Plain(h.Name), cli.Plain(h.Address), cli.Plain(journal.JoinRoles(h.Roles, ",")), cli.Plain(strings.Join(h.Products, ",")),
			cli.Plain(h.Version), cli.Plain(heard), cli.Plain(certificateEnds(h.Certificates)))
	}
	c.PrintTable(t)
	for _, h := range hosts {
		if !h.Removed.IsZero() {
			c.Sayf("", "%s waits for its replacement: \"failoverd token create --replace %[1]s\" prints a new token", h.Name)
		}
	}
}

// certificateEnds names each role once, with the end of its newest certificate. A host that enrolled again has older ones too.
func certificateEnds(all []journal.Credential) string {
	ends := map[string]time.Time{}
	for _, one := range all {
		if !one.Expires.Before(ends[one.Role]) {
			ends[one.Role] = one.Expires
		}
	}
	roles := slices.Sorted(maps.Keys(ends))
	for i, role := range roles {
		if !ends[role].IsZero() {
			roles[i] += " until " + ends[role].UTC().Format(time.DateOnly)
		}
	}
	return strings.Join(roles, ", ")
}

// hostRemoval has the flags that "host remove" and "token create --replace" share.
type hostRemoval struct {
	api.RemoveHostRequest
	yes bool
}

// flags adds the flags of a host's removal to cmd.
func (r *hostRemoval) flags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show how the host would be taken out")
	cli.AddYesFlag(cmd, &r.yes)
}

func (c *Commands) hostRemoveCommand() *cobra.Command {
	var r hostRemoval
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Take a living or lost host out, and revoke its certificates",
		Long: `Takes the host out of its chain and of the watchers' cluster, ends its replication, and revokes
all of its certificates. Then it names the secrets that the host knew. No acknowledged write is
lost, and no data on the host is changed. A master must hand over first.

It shows its steps and asks. After a failure or Ctrl-C the same command continues. Where several
hosts have one name, give NAME@ADDRESS. To let another host take its place, or to give it a new
address, run "failoverd token create --replace NAME" instead.`,
		Example: `  failoverd host remove db3 --dry-run`,
		Args:    cobra.ExactArgs(1),
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			r.Name = args[0]
			_, err := c.removeHost(ctx, client, r)
			return err
		}),
	}
	r.flags(cmd)
	return c.WithConnectionFlags(cmd)
}

// removeHost shows the steps of a host's removal, asks for confirmation, and has the leader carry them out.
func (c *Commands) removeHost(ctx context.Context, client *api.Client, r hostRemoval) (api.HostRemoval, error) {
	if err := c.CheckCanAsk(r.yes || r.DryRun, cli.YesOrDryRun); err != nil {
		return api.HostRemoval{}, err
	}
	preview := r.RemoveHostRequest
	preview.DryRun = true
	var plan api.HostRemoval
	err := c.RetryUpTo(ctx, c.RefusalTimeout(), func(line *cli.ProgressLine) (again bool, err error) {
		if plan, err = client.RemoveHost(ctx, preview); cli.HasCode(err, api.Stale) {
			line.Show("waiting: " + err.Error())
		}
		return cli.HasCode(err, api.Stale), err
	})
	if err != nil {
		return plan, err
	}
	host := plan.Host
	if len(plan.Steps) > 0 {
		c.Sayf("", "%s (%s, %s) is taken out:", host.Name, host.Address, journal.JoinRoles(host.Roles, " and "))
	}
	for _, step := range plan.Steps {
		c.Say("  - ", step)
	}
	c.printNewNotes(plan.Notes, nil)
	if r.DryRun {
		c.printExposedSecrets(plan)
		c.Println("dry run: nothing was changed")
		return plan, nil
	}
	if err := c.ConfirmUnless(ctx, r.yes || len(plan.Steps) == 0, "Go ahead? A revocation cannot be undone."); err != nil {
		return plan, err
	}
	r.Name = host.Name + "@" + host.Address // and no other host that gets the name meanwhile
	done, err := c.awaitRemoval(ctx, client, host.Name, r.RemoveHostRequest)
	if err != nil {
		return done, err
	}
	c.printNewNotes(done.Notes, plan.Notes)
	c.Printf("%s is removed\n", host.Name)
	c.printExposedSecrets(done)
	return done, nil
}

// printNewNotes prints the remarks about a host's removal (notes), except those in said, which were printed before.
func (c *Commands) printNewNotes(notes, said []string) {
	for _, note := range notes {
		if !slices.Contains(said, note) {
			c.Say("note: ", note)
		}
	}
}

// printExposedSecrets lists the secrets that a removed host knew, and how to change each.
func (c *Commands) printExposedSecrets(r api.HostRemoval) {
	if len(r.Secrets) > 0 {
		c.Sayf("", "If others may get at the disk of %s, change what it knew:", r.Host.Name)
	}
	for _, secret := range r.Secrets {
		c.Printf("  - %s:\n      %s\n", secret.What, secret.Change)
	}
}

// removalTimeout is how long the removal of a host may take, including any switchover that it needs.
const removalTimeout = 5 * time.Minute

// awaitRemoval repeats the request to remove a host until the host is removed. It retries during an election, and after a refusal because
// the state has changed meanwhile.
func (c *Commands) awaitRemoval(ctx context.Context, client *api.Client, name string, ask api.RemoveHostRequest) (api.HostRemoval, error) {
	w := &cli.LeaderWait{Work: "the removal of " + name, Hint: "the same command continues from here", Every: cli.PollEvery,
		Limit: c.Limit(removalTimeout), Silence: c.RefusalTimeout()}
	var now api.HostRemoval
	err := c.Await(ctx, w, func() (_ cli.PollResult, err error) {
		switch now, err = client.RemoveHost(ctx, ask); {
		case cli.HasCode(err, api.Stale) || api.IsRetryable(err):
			return cli.Pending, err
		case err != nil: // earlier steps may have been taken, so this is no plain refusal
			cause := cli.ToExitError(ctx, err)
			return cli.Ended, &cli.ExitError{Code: cli.ExitUnknown, Message: w.Work + " is not finished: " + cause.Message, Reasons: cause.Reasons,
				Hint: strings.TrimPrefix(cause.Hint+"; "+w.Hint, "; ")}
		case now.Done:
			return cli.Ended, nil
		}
		c.PrintWaiting(w, now.Waits)
		return cli.Pending, nil
	})
	return now, err
}
