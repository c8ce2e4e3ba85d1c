package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// EnrollServer runs the next step of adding an enrolled host's MySQL server to its product. The caller is that host's guard. The server's
// name, address, zone and role come from the enrollment, so the guard cannot add any other server.
func (s *Service) EnrollServer(ctx context.Context, by requests.Caller, ask api.EnrollServerRequest) (api.Admission, error) {
	state := s.watcher.State()
	token, err := tokenOfGuard(state, by)
	if err != nil {
		return api.Admission{}, err
	}
	if ask.Port < 1 || ask.Port > 65535 {
		return api.Admission{}, api.BadRequestf("port %d is not between 1 and 65535", ask.Port)
	}
	server := inventoryEntryOf(*token.Host)
	server.Port = ask.Port
	if err := s.pinEnrolled(ctx, by, token.Product, server.Addr(), ask.Pin); err != nil {
		return api.Admission{}, err
	}
	if token.Host.First {
		return s.recordFirstServer(ctx, by, token, ask)
	}
	if done, err := s.replaceEntry(ctx, by, token, server); done != "" {
		return s.enrollStepReply(token.Product, done, err)
	}
	chain, waits := chainWithServer(state, token.Product, server, ask.Empty)
	if waits != "" {
		return api.Admission{State: api.AdmissionWaiting, Text: waits}, nil
	}
	if p := state.Products[token.Product]; p != nil && len(chain.Servers) == len(p.Chain.Servers) {
		return s.products.AdmitEnrolled(ctx, by, token.Product, server)
	}
	err = s.products.StoreChain(ctx, by, state, chain,
		func(findings []api.Finding) error { return s.checkEnrollFindings(ctx, findings, chain, server.Name) })
	return s.enrollStepReply(token.Product, server.Name+" is in the inventory", err)
}

// enrollStepReply builds the reply after one step of adding an enrolled host's server; err is the step's result. The reply says "waiting",
// with the message done after success, or with err's text if err is retryable. Other errors are returned.
func (s *Service) enrollStepReply(product, done string, err error) (api.Admission, error) {
	if err == nil {
		return api.Admission{State: api.AdmissionWaiting, Text: done}, nil
	}
	if err = s.runner.StaleIfPlanOpen(product, err); errors.Is(err, journal.ErrStale) { // another server enrolls meanwhile
		return api.Admission{State: api.AdmissionWaiting, Text: err.Error()}, nil
	}
	return api.Admission{}, err
}

// tokenOfGuard returns the enrollment token that the calling guard used.
func tokenOfGuard(state *journal.State, by requests.Caller) (journal.Token, error) {
	at := slices.IndexFunc(state.Tokens, func(t journal.Token) bool {
		return !t.Revoked && t.Host != nil && by.Identity.Key != "" && t.Host.Keys[pki.RoleGuard] == by.Identity.Key
	})
	if at < 0 {
		return journal.Token{}, api.Errorf(api.Forbidden, "no valid token has enrolled this certificate").WithHelp(helpNewToken)
	}
	return state.Tokens[at], nil
}

// inventoryEntryOf returns the inventory's entry for an enrolled host.
func inventoryEntryOf(host journal.EnrolledHost) topology.Server {
	server := topology.Server{Name: host.Name, Host: host.Address, Port: host.Port, Zone: host.Zone, Seat: topology.Slave}
	switch {
	case host.First:
		server.Seat = topology.Master
	case slices.Contains(host.Roles, journal.DumpHost):
		server.Seat = topology.Dump
	}
	return server
}

// recordFirstServer records that a new product's first server is ready. It joins the inventory when a second server enrolls.
func (s *Service) recordFirstServer(ctx context.Context, by requests.Caller, token journal.Token,
	ask api.EnrollServerRequest) (api.Admission,
	error) {
	if ask.Policy != nil {
		if err := ask.Policy.Validate(); err != nil {
			return api.Admission{}, api.BadRequestf("policy: %v", err)
		}
	}
	of := token.Product
	if ask.Site != nil {
		self := inventoryEntryOf(*token.Host)
		self.Port, ask.Site.Role, of = ask.Port, topology.SiteStandby, "the standby of "+of
		if err := ask.Site.Validate([]topology.Server{self}); err != nil {
			return api.Admission{}, api.BadRequestf("site: %v", err)
		}
	}
	done := api.Admission{State: api.Admitted,
		Text: fmt.Sprintf("%s is the master of %s. The product appears in the status when its second server enrolls", token.Host.Name, of)}
	if token.Host.Port == ask.Port && ask.Site == nil {
		return done, nil
	}
	return done, s.runner.Commit(ctx, by, journal.Command{TokenChange: &journal.TokenChange{Hash: token.Hash, Port: ask.Port,
		Policy: ask.Policy, Settings: ask.Settings, Site: cmp.Or(ask.Site, token.Host.Site)}})
}

// chainWithServer returns the product's chain with the server added. A product is created when its second server enrolls, which becomes the
// failover candidate. If another server must enroll first, waits is a message that says so. empty means that the server has no data, so a
// new candidate starts out of rotation. Any other data is to be compared.
func chainWithServer(state *journal.State, product string, server topology.Server, empty bool) (chain topology.Chain, waits string) {
	server.Uncompared = !empty
	if p := state.Products[product]; p != nil {
		chain = p.Chain
		if _, known := chain.Server(server.Name); !known {
			chain.Servers = append(slices.Clone(chain.Servers), server)
			chain = withRestoredPolicy(state, &p.Chain, chain)
		}
		return chain, ""
	}
	first, exists := state.FirstServer(product)
	switch {
	case !exists:
		return chain, fmt.Sprintf("%s has no master yet: enroll a host with the role database", product)
	case first.Host.Port == 0:
		return chain, fmt.Sprintf("%s, the master of %s, has not finished its enrollment", first.Host.Name, product)
	case server.Seat == topology.Dump:
		return chain, fmt.Sprintf("%s has no candidate yet: enroll a second host with the role database", product)
	}
	server.Seat = topology.Candidate
	if empty {
		server.Standing = topology.Out
	}
	chain = topology.Chain{Product: product, Policy: topology.DefaultPolicy(), Settings: first.Host.Settings, Site: first.Host.Site,
		Servers: []topology.Server{inventoryEntryOf(*first.Host), server}}
	return withRestoredPolicy(state, nil, chain), ""
}

// grantServers returns the product's servers that answer now, for the host that enrolls at address to compare its own server with.
func (s *Service) grantServers(ctx context.Context, product, address string) (servers []api.GrantServer) {
	state, chain := s.watcher.State(), topology.Chain{Product: product, Policy: topology.DefaultPolicy()}
	if p := state.Products[product]; p != nil {
		chain = p.Chain
	} else if first, waits := state.FirstServer(product); waits && first.Host.Port != 0 {
		chain.Servers = []topology.Server{inventoryEntryOf(*first.Host)}
		chain.Servers[0].Standing = topology.In
	}
	if len(chain.Servers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, grantServersTimeout)
	defer cancel()
	_, facts := s.doctor.Examine(ctx, chain)
	for _, server := range chain.Servers {
		if f, answers := facts[server.Name]; answers && server.Host != address {
			one := api.GrantServer{Name: server.Name, UUID: f.UUID, ServerID: f.ServerID, Version: f.Version, ForeignTables: f.ForeignTables}
			if one.Master = server.Seat == topology.Master; one.Master {
				one.Addr, one.Executed = server.Addr(), f.Executed.Union(f.Imported)
			}
			servers = append(servers, one)
		}
	}
	return servers
}

// grantServersTimeout limits the wait for servers that do not answer, such as the one that the enrolling host replaces.
const grantServersTimeout = 3 * time.Second

// fatalEnrollChecks lists the Doctor checks that an enrolling server must pass, or the watchers could not manage it or would overwrite its
// data. Other failed checks only limit its roles.
var fatalEnrollChecks = []string{"reachable", "version", "accounts", "probe-account", "control-account", "replication-account", "gtid-mode",
	topology.ReqForeignData, topology.ReqErrant}

// checkEnrollFindings returns an error if the named server or the chain's master fails a check that enrollment requires.
func (s *Service) checkEnrollFindings(ctx context.Context, findings []api.Finding, chain topology.Chain, name string) error {
	var reasons []string
	help := "the watchers must reach both servers at their MySQL port. Repair what is listed, and give the same command again"
	for _, f := range findings {
		if f.Level == api.LevelError && (f.Server == name || f.Server == chain.Master()) && slices.Contains(fatalEnrollChecks, f.Check) {
			reasons = append(reasons, fmt.Sprintf("%s: %s: %s", f.Server, f.Check, f.Text))
			if errant, err := gtidset.Parse(f.Found); f.Check == topology.ReqErrant && err == nil {
				server, _ := chain.Server(f.Server)
				changes, _ := s.doctor.ChangedRows(ctx, server, errant) // the refusal stands without them
				reasons = append(append(reasons, changes...), topology.ErrantCureCaveat)
				help = topology.ErrantCure(errant)
			}
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return &api.Error{Code: api.Refused, Message: fmt.Sprintf("%s was not added to %s", name, chain.Product), Reasons: reasons, Help: help}
}
