package server

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
)

// listTokens handles the request for the tokens with which new hosts enroll.
func (h *handler) listTokens(context.Context, *call) (any, error) { return h.Control.Tokens(), nil }

func (h *handler) listHosts(context.Context, *call) (any, error) {
	return h.Control.Hosts(h.Certificates.contacts()), nil
}

// refreshCert answers an enrolled host's periodic refresh. A renewed certificate is issued for the key of the TLS connection.
func (h *handler) refreshCert(ctx context.Context, c *call, report api.HostReport) (any, error) {
	if c.request.TLS == nil {
		return nil, api.BadRequestf("a certificate is renewed only over a connection that shows it")
	}
	if err := h.Control.NoteHost(ctx, c.caller(), report); err != nil { // the renewal does not depend on it
		h.Logger.Warn("host not recorded", "actor", c.actor, "error", err)
	}
	return h.Control.Refresh(c.caller(), c.request.TLS.PeerCertificates[0])
}
