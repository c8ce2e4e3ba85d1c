package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/backup/wire"
)

func (h *handler) reportCopies(ctx context.Context, c *call) (any, error) {
	var ask wire.Report
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	return h.control.ReportCopies(ctx, c.product(), ask)
}

func (h *handler) reportRefill(_ context.Context, c *call) (any, error) {
	var ask wire.Refilling
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	return Ack{OK: true}, h.control.ReportRefill(c.product(), ask)
}

func (h *handler) orderSnapshot(_ context.Context, c *call) (any, error) {
	var ask struct{}
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	return h.control.OrderSnapshot(c.product())
}
