package hosts

import (
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// peerCAs returns the CAs of the wanted products' peers, also of a standby that has only its first server.
func peerCAs(state *journal.State, wanted func(product string) bool) map[string]string {
	all := map[string]string{}
	add := func(product string, site *topology.Site) {
		if site != nil && site.PeerCA != "" && wanted(product) {
			all[product] = site.PeerCA
		}
	}
	for _, token := range state.Tokens {
		if token.Host != nil && !token.Revoked && state.Products[token.Product] == nil {
			add(token.Product, token.Host.Site)
		}
	}
	for name, p := range state.Products {
		add(name, p.Chain.Site)
	}
	return all
}
