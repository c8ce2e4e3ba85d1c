package products

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
)

// awaitInRotation polls the leader until a newly added server is in rotation, and prints what the server waits for.
func (c *Commands) awaitInRotation(ctx context.Context, client *api.Client, a addServerFlags) error {
	w := &cli.LeaderWait{Work: "the addition of " + a.server.Name, Every: cli.PollEvery, Limit: a.wait,
		Hint: a.server.Name + " is in the inventory, and a leader goes on with it: the same command again follows it"}
	var refusedSince time.Time
	var plan uint64 // whose steps are being printed
	var seen printedProgress
	return c.Await(ctx, w, func() (cli.PollResult, error) {
		if plan != 0 {
			state, err := client.Plan(ctx, plan, 0)
			if err != nil && !cli.HasCode(err, api.NotFound) { // one that is not found is long over
				return cli.PendingIfRetryable(err)
			}
			if w.Line.End(); err == nil {
				if c.printProgress(&seen, state); !state.Finished() {
					w.WaitsFor = console.Progress(*state.Open)
					return cli.Pending, nil
				}
			}
			plan = 0 // what it came to shows in the state of the server
		}
		now, err := client.Admit(ctx, a.product, a.server.Name, api.AdmitRequest{ReplaceData: a.replace, Reason: a.reason})
		_, answered := errors.AsType[*api.Error](err)
		switch {
		case answered && !cli.HasCode(err, api.NoQuorum, api.NotFound, api.Forbidden):
			if refusedSince = cmp.Or(refusedSince, time.Now()); time.Since(refusedSince) > c.RefusalTimeout() {
				return cli.Ended, err
			}
			c.PrintWaiting(w, err.Error())
		case err != nil:
			return cli.PendingIfRetryable(err)
		case now.State == api.Admitted:
			return cli.Ended, nil
		case now.State == api.AdmissionBlocked:
			return cli.Ended, &cli.ExitError{Code: cli.ExitRefused, Message: now.Text, Hint: now.Help}
		case now.Plan != 0:
			plan, seen, refusedSince, w.WaitsFor = now.Plan, printedProgress{}, time.Time{}, now.Text
		default:
			c.PrintWaiting(w, now.Text)
		}
		return cli.Pending, nil
	})
}
