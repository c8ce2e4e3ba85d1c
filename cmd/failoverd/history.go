package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

func (c *cli) historyCommand() *cobra.Command {
	var output format
	var n int
	var from sinceFlag
	cmd := &cobra.Command{
		Use:               "history [PRODUCT]",
		Short:             "What was done, by whom, why, and how long each step took",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: c.completeProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			if n < 1 {
				return usagef("--number must be at least 1")
			}
			if err := from.parse(cmd, c.now(), &n); err != nil {
				return err
			}
			client, err := c.client()
			if err != nil {
				return err
			}
			client.OnLeaderless = func(watcher string) {
				fmt.Fprintf(c.err, "note: %s knows no leader: what the others decided since then is missing here\n", watcher)
			}
			entries, err := client.History(cmd.Context(), strings.Join(args, ""), n)
			if err != nil {
				return err
			}
			entries = c.entriesSince(from, entries)
			if output != asTable {
				return c.encode(output, entries)
			}
			for _, e := range entries {
				c.printHistoryEntry(e)
			}
			return nil
		},
	}
	addFormatFlag(cmd, &output)
	from.flag(cmd)
	cmd.Flags().IntVarP(&n, "number", "n", 20, "how many entries, the latest ones")
	return c.withConnectionFlags(cmd)
}

func (c *cli) printHistoryEntry(e journal.Entry) {
	what := e.Title()
	product := cmp.Or(e.Product, "all products") // the brake's
	skipped := e.Result == journal.ResultSkipped
	if skipped {
		what = c.paint(console.Warn, what+" skipped")
	}
	line := fmt.Sprintf("%s  %s  %s", utcText(e.At), c.paint(console.Bold, product), what)
	if e.Plan == 0 && e.Ms != 0 {
		line += "  " + console.Took(e.Ms)
	}
	if e.Plan != 0 {
		line += fmt.Sprintf("  epoch %d, plan %d, %s", e.Epoch, e.Plan, console.Took(e.Ms))
	}
	if !e.Due.IsZero() {
		line += "  for " + utcText(e.Due)
	}
	if !e.Until.IsZero() {
		line += "  until " + utcText(e.Until)
	}
	line += "  by " + e.Actor
	if e.IssuedBy != "" {
		line += " (session issued by " + e.IssuedBy + ")"
	}
	c.println(line)
	if e.Why != "" {
		c.say("    why: ", e.Why)
	}
	switch {
	case skipped:
		c.say("    not done: ", strings.TrimPrefix(e.Outcome, "skipped: "))
	case e.Result == journal.ResultFailed:
		if word, why, found := strings.Cut(e.Outcome, ": "); found { // a check that finds a difference has not failed
			c.say("    "+c.paint(console.Bad, word)+": ", why)
		} else {
			c.println("    " + c.paint(console.Bad, e.Outcome))
		}
	case e.Result != "" && e.Result != journal.ResultDone:
		c.say("    "+c.paint(console.Bad, "not finished")+": ", e.Outcome)
	}
	if e.Loss != nil {
		c.println("    " + c.paint(console.Bad, "loss that "+e.Actor+" accepted:"))
		c.printLoss("    ", e.From, e.Loss)
	}
	for _, note := range e.Timeline() {
		c.printStepResult("    ", note)
	}
}

// printStepResult prints a finished step of a plan: its duration, its action and its result.
func (c *cli) printStepResult(indent string, n promote.Note) {
	mark, text := c.paint(console.Good, "✓"), console.DescribeStep(n.Step)
	if n.Failed {
		mark, n.Text = c.paint(console.Warn, "–"), console.StepCause(n.Text) // left to the repair rules
	}
	if n.Text != "" {
		text += " (" + n.Text + ")"
	}
	took := fmt.Sprintf(" %7s  ", console.Took(n.Ms))
	c.printWrapped(indent+mark+took, indent+strings.Repeat(" ", len(took)+3), text)
}
