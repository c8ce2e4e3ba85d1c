package products

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
)

// PauseCommand returns the command "pause".
func (c *Commands) PauseCommand() *cobra.Command {
	var reason string
	var length time.Duration
	var shorten bool
	cmd := &cobra.Command{
		Use:   "pause PRODUCT --reason TEXT",
		Short: "Stop automatic failovers and repairs of a product for a while",
		Long: `During a pause failoverd does not promote, fence, rebuild or move any server of the
product, and makes none writable or read-only. It goes on watching and says what it would
do. Use it for manual work on several servers; for one replica there is
"failoverd server maintenance".

One thing continues: when a server that acknowledges writes is lost, another one takes
over, because every write would wait otherwise. "failoverd mode PRODUCT observe" stops
that too.

A switchover that you ask for still works. Set --for where you can: a forgotten pause is
a failover that does not happen.

A product has one pause. A second one takes its place, and is refused if it would end
earlier, unless you give --shorten.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			ask := api.PauseRequest{Reason: reason, Shorten: shorten}
			until := "until \"failoverd resume " + args[0] + "\""
			if cmd.Flags().Changed("for") {
				if length <= 0 {
					return cli.Usagef("--for must be above 0")
				}
				ask.For = length.String()
				until = "for " + ask.For
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			reply, err := client.Pause(cmd.Context(), args[0], ask)
			if err != nil {
				return err
			}
			c.Printf("%s is paused %s\n", args[0], until)
			if reply.Former != nil {
				c.Say("  ", "this has replaced "+reply.Former.Describe())
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, for others who see the pause")
	cmd.Flags().DurationVar(&length, "for", 0, "for how long (default: until it is resumed)")
	cmd.Flags().BoolVar(&shorten, "shorten", false, "even if the present pause would last longer")
	_ = cmd.MarkFlagRequired("reason")
	return c.WithConnectionFlags(cmd)
}

// ResumeCommand returns the command "resume".
func (c *Commands) ResumeCommand() *cobra.Command {
	return c.WithConnectionFlags(&cobra.Command{
		Use:               "resume PRODUCT",
		Short:             "End a pause",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteProducts,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			reply, err := client.Resume(ctx, args[0])
			if err != nil {
				return err
			}
			c.Printf("%s is no longer paused\n", args[0])
			if reply.Former != nil {
				c.Say("  ", "this has ended "+reply.Former.Describe())
			}
			return nil
		}),
	})
}
