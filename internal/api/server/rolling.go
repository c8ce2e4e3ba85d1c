package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
)

func (h *handler) readRolling(ctx context.Context, c *call) (any, error) {
	return h.Control.LastRollingRestart(ctx, c.product())
}

func (h *handler) cancelRolling(ctx context.Context, c *call) (any, error) {
	return api.Ack{OK: true}, h.Control.CancelRollingRestart(ctx, c.caller(), c.product())
}
