package api

import "context"

// MaxLog bounds RewindRequest.Log, which is longer in base64.
const MaxLog = 64 << 20

func (h *handler) rewind(ctx context.Context, c *call) (any, error) {
	var ask RewindRequest
	if err := c.longBody(&ask, 2*MaxLog); err != nil {
		return nil, err
	}
	return h.control.Rewind(ctx, c.caller(), ask)
}

func (h *handler) pollGuard(ctx context.Context, c *call) (any, error) {
	var ask GuardRequest
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	return h.control.PollGuard(ctx, c.caller(), ask)
}
