package server

import (
	"context"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/publish"
)

func (h *handler) getStatus(ctx context.Context, c *call) (any, error) {
	wanted, err := api.ParseFilter(c.request.URL.Query())
	if err != nil {
		return nil, err
	}
	return h.Control.StatusFor(ctx, c.caller(), wanted).WithPresence(), nil
}

// defaultHistoryEntries is the number of history entries returned unless the request says otherwise.
const defaultHistoryEntries = 50

func (h *handler) getHistory(_ context.Context, c *call) (any, error) {
	query := c.request.URL.Query()
	n := defaultHistoryEntries
	if text := query.Get("n"); text != "" {
		var err error
		if n, err = strconv.Atoi(text); err != nil || n < 1 {
			return nil, api.BadRequestf("n: %q is not a number from 1", text)
		}
	}
	return h.Control.History(c.caller(), query.Get("product"), n)
}

// getPlan returns a plan's state. If the query parameter "wait" gives a duration, it first waits up to that long for the plan to end.
func (h *handler) getPlan(ctx context.Context, c *call) (any, error) {
	id, err := strconv.ParseUint(c.request.PathValue("id"), 10, 64)
	if err != nil || id == 0 {
		return nil, api.BadRequestf("%q is not the number of a plan", c.request.PathValue("id"))
	}
	var wait time.Duration
	if text := c.request.URL.Query().Get("wait"); text != "" {
		if wait, err = time.ParseDuration(text); err != nil || wait < 0 {
			return nil, api.BadRequestf("wait: %q is not a duration such as 30s", text)
		}
	}
	return h.Control.Plan(ctx, c.caller(), id, min(wait, publish.MaxWait))
}
