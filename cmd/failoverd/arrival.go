package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// arrivalEvery is how often the watchers are asked how far a server is.
const arrivalEvery = 300 * time.Millisecond

// awaitArrival asks the leader to admit the server until it is in rotation, and prints what it waits for.
func (c *cli) awaitArrival(ctx context.Context, client *api.Client, a addition) error {
	said, refusedSince, leader := "", time.Time{}, newPatience(c.limit(leaderReturns))
	for end := time.Now().Add(a.wait); ; {
		now, err := client.Admit(ctx, a.product, a.server.Name, api.AdmitRequest{ReplaceData: a.replace, Reason: a.reason})
		if !api.IsRetryable(err) {
			leader.renew()
		}
		var refused *api.Error
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case leader.over():
			return exitf(exitUnknown, "%s is in the inventory, and a leader goes on with it: %v", a.server.Name, err).
				withHint("the same command again follows it")
		case api.IsRetryable(err):
			now.Text = err.Error()
		case errors.As(err, &refused) && refused.Code != api.NotFound && refused.Code != api.Forbidden:
			refusedSince = cmp.Or(refusedSince, time.Now())
			if time.Since(refusedSince) > c.refusalTimeout() {
				return err
			}
			now.Text = err.Error()
		case err != nil:
			return err
		case now.State == api.Admitted:
			return nil
		case now.State == api.AdmissionBlocked:
			return &exitError{code: exitRefused, message: now.Text, hint: now.Help}
		case now.Plan != 0 && time.Now().Before(end):
			if err := c.followArrival(ctx, client, now.Plan, end, leader); err != nil {
				return err
			}
			said, refusedSince = "", time.Time{}
			continue
		}
		if time.Now().After(end) {
			return exitf(exitUnknown, "%s is not in rotation after %s, and failoverd goes on with it: %s", a.server.Name, a.wait, now.Text).
				withHint("the same command again follows it")
		}
		if now.Text != said {
			said = now.Text
			c.say("  … ", said)
		}
		retry.Sleep(ctx, arrivalEvery)
	}
}

// refusalTimeout is how long a refused clone is retried. Most reasons pass, such as an outdated status probe.
func (c *cli) refusalTimeout() time.Duration {
	if c.retryFor > 0 {
		return c.retryFor
	}
	return toldTimeout
}

// followArrival prints the steps of a plan as they end. What the plan came to shows in the state of the server.
func (c *cli) followArrival(ctx context.Context, client *api.Client, id uint64, end time.Time, leader *patience) error {
	var seen progress
	for ctx.Err() == nil && time.Now().Before(end) && !leader.over() {
		state, err := client.Plan(ctx, id, arrivalEvery)
		var refused *api.Error
		switch {
		case err != nil && (api.IsRetryable(err) || ctx.Err() != nil):
			continue
		case errors.As(err, &refused) && refused.Code == api.NotFound:
			return nil // it is long over
		case err != nil:
			return err
		}
		leader.renew()
		c.printProgress(&seen, state)
		if state.Finished() {
			return nil
		}
	}
	return nil
}
