package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
)

// maxInventory is the size limit of a request to change the inventory, in bytes. It has room for the largest new and old inventory.
const maxInventory = 16 << 20

func (h *handler) changeInventory(ctx context.Context, c *call, ask api.InventoryRequest) (any, error) {
	return h.Control.ChangeInventory(ctx, c.caller(), ask)
}

// adopt discovers the chain that the server at ask.Addr belongs to, and returns it as a proposed inventory. It changes nothing.
func (h *handler) adopt(ctx context.Context, _ *call, ask api.AdoptRequest) (any, error) {
	return h.Control.Adopt(ctx, ask)
}

// admit returns a newly added server's progress toward serving clients. It starts a clone if the server needs one.
func (h *handler) admit(ctx context.Context, c *call, ask api.AdmitRequest) (any, error) {
	return h.Control.Admit(ctx, c.caller(), c.product(), c.request.PathValue("server"), ask)
}
