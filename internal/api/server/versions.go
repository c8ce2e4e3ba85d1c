package server

import (
	"context"
	"errors"
	"strconv"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/publish"
)

// ConfigArchive reads earlier versions of the published config from the object store.
type ConfigArchive interface {
	// Versions returns up to n versions, the newest first.
	Versions(ctx context.Context, n int) ([]publish.Version, error)
	// Version returns one version. The error wraps publish.ErrNoVersion if the store does not have it.
	Version(ctx context.Context, number uint64) (*publish.Head, error)
}

const (
	defaultVersions = 50
	maxVersions     = 1000
)

// listConfigVersions lists the versions of the published config.
func (h *handler) listConfigVersions(ctx context.Context, c *call) (any, error) {
	n := defaultVersions
	if text := c.request.URL.Query().Get("n"); text != "" {
		var err error
		if n, err = strconv.Atoi(text); err != nil || n < 1 || n > maxVersions {
			return nil, api.BadRequestf("n: %q is not a number from 1 to %d", text, maxVersions)
		}
	}
	versions, err := h.Archive.Versions(ctx, n)
	if err != nil {
		return nil, requests.InternalError(err)
	}
	return versions, nil
}

// getConfigVersion returns one version of the published config.
func (h *handler) getConfigVersion(ctx context.Context, c *call) (any, error) {
	text := c.request.PathValue("version")
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil || number == 0 {
		return nil, api.BadRequestf("%q is not the number of a version", text)
	}
	head, err := h.Archive.Version(ctx, number)
	switch {
	case errors.Is(err, publish.ErrNoVersion):
		return nil, &api.Error{Code: api.NotFound, Message: err.Error()}
	case err != nil:
		return nil, requests.InternalError(err)
	}
	return api.ConfigVersion{Document: *head.Only(c.caller().Identity.Products).Document, SignedBy: head.KeyID}, nil
}
