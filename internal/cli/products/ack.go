package products

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/summary"
)

// AckCommand returns the command "ack".
func (c *Commands) AckCommand() *cobra.Command {
	var ask api.AckRequest
	var length time.Duration
	cmd := &cobra.Command{
		Use:   "ack PRODUCT [KIND] --reason TEXT",
		Short: "Silence the known problems of a product for a while",
		Long: `Acknowledges the present problems of the product, or those of one kind: "failoverd status"
names the kinds. They page nobody, and stay visible. Each returns when it gets worse, or when
its time is over. An acknowledged loss leaves the list. failoverd goes on acting as before.
A problem that is silent for longer already stays so, unless you give --shorten.

A problem of the installation, such as a silent watcher, is silenced for all products. That
needs a certificate that is not limited to some of them.`,
		Example: `  failoverd ack shop server-missing --reason "db3 gets a new disk" --for 4h
  failoverd ack shop loss --reason "the orders were entered again"`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: c.CompleteProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("for") {
				if length <= 0 {
					return cli.Usagef("--for must be above 0")
				}
				ask.For = length.String()
			}
			if len(args) > 1 {
				if ask.Kind = summary.ProblemKind(args[1]); ask.Kind == "" { // an unset variable of a script must not silence all
					return cli.Usagef("KIND is empty")
				}
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			reply, err := client.Acknowledge(cmd.Context(), args[0], ask)
			for _, p := range reply.Problems {
				c.printAcknowledged(args[0], p)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&ask.Reason, "reason", "", "why it may wait, for others who see the problem")
	cmd.Flags().DurationVar(&length, "for", 0, "for how long (default: a day)")
	cmd.Flags().BoolVar(&ask.Shorten, "shorten", false, "also for problems that are silent for longer")
	_ = cmd.MarkFlagRequired("reason")
	return c.WithConnectionFlags(cmd)
}

// printAcknowledged prints what was silenced, and until when.
func (c *Commands) printAcknowledged(product string, p summary.Problem) {
	if p.Shared {
		product = allProducts
	}
	if p.Kind.Row().Past || p.Acknowledged == nil {
		c.Printf("%s: %s is acknowledged\n", product, p.Kind)
	} else {
		c.Printf("%s: %s is silent until %s, unless it gets worse\n", product, p.Kind, cli.UTCText(p.Acknowledged.Until))
	}
	c.Say("  ", p.Text)
}

// allProducts stands in the place of a product's name for a problem of the installation.
const allProducts = "all products"
