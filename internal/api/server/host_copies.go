package server

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
)

// checkOriginal keeps a copy of a host from every route by which it could act. Only the leader hears the hosts, and so can tell.
func (h *handler) checkOriginal(ctx context.Context, r route, c *call) error {
	switch ofHosts := slices.Contains(r.who.roles, pki.RoleGuard) || slices.Contains(r.who.roles, pki.RoleDump); {
	case r.answeredBy != leaderOnly:
		return nil
	case ofHosts && (c.caller().Identity.Role != pki.RoleWatcher || slices.Contains(r.who.roles, pki.RoleGuard)):
		return h.Control.Hosts.CheckOriginal(ctx, c.caller(), !slices.Contains([]string{waitGuard, reportRestart, reportBackups}, r.pattern))
	case isMutating(c.request.Method):
		return h.Control.Hosts.CheckNoCopy(c.caller())
	}
	return nil
}

// confirmSelf answers a caller that has passed checkOriginal.
func confirmSelf(context.Context, *call) (any, error) { return api.Ack{OK: true}, nil }
