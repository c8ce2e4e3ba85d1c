package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
)

// withBody returns a handler that decodes the request's body and passes it to do.
func withBody[T any](do func(context.Context, *call, T) (any, error)) handlerFunc {
	return func(ctx context.Context, c *call) (any, error) {
		var ask T
		if err := c.decode(&ask); err != nil {
			return nil, err
		}
		return do(ctx, c, ask)
	}
}

// withClusterMethod adapts a control.Service method that takes no product name to a handler. The handler returns the method's result.
func withClusterMethod[T, R any](do func(context.Context, control.Caller, T) (R, error)) handlerFunc {
	return withBody(func(ctx context.Context, c *call, ask T) (any, error) { return do(ctx, c.caller(), ask) })
}

// withProductMethod adapts a control.Service method that takes a product name to a handler. The handler returns the method's result.
func withProductMethod[T, R any](do func(context.Context, control.Caller, string, T) (R, error)) handlerFunc {
	return withBody(func(ctx context.Context, c *call, ask T) (any, error) { return do(ctx, c.caller(), c.product(), ask) })
}

// withAck is like withProductMethod, for a method that returns only an error. The handler returns api.Ack on success.
func withAck[T any](do func(context.Context, control.Caller, string, T) error) handlerFunc {
	return withBody(func(ctx context.Context, c *call, ask T) (any, error) {
		return api.Ack{OK: true}, do(ctx, c.caller(), c.product(), ask)
	})
}

// resume ends a product's pause, so that failoverd acts on it automatically again. The empty struct stands for the request body.
func (h *handler) resume(ctx context.Context, by control.Caller, product string, _ struct{}) error {
	return h.Control.Resume(ctx, by, product)
}

func (h *handler) cancelSwitchover(ctx context.Context, c *call) (any, error) {
	return api.Ack{OK: true}, h.Control.CancelSwitchover(ctx, c.caller(), c.product())
}

func (h *handler) readBrake(_ context.Context, c *call) (any, error) {
	return h.Control.BrakeFor(c.caller()), nil
}

func (h *handler) setBrake(ctx context.Context, c *call, ask api.BrakeRequest) (any, error) {
	if err := h.Control.SetBrake(ctx, c.caller(), ask); err != nil {
		return nil, err
	}
	return h.Control.Brake(), nil
}

// rewind answers "failoverd rewind", which asks before mysqld starts which unacknowledged transactions to cut off the binary log.
func (h *handler) rewind(ctx context.Context, c *call) (any, error) {
	var ask api.RewindRequest
	if err := c.decodeUpTo(&ask, 2*api.MaxLog); err != nil {
		return nil, err
	}
	return h.Control.Rewind(ctx, c.caller(), ask)
}

func (h *handler) readVerify(_ context.Context, c *call) (any, error) {
	return h.Control.Verification(c.product())
}

func (h *handler) cancelVerify(_ context.Context, c *call) (any, error) {
	return api.Ack{OK: true}, h.Control.CancelVerify(c.caller(), c.product())
}

// sessions lists the login sessions of the control panel.
func (h *handler) sessions(_ context.Context, c *call) (any, error) {
	return h.Control.Sessions(c.caller()), nil
}

func (h *handler) endSession(ctx context.Context, c *call) (any, error) {
	return api.Ack{OK: true}, h.Control.EndSession(ctx, c.caller(), c.request.PathValue("id"))
}
