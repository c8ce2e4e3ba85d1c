package control

import (
	"cmp"
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Doctor checks the settings, accounts and data of MySQL servers against failoverd's requirements. It changes nothing.
type Doctor interface {
	// Adopt finds the chain that the server at addr (host:port) belongs to, and the requirements that its servers fail.
	Adopt(ctx context.Context, product, addr string) (topology.Chain, []api.Finding, error)
	// Examine checks the servers of a chain, which need not be in the inventory. An unreachable server is a finding.
	// The map has the probe results of the reachable servers, by name.
	Examine(ctx context.Context, chain topology.Chain) ([]api.Finding, map[string]topology.Facts)
	// ChangedRows names what these transactions in the binary log of a server changed, in a few lines.
	ChangedRows(ctx context.Context, server topology.Server, set gtidset.Set) ([]string, error)
}

// Doctor checks a product's servers against failoverd's requirements, such as MySQL settings and accounts.
func (s *Service) Doctor(ctx context.Context, product string) ([]api.Finding, error) {
	p, err := s.Product(product)
	if err != nil {
		return nil, err
	}
	chain, persisted := s.Settings.ForDoctor(ctx, p.Chain)
	found, reachable := s.doctor.Examine(ctx, chain)
	found = append(append([]api.Finding{}, found...), s.guardFindings(ctx, p.Chain, reachable)...)
	found = s.withRootLogins(found, p.Chain)
	found = append(found, persisted...)
	found = append(found, s.installationFindings(p.Chain)...)
	found = append(found, s.Hosts.RotationFindings(product)...)
	if copies := s.DumpServices.BackupStatus(product, s.clock.Now()); copies != nil {
		found = append(found, drillFinding(product, copies.Report))
		found = append(found, baseFindings(product, copies.Report)...)
	}
	return found, nil
}

// Adopt discovers the chain of the server at ask.Addr, and returns a proposed inventory and the requirements that its servers fail. It
// changes nothing. An operator uses it to bring existing servers under failoverd.
func (s *Service) Adopt(ctx context.Context, ask api.AdoptRequest) (api.AdoptReply, error) {
	if ask.Addr == "" {
		return api.AdoptReply{}, api.BadRequestf("addr is missing: host:port of one server of the chain")
	}
	ask.Product = cmp.Or(ask.Product, "adopted")
	chain, findings, err := s.doctor.Adopt(ctx, ask.Product, ask.Addr)
	if err != nil {
		return api.AdoptReply{}, requests.InternalError(err)
	}
	if findings == nil {
		findings = []api.Finding{}
	}
	return api.AdoptReply{Inventory: inventory.Print([]topology.Chain{chain}), Findings: findings}, nil
}
