package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
)

// awaitInRotation polls the leader until a newly added server is in rotation (serves clients), and prints what the server waits for.
func (c *cli) awaitInRotation(ctx context.Context, client *api.Client, a addServerFlags) error {
	w := &leaderWait{work: "the addition of " + a.server.Name, every: pollEvery, limit: a.wait,
		hint: a.server.Name + " is in the inventory, and a leader goes on with it: the same command again follows it"}
	var refusedSince time.Time
	var plan uint64 // whose steps are being printed
	var seen printedProgress
	return c.await(ctx, w, func() (pollResult, error) {
		if plan != 0 {
			state, err := client.Plan(ctx, plan, 0)
			if err != nil && !hasCode(err, api.NotFound) { // one that is not found is long over
				return pendingIfRetryable(err)
			}
			if w.line.end(); err == nil {
				if c.printProgress(&seen, state); !state.Finished() {
					w.waitsFor = console.Progress(*state.Open)
					return pending, nil
				}
			}
			plan = 0 // what it came to shows in the state of the server
		}
		now, err := client.Admit(ctx, a.product, a.server.Name, api.AdmitRequest{ReplaceData: a.replace, Reason: a.reason})
		_, answered := errors.AsType[*api.Error](err)
		switch {
		case answered && !hasCode(err, api.NoQuorum, api.NotFound, api.Forbidden):
			if refusedSince = cmp.Or(refusedSince, time.Now()); time.Since(refusedSince) > c.refusalTimeout() {
				return ended, err
			}
			c.printWaiting(w, err.Error())
		case err != nil:
			return pendingIfRetryable(err)
		case now.State == api.Admitted:
			return ended, nil
		case now.State == api.AdmissionBlocked:
			return ended, &exitError{code: exitRefused, message: now.Text, hint: now.Help}
		case now.Plan != 0:
			plan, seen, refusedSince, w.waitsFor = now.Plan, printedProgress{}, time.Time{}, now.Text
		default:
			c.printWaiting(w, now.Text)
		}
		return pending, nil
	})
}
