package products

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
)

// BrakeCommand returns the command for the global brake, which stops automatic failovers when many products fail at once.
func (c *Commands) BrakeCommand() *cobra.Command {
	var output cli.Format
	var reason string
	var length time.Duration
	var shorten bool
	cmd := &cobra.Command{
		Use:   "brake [show|on|off|watch]",
		Short: "The global brake: when many products fail at once, hold the others",
		Long: `When a fifth of all products, and at least two, have failed over within ten minutes, the
cause is probably a fault of the watchers or their network. The brake then stops all
further automatic failovers until the first ones are ten minutes old.

  show   the present state
  watch  the rule above, the default; it returns when the time of --for is over
  off    allow any number of failovers at once
  on     stop all automatic failovers

A failover or switchover that a person asks for is never stopped.`,
		Example: `  failoverd brake
  failoverd brake off --reason "the rack really lost power" --for 10m
  failoverd brake on --reason "core switch is replaced" --for 1h
  failoverd brake watch`,
		Args:      cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{"show", string(journal.BrakeOn), string(journal.BrakeOff), string(journal.BrakeWatch)},
		RunE: func(cmd *cobra.Command, args []string) error {
			mode := journal.BrakeMode(strings.Join(args, ""))
			shows := mode == "" || mode == "show"
			ask := api.BrakeRequest{Mode: mode, Reason: reason, Shorten: shorten}
			switch {
			case cmd.Flags().Changed("for") && (shows || mode == journal.BrakeWatch || length <= 0):
				return cli.Usagef("--for takes a time above 0, with on or off")
			case cmd.Flags().Changed("for"):
				ask.For = length.String()
			}
			if mode == journal.BrakeOn || mode == journal.BrakeOff {
				o := planFlags{reason: reason}
				if err := c.requireReason(cmd.Context(), &o, "brake "+string(mode)); err != nil {
					return err
				}
				ask.Reason = o.reason
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			var brake api.Brake
			if shows {
				brake, err = client.Brake(cmd.Context())
			} else {
				brake, err = client.SetBrake(cmd.Context(), ask)
			}
			return cli.PrintResult(c.Kit, output, brake, err, c.printBrake)
		},
	}
	cli.AddFormatFlag(cmd, &output)
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, for the history and for others who see the brake")
	cmd.Flags().DurationVar(&length, "for", 0, "for how long (default: until it is changed)")
	cmd.Flags().BoolVar(&shorten, "shorten", false, "even if the brake is set so for longer already")
	return c.WithConnectionFlags(cmd)
}

// printBrake prints the state of the global brake on automatic failovers, and how to change it.
func (c *Commands) printBrake(b api.Brake) {
	lately := fmt.Sprintf("%d of %d products failed over within 10 minutes", len(b.Failed), b.Products)
	if len(b.Failed) > 0 {
		lately += " (" + printable.List(b.Failed, 5) + ")"
	}
	switch {
	case b.Mode == journal.BrakeOn:
		c.Sayf(c.Paint(console.Bad, "brake on: "), "automatic failovers are off, set by %s (%s) %s. \"failoverd brake watch\" allows them "+
			"again, \"failoverd failover PRODUCT --reason TEXT\" fails over one product",
			b.Actor, b.Reason, cli.UntilText(b.Until, "it is changed"))
	case b.Mode == journal.BrakeOff:
		c.Sayf(c.Paint(console.Warn, "brake off: "),
			"any number of products may fail over at once, set by %s (%s) %s; %s. \"failoverd brake watch\" ends that",
			b.Actor, b.Reason, cli.UntilText(b.Until, "it is changed"), lately)
	case b.Holds:
		c.Sayf(c.Paint(console.Bad, "brake holds: "),
			"%s: further automatic failovers are held. Check whether the watchers or their network are at fault: "+
				"\"failoverd brake off --for 10m --reason TEXT\" allows all of them, \"failoverd failover PRODUCT --reason TEXT\" fails over one "+
				"product", lately)
	default:
		c.Sayf("brake watch: ", "%s; once %d have, the others are held", lately, b.Most)
	}
}
