package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/topology"
)

// planned serves a request about a product that is answered with a plan.
func planned[T any](do func(context.Context, control.Caller, string, T) (PlanReply, error)) handle {
	return func(ctx context.Context, c *call) (any, error) {
		var ask T
		if err := c.body(&ask); err != nil {
			return nil, err
		}
		return do(ctx, c.caller(), c.product(), ask)
	}
}

// acked serves a request about a product that is answered with an Ack.
func acked[T any](do func(context.Context, control.Caller, string, T) error) handle {
	return func(ctx context.Context, c *call) (any, error) {
		var ask T
		if err := c.body(&ask); err != nil {
			return nil, err
		}
		return Ack{OK: true}, do(ctx, c.caller(), c.product(), ask)
	}
}

func (h *handler) resume(ctx context.Context, by control.Caller, product string, _ struct{}) error {
	return h.control.Resume(ctx, by, product)
}

func (h *handler) cancelSwitchover(ctx context.Context, c *call) (any, error) {
	return Ack{OK: true}, h.control.CancelSwitchover(ctx, c.caller(), c.product())
}

func (h *handler) rebuild(ctx context.Context, by control.Caller, product string, ask RebuildRequest) (PlanReply, error) {
	return h.control.Rebuild(ctx, by, product, ask, h.foreignTables)
}

// foreignTables are the tables of each server that CLONE brings empty. The watchers' probes
// do not see them, so the servers are examined.
func (h *handler) foreignTables(ctx context.Context, chain topology.Chain) map[string][]string {
	out := map[string][]string{}
	_, facts := h.backend.Examine(ctx, chain)
	for name, f := range facts {
		if len(f.ForeignTables) > 0 {
			out[name] = f.ForeignTables
		}
	}
	return out
}
