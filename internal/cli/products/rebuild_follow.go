package products

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

// rebuildResumeTimeout is how long the leader may take to resume an interrupted rebuild once no other plan is open.
const rebuildResumeTimeout = 15 * time.Second

// nextRebuild waits for the plan that resumes a rebuild which another repair interrupted. gaveWay is the history entry of the interrupted
// rebuild. It returns the new plan's ID, or 0 if none starts before the deadline end.
func (c *Commands) nextRebuild(ctx context.Context, client *api.Client, gaveWay *journal.Entry, end time.Time) (next uint64) {
	idle := cli.NewIdleTimeout(c.Limit(rebuildResumeTimeout))
	_ = c.RetryUpTo(ctx, time.Until(end), func(*cli.ProgressLine) (again bool, _ error) { // after Ctrl-C there is no next plan
		status, _ := client.StatusOf(ctx, false, api.Filter{Products: []string{gaveWay.Product}}) // without an answer, idle runs out
		for _, p := range status.Products {
			if p.Open != nil && p.Open.Plan.Kind == promote.Rebuild && p.Open.Plan.Target == gaveWay.To {
				next = p.Open.Plan.ID
				return false, nil
			}
			if p.Open != nil || p.Outlook().ResumesRebuild(gaveWay.To) {
				idle.Reset()
			}
		}
		history, _ := client.History(ctx, gaveWay.Product, 0)
		for _, e := range history {
			if e.Plan > gaveWay.Plan && e.What == gaveWay.What && e.To == gaveWay.To {
				next = e.Plan
				return false, nil
			}
		}
		return !idle.Expired(), nil
	})
	return next
}
