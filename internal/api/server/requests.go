package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
)

// resume ends a product's pause, so that failoverd acts on it automatically again. The empty struct stands for the request body.
func (h *handler) resume(ctx context.Context, by requests.Caller, product string, _ struct{}) (api.PauseReply, error) {
	return h.Control.Resume(ctx, by, product)
}

// setBrake sets the global brake, which stops automatic failovers.
func (h *handler) setBrake(ctx context.Context, c *call, ask api.BrakeRequest) (any, error) {
	if err := h.Control.SetBrake(ctx, c.caller(), ask); err != nil {
		return nil, err
	}
	return h.Control.Brake(), nil
}

// rewind answers "failoverd rewind", which asks before mysqld starts which unacknowledged transactions to cut off the binary log.
func (h *handler) rewind(ctx context.Context, c *call, ask api.RewindRequest) (any, error) {
	return h.Control.Rewind(ctx, c.caller(), ask)
}

// getVerifyState returns the state of the comparison of a product's replicas with its master.
func (h *handler) getVerifyState(_ context.Context, c *call) (any, error) {
	return h.Control.Verification(c.caller(), c.product())
}

// cancelVerify handles the request to stop comparing a product's replicas with its master.
func (h *handler) cancelVerify(_ context.Context, c *call) (any, error) {
	return api.Ack{OK: true}, h.Control.CancelVerify(c.caller(), c.product())
}
