package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
)

// pollGuard answers the long poll of a guard (the agent beside mysqld). The URL query carries the free disk space of its server.
func (h *handler) pollGuard(ctx context.Context, c *call, ask api.GuardRequest) (any, error) {
	ask.Disks = api.ParseDisks(c.request.URL.Query())
	return h.Control.PollGuard(ctx, c.caller(), ask)
}
