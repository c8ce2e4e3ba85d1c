package products

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// ErrantCommand returns the command "errant".
func (c *Commands) ErrantCommand() *cobra.Command {
	var output cli.Format
	var from sinceFlag
	var wanted api.ErrantFilter
	var identity string
	cmd := &cobra.Command{
		Use:   "errant PRODUCT",
		Short: "Show the errant transactions that a rebuild or a rewind saved",
		Long: `Prints, as SQL, the transactions that only one server had, and where they are saved. Without
flags it shows those of the last day. The watchers read the store, so you need only an
operator's certificate. Control characters are printed as escapes such as \u001b. A repeated
rebuild may have saved a transaction twice: compare the GTIDs before you replay them.
With -o json or -o yaml it lists them without their rows.`,
		Example: `  failoverd errant shop
  failoverd errant shop --plan 12 --identity identity.txt`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("plan") && (wanted.Plan == 0 || cmd.Flags().Changed("since")) {
				return cli.Usagef("--plan takes the number of a plan, and no --since")
			}
			from.at = c.Now().Add(-24 * time.Hour)
			if err := from.parse(cmd, c.Now(), new(int)); err != nil {
				return err
			}
			wanted.Since = from.at
			keys, err := agekey.ReadFile(cmp.Or(identity, c.EnrolledIdentity()))
			if err != nil {
				return cli.Usagef("--identity: %v", err)
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			list, err := client.Errant(cmd.Context(), args[0], wanted)
			if err != nil {
				return err
			}
			if output != cli.AsTable {
				return c.Encode(output, list)
			}
			return c.printErrant(cmd.Context(), errantReader{client, args[0], keys}, wanted, list)
		},
	}
	cli.AddFormatFlag(cmd, &output)
	from.flag(cmd)
	cmd.Flags().Uint64Var(&wanted.Plan, "plan", 0, "only those that the plan with this `number` saved")
	cmd.Flags().StringVar(&identity, "identity", "", "the `file` with the age identity of the backups (default: this enrolled host's)")
	return c.WithConnectionFlags(cmd)
}

// printErrant prints each saving under a heading. One that cannot be read hides no other, and fails the command at the end.
func (c *Commands) printErrant(ctx context.Context, r errantReader, wanted api.ErrantFilter, list api.Errant) error {
	unread := list.Unread
	for _, s := range list.Savings {
		c.printSavingHeading(s)
		if err := r.print(ctx, c, s); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			unread = append(unread, fmt.Sprintf("%s: %v", s.Place, err))
		}
		c.Println()
	}
	switch {
	case len(unread) > 0:
		return &cli.ExitError{Code: cli.ExitFailed, Message: "not all saved transactions are shown", Reasons: unread}
	case len(list.Savings) == 0 && wanted.Plan != 0:
		return &cli.ExitError{Code: cli.ExitRefused, Message: fmt.Sprintf("the history of %s has no plan %d that saved transactions", r.product,
			wanted.Plan), Hint: fmt.Sprintf("\"failoverd errant %s --since %s\" shows all", r.product, beforeAllSavings)}
	case len(list.Savings) == 0:
		c.Printf("-- No transactions of %s were saved since %s.\n", r.product, cli.UTCText(wanted.Since))
	}
	if list.Others > 0 && wanted.Plan == 0 {
		c.Printf("-- There are older ones: \"failoverd errant %s --since %s\" shows all.\n", r.product, beforeAllSavings)
	}
	return nil
}

// beforeAllSavings is a date before the first release.
const beforeAllSavings = "2020-01-01"

func (c *Commands) printSavingHeading(s api.Saving) {
	plan, what := "A plan that has left the history", printable.Plural(s.Count, "transaction")
	if len(s.Plans) > 0 {
		plan = fmt.Sprintf("Plan %d", s.Plans[len(s.Plans)-1])
	}
	c.Printf("-- %s saved %s of %s at %s\n-- in %s\n", plan, what, s.Server, cli.UTCText(s.At), s.Place)
	if s.Rewound {
		c.Println("-- A rewind cut them off the binary log.")
	}
	if s.Missing > 0 {
		c.Printf("-- The binary log no longer had %d more.\n", s.Missing)
	}
	if s.OnHost {
		c.Println("-- No store took them. Read the files changes-* there, as root on that host.")
	}
}

// errantReader gets the saved transactions of a product from the watchers.
type errantReader struct {
	client  *api.Client
	product string
	keys    agekey.Identities
}

// print prints the SQL of a saving. It has one part in memory at a time.
func (r errantReader) print(ctx context.Context, c *Commands, s api.Saving) error {
	switch {
	case s.Error != "":
		return errors.New(s.Error)
	case s.Encrypted && len(r.keys) == 0:
		return errors.New("they are encrypted like the backups: add --identity FILE, with your copy of identity.txt. " +
			"\"failoverd backup identity PRODUCT --save FILE\" fetches what the watchers have")
	}
	rows := &printable.Writer{To: cli.Unfiltered(c.Out)} // the usual filter lets colours pass
	var rest string
	for _, part := range s.SQL {
		text, err := r.client.SavedPart(ctx, r.product, s.Store, part)
		if err == nil && s.Encrypted {
			text, err = errant.DecryptPart(text, r.keys.ForAge())
		}
		if err != nil {
			return err
		}
		var whole string
		whole, rest = cutSplitCharacter(rest + string(text))
		if _, err := rows.Write([]byte(whole)); err != nil {
			return err
		}
	}
	_, err := rows.Write([]byte(rest))
	return err
}

// cutSplitCharacter cuts the first bytes of a character off the end of text. A row that is larger than a part is split at any byte.
func cutSplitCharacter(text string) (whole, rest string) {
	for at := len(text) - 1; at >= max(0, len(text)-utf8.UTFMax); at-- {
		if utf8.RuneStart(text[at]) && !utf8.FullRuneInString(text[at:]) {
			return text[:at], text[at:]
		}
	}
	return text, ""
}
