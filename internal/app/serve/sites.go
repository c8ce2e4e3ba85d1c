package serve

import (
	"cmp"
	"context"
	"net"
	"os"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher/sites"
)

// newSites returns the service for the products that have a peer. The caller sets its Watcher.
func (p *Service) newSites() *sites.Service {
	return &sites.Service{Resolve: net.DefaultResolver.LookupHost,
		Dial: func(chain topology.Chain, s topology.Server) sites.Conn { return p.dialSite(chain, s) },
		CA: func() string {
			text, _ := os.ReadFile(cmp.Or(p.cfg.MySQL.CA, p.cfg.TLS.CA)) // without it the peer keeps the one that it has
			return string(pki.Bundle(text))
		},
		FiltersAtPeer: func(ctx context.Context, chain topology.Chain, addr string) ([]string, error) {
			master, _ := chain.At(topology.Master)
			return mysql.FiltersAtPeer(ctx, addr, p.probeConfig(master).Account, chain.Site.Peer)
		},
		MemoryTables: func(ctx context.Context, s topology.Server) ([]string, error) {
			_, tables, err := p.readUnreplicated(ctx, s)
			return tables, err
		},
		WriteAtPeer: func(ctx context.Context, chain topology.Chain, host topology.PeerHost, set gtidset.Set) (string, error) {
			master, _ := chain.At(topology.Master)
			server := must(mysql.Open(p.controlConfig(master)))
			defer server.Close()
			return server.WriteAtPeer(ctx, host, chain.Site.Peer, set)
		}}
}

// dialSite returns a session of the product's probe account at its master, or at a host of its peer. Both sites have both sites' accounts.
func (p *Service) dialSite(chain topology.Chain, s topology.Server) *mysql.SiteConn {
	master, _ := chain.At(topology.Master)
	login := p.probeConfig(master).Login()
	if s.Addr() == master.Addr() {
		return mysql.NewSiteConn(login, chain.Site.Name)
	}
	return mysql.NewPeerConn(s.Addr(), login.Account, chain.Site.Peer)
}
