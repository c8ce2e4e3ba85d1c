package control

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/topology"
)

// AddServer adds a server to a product's inventory, or refuses if it fails the requirements. If it is already there, nothing changes. The
// inventory is the stored list of each product's MySQL servers.
func (s *Service) AddServer(ctx context.Context, by requests.Caller, product string, ask api.AddServerRequest) (api.AddServerReply, error) {
	if ask.Seat == topology.Master || ask.Seat == topology.Candidate {
		return api.AddServerReply{}, api.BadRequestf("a new server cannot come as the %s: add it as a slave, "+
			"and once it is in rotation, run \"failoverd server make-candidate %s %s\"", ask.Seat, product, ask.Name)
	}
	state := s.watcher.State()
	p, found := state.Products[product]
	if !found {
		return api.AddServerReply{}, requests.NoProductError(product, state.Names())
	}
	server := topology.Server{Name: ask.Name, Host: ask.Host, Port: ask.Port, Seat: ask.Seat, Zone: ask.Zone, Promote: ask.Promote}
	switch known, err := inInventory(p.Chain, server); {
	case err != nil:
		return api.AddServerReply{}, err
	case known:
		now, _, err := s.admission(ctx, product, ask.Name, false)
		return api.AddServerReply{Known: true, InRotation: now.State == api.Admitted, Change: api.InventoryChange{Notes: []string{}}}, err
	}
	chain := p.Chain
	chain.Servers = append(slices.Clone(chain.Servers), server)
	request := api.InventoryRequest{Inventory: inventory.Print([]topology.Chain{chain}), Was: inventoryYAML(state), DryRun: ask.DryRun}
	if ask.ReplaceData {
		request.ReplaceData = []string{product + "/" + ask.Name}
	}
	change, err := s.changeInventoryWithVeto(ctx, by, request, func(findings []api.Finding) error {
		if refusal := refuseNewServer(product, server, blockingFindings(findings, ask)); refusal != nil && !ask.DryRun && !ask.FromBackup {
			return refusal
		}
		return nil
	})
	if err != nil {
		return api.AddServerReply{}, s.runner.StaleIfPlanOpen(product, err)
	}
	change.Notes = []string{} // they explain what Admit takes care of
	change.Findings = slices.DeleteFunc(slices.Clone(change.Findings), func(f api.Finding) bool { return f.Server != ask.Name })
	reply := api.AddServerReply{Change: change, LosesData: slices.ContainsFunc(change.Findings, isOwnDataError)}
	if ask.DryRun {
		reply.Refusal = refuseNewServer(product, server, blockingFindings(change.Findings, ask))
	}
	return reply, nil
}

// inInventory reports whether the chain has a server with this name and address. It returns an error if only one of them matches.
func inInventory(chain topology.Chain, server topology.Server) (bool, error) {
	for _, s := range chain.Servers {
		sameName, sameAddr := s.Name == server.Name, s.Addr() == server.Addr()
		switch {
		case sameName && sameAddr:
			return true, nil
		case sameAddr:
			return false, api.BadRequestf("%s is the address of %s", s.Addr(), s.Name)
		case sameName:
			return false, api.Errorf(api.BadRequest, "%s has a server %s already, at %s", chain.Product, s.Name, s.Addr()).
				WithHelp("take another name; or change the address with \"failoverd inventory\" and \"failoverd apply\"")
		}
	}
	return false, nil
}

// isOwnDataError reports whether the finding is an error about data that only this server has: unrelated tables or errant transactions.
func isOwnDataError(f api.Finding) bool {
	return f.Level == api.LevelError && (f.Check == topology.ReqForeignData || f.Check == topology.ReqErrant)
}

// blockingFindings returns those errors of the requirement checks (findings) that prevent adding the server ask.Name. With ask.ReplaceData
// it ignores errors about data that only this server has. With ask.FromBackup it ignores the error that there is no clone donor.
func blockingFindings(findings []api.Finding, ask api.AddServerRequest) []api.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f api.Finding) bool {
		return f.Server != ask.Name || f.Level != api.LevelError ||
			ask.ReplaceData && isOwnDataError(f) || ask.FromBackup && f.Check == topology.ReqFirstCopy
	})
}

// refuseNewServer returns a Refused error that lists the failed requirement checks (obstacles), or nil if there are none.
func refuseNewServer(product string, server topology.Server, obstacles []api.Finding) *api.Error {
	if len(obstacles) == 0 {
		return nil
	}
	refusal := api.Errorf(api.Refused, "%s is not as a server of %s must be: nothing was changed", server.Name, product).
		WithHelp("repair what is listed, and give the same command again")
	for _, f := range obstacles {
		refusal.Reasons = append(refusal.Reasons, f.Check+": "+f.Text)
		switch {
		case slices.Contains([]string{"accounts", "control-account", "probe-account"}, f.Check):
			refusal.Help = "\"failoverd grants --init-file FILE --product " + product + "\" writes the SQL that creates the accounts: " +
				"run it as root on the new server, and give the same command again"
		case isOwnDataError(f):
			refusal.Help = "if nobody needs the data of " + server.Addr() + ", --replace-data goes on"
		}
	}
	return refusal
}
