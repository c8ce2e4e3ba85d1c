package server

import (
	"cmp"
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// reportBackups takes a dump service's backup status, and answers with the leader's instructions for that service.
func (h *handler) reportBackups(ctx context.Context, c *call, ask wire.Report) (any, error) {
	schedule, err := wire.ParseSchedule(c.request.URL.Query())
	if err != nil {
		return nil, api.BadRequestf("%v", err)
	}
	restorable, err := wire.ParseRestorable(c.request.URL.Query())
	if err != nil {
		return nil, api.BadRequestf("%v", err)
	}
	ask.Schedule, ask.Restorable = cmp.Or(schedule, ask.Schedule), cmp.Or(restorable, ask.Restorable)
	if ask.Stored, err = gtidset.Parse(c.request.URL.Query().Get("stored")); err != nil {
		return nil, api.BadRequestf("stored: %v", err)
	}
	if ask.InSnapshot, err = gtidset.Parse(c.request.URL.Query().Get("inSnapshot")); err != nil {
		return nil, api.BadRequestf("inSnapshot: %v", err)
	}
	ask.Encryption = wire.ParseEncryption(c.request.URL.Query())
	if h.Control.Hosts.MayHaveDumpPassword(c.caller(), c.product()) {
		ask.Password = wire.ParsePasswordID(c.request.URL.Query())
	}
	return h.Control.ReportBackups(ctx, c.product(), ask)
}

// reportRestore records the progress of an automatic restore, as the dump service reports it.
func (h *handler) reportRestore(_ context.Context, c *call, ask wire.Refilling) (any, error) {
	return api.Ack{OK: true}, h.Control.ReportRestore(c.product(), ask)
}

// requestSnapshot handles the request to take a backup of a product now.
func (h *handler) requestSnapshot(ctx context.Context, c *call, _ struct{}) (any, error) {
	return h.Control.RequestSnapshot(ctx, c.product())
}
