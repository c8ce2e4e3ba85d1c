package server

import "context"

// serverDetails handles the request for the details of the MySQL server that the URL names.
func (h *handler) serverDetails(ctx context.Context, c *call) (any, error) {
	return h.Control.ServerDetails(ctx, c.product(), c.request.PathValue("server"))
}

// trends returns a product's lag and commit rate over the last hour.
func (h *handler) trends(_ context.Context, c *call) (any, error) {
	return h.Control.Trends(c.product())
}
