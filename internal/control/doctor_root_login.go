package control

import (
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// dropInChecks judge by marks that the drop-ins leave as root. Without root's login they would call installed drop-ins missing.
var dropInChecks = []string{"stops-closed", "hands-over", "rewinds"}

// withRootLogins returns found with one finding for each server whose guard reports that root cannot log in.
func (s *Service) withRootLogins(found []api.Finding, chain topology.Chain) []api.Finding {
	r := topology.RequirementNamed("root-login")
	for _, server := range chain.Servers {
		if !s.Guards.isRootDenied(server) {
			continue
		}
		const denied = "MySQL denied root's login by ~root/.my.cnf or the socket. The guard does not try again, which could lock the account"
		found = slices.DeleteFunc(found, func(f api.Finding) bool { return f.Server == server.Name && slices.Contains(dropInChecks, f.Check) })
		found = append(found, api.Finding{Product: chain.Product, Server: server.Name, Check: r.Name, Level: api.LevelWarn, Found: denied,
			Text: denied + ": " + r.Why, Fix: r.Mend})
	}
	return found
}

// isRootDenied reports whether the server's guard is connected, and says that root cannot log in.
func (g *Guards) isRootDenied(server topology.Server) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	guard := g.byAddr[server.Addr()]
	return guard != nil && guard.rootDenied && (guard.polls > 0 || g.clock.Now().Sub(guard.seen) < guardSilentAfter)
}
