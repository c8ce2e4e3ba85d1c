package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
)

// pollGuard answers the long poll of a guard. The URL query carries the free disk space, and root's login.
func (h *handler) pollGuard(ctx context.Context, c *call, ask api.GuardRequest) (any, error) {
	query := c.request.URL.Query()
	ask.Disks, ask.RootDenied = api.ParseDisks(query), query.Get("root") == "denied"
	return h.Control.PollGuard(ctx, c.caller(), ask)
}
