package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/journal"
)

// The API paths for revocations, and for a watcher's report to the leader that it refused a revoked certificate.
const (
	RevocationsPath = "/v1/revocations"
	RefusalsPath    = "/v1/peer/refusals"
)

// RevokeRequest asks to revoke certificates.
type RevokeRequest struct {
	// Role and Name identify the owner of the certificates.
	Role string `json:"role"`
	Name string `json:"name"`
	// Key is the SHA-256 of one public key, in hexadecimal. Without it, every certificate that the owner has now is revoked.
	Key string `json:"key,omitempty"`
	// Product, if set, limits the revocation to certificates that are bound to this product.
	Product string `json:"product,omitempty"`
	Reason  string `json:"reason,omitempty"`
	// Own allows the revocation even if it covers the caller's own certificate.
	Own    bool `json:"own,omitempty"`
	DryRun bool `json:"dryRun,omitempty"`
}

// RevokeReply says what a revocation did, or would do.
type RevokeReply struct {
	// Already is true if the key was revoked before. Nothing changed then.
	Already bool `json:"already,omitempty"`
	// Sessions lists the panel sessions that the revocation ends.
	Sessions []PanelSession `json:"sessions"`
	// Seen is true if the leader knows a matching certificate. Otherwise Others lists the known names that have the requested role.
	Seen   bool     `json:"seen"`
	Others []string `json:"others,omitempty"`
}

// Revoke revokes certificates at every watcher.
func (c *Client) Revoke(ctx context.Context, ask RevokeRequest) (RevokeReply, error) {
	return call[RevokeReply](ctx, c, RevocationsPath, ask, !ask.DryRun)
}

// Revocations lists the revocations, the oldest first.
func (c *Client) Revocations(ctx context.Context) ([]journal.Revocation, error) {
	return get[[]journal.Revocation](ctx, c, RevocationsPath, nil)
}
