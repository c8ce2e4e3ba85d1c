package products

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/cli/backups"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// ModeCommand returns "failoverd mode", which sets whether failoverd may act by itself (auto) or only watches (observe).
func (c *Commands) ModeCommand() *cobra.Command {
	var yes bool
	var identity string
	cmd := &cobra.Command{
		Use:   "mode PRODUCT observe|auto",
		Short: "Set whether failoverd may act by itself",
		Long: `Every product starts in mode observe: failoverd only watches and says what it would do.
In mode auto it acts: it promotes, makes a read-only master writable, starts replication
that is stopped (after five minutes if a person stopped it), and replaces the data of
servers that differ from their chain.

Before a product becomes auto, the command shows what would be done at once and which
servers' data is affected, and asks at a terminal. Run "failoverd doctor" first. It waits up to
two minutes for the first comparison of replicas that have enrolled with their own data.

If the backups are encrypted, the first mode auto needs your copy of their identity, the key
without which none can be read. Give it as --identity, unless you have shown it before.`,
		Example: `  failoverd mode shop auto --identity /media/safe/identity.txt
  ssh root@db1 failoverd mode shop auto --identity - <identity.txt`,
		Args: cobra.ExactArgs(2),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, to string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return []string{string(topology.Observe), string(topology.Auto)}, cobra.ShellCompDirectiveNoFileComp
			}
			return c.CompleteProducts(cmd, args, to)
		},
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, args []string) error {
			if identity != "" {
				if err := (&backups.Commands{Kit: c.Kit}).ShowIdentity(ctx, args[0], identity); err != nil {
					return err
				}
			}
			if topology.Mode(args[1]) == topology.Auto {
				if err := c.confirmAutoMode(ctx, client, args[0], yes); err != nil {
					return err
				}
			}
			if err := client.SetMode(ctx, args[0], topology.Mode(args[1])); err != nil {
				return err
			}
			c.Printf("mode of %s is %s\n", args[0], args[1])
			return nil
		}),
	}
	cli.AddYesFlag(cmd, &yes)
	cmd.Flags().StringVar(&identity, "identity", "", "the `file` with your copy of the backups' identity, or \"-\" for standard input")
	return c.WithConnectionFlags(cmd)
}

// confirmAutoMode prints what failoverd will do once it may act by itself. It asks for confirmation on a terminal, unless yes is set.
func (c *Commands) confirmAutoMode(ctx context.Context, client *api.Client, product string, yes bool) error {
	toErr := c.aside(cli.AsJSON)
	toErr.OutTerminal = false
	e, err := toErr.explainOnceCompared(ctx, client, product)
	if err != nil {
		return err
	}
	toErr.Sayf(product+": ", "%s: %s", console.Verdict(e.Verdict), e.Verdict.Why)
	if e.Plan == nil {
		toErr.Say(product+": ", "in mode auto nothing is to be done at the moment")
	} else {
		toErr.Sayf(product+": ", "in mode auto this is done at once (%s):", e.Plan.Name())
		toErr.printSteps(*e.Plan)
	}
	if e.StopsWrites() {
		toErr.Say(product+": ", "in mode auto commits will wait, because no replica is connected to acknowledge them. Add or rebuild one first")
	}
	describeFitness(e.Fitness, api.NewShown(nil), func(text string) { toErr.Say("  ", text) })
	for _, server := range e.Stake {
		toErr.Say(product+": ", "data at stake: "+server)
	}
	return c.ConfirmUnless(ctx, yes || !c.InTerminal, fmt.Sprintf("Let failoverd act on %s by itself?", product))
}

// The limits of the wait for a first comparison: in all, and while none runs.
const (
	firstComparisonWait  = 2 * time.Minute
	firstComparisonStart = 10 * time.Second
)

// explainOnceCompared waits a while for the first comparison of the product's replicas, and then explains the product. It prints the
// replicas that differ, and those that are still not compared.
func (c *Commands) explainOnceCompared(ctx context.Context, client *api.Client, product string) (e api.Explanation, err error) {
	var state api.VerifyState
	var waiting summary.Problems
	began, ran := time.Now(), time.Now()
	w := &cli.LeaderWait{Work: "the first comparison", Every: time.Second, Limit: 2 * firstComparisonWait, Hint: "the mode was not changed"}
	if err := c.Await(ctx, w, func() (_ cli.PollResult, err error) {
		if e, err = client.Explain(ctx, product); err != nil || e.Summary == nil {
			return cli.Ended, err
		}
		state, _ = client.Verification(ctx, product) // the explanation has the result too, in short
		if state.Running != nil {
			ran = time.Now()
		}
		waiting = e.Summary.Problems.Of(summary.NotCompared)
		if len(waiting) == 0 || time.Since(began) > c.Limit(firstComparisonWait) || time.Since(ran) > c.Limit(firstComparisonStart) {
			return cli.Ended, nil
		}
		if state.Running != nil {
			w.Show("comparing the data: " + comparisonProgress(state.Running))
		}
		return cli.Pending, nil
	}); err != nil {
		return e, err
	}
	if state.Result == journal.DataDiffers {
		c.printVerification(product, state)
	}
	for _, problem := range waiting {
		c.Say(product+": ", problem.Text+" Until then, only a failover promotes it. \"failoverd verify "+product+
			"\" follows the comparison")
	}
	return e, nil
}
