package hosts

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// replacementRequest returns the request for an enrollment token that gives the removed host's roles to a new host.
func (r *hostRemoval) replacementRequest(state *journal.State) (api.TokenRequest, error) {
	host := r.reply.Host
	products := productsServedBy(state, host)
	if len(products) == 0 {
		products = host.Products
	}
	if len(products) > 1 {
		return api.TokenRequest{}, api.Errorf(api.Refused, "%s serves %s, and a token is for one product", host.Name,
			strings.Join(products, " and ")).WithHelp("run \"failoverd host remove %s\", and create tokens with --role and --product", host.Name)
	}
	ask := api.TokenRequest{Roles: host.Roles, Product: cmp.Or(products...), For: r.ask.For}
	if slices.ContainsFunc(host.Certificates, func(c journal.Credential) bool {
		return c.Role == pki.RoleFollower && !slices.Equal(c.Products, products)
	}) {
		ask.Roles = slices.DeleteFunc(slices.Clone(ask.Roles), func(role journal.HostRole) bool { return role == journal.WebHost })
		r.addNote("The web server of %s follows other products, and needs a token of its own: \"failoverd token create --role web\".", host.Name)
	}
	_, _, err := parseTokenRequest(ask)
	return ask, err
}

// replacedHost returns the name and MySQL server UUID of a removed host, to store in the token for its replacement.
func replacedHost(state *journal.State, product, name string) *journal.ReplacedHost {
	replaced := &journal.ReplacedHost{Name: name}
	if p := state.Products[product]; p != nil {
		server, _ := p.Chain.Server(name)
		replaced.UUID = server.UUID
	}
	return replaced
}

// tokenReplaces reports whether the token is for replacing this server. It is false if the server is the master or back in rotation.
func tokenReplaces(token journal.Token, server topology.Server) bool {
	return token.Replaces != nil && token.Replaces.Name == server.Name && server.Standing != topology.In && server.Seat != topology.Master
}

// replaceEntry runs the next step of giving a replaced server's inventory entry to its newly enrolled replacement: it updates the address,
// or else ends the maintenance. done is a message that describes the step, or "" if no step is left.
func (s *Service) replaceEntry(ctx context.Context, by requests.Caller, token journal.Token,
	server topology.Server) (done string, err error) {
	state := s.watcher.State()
	p := state.Products[token.Product]
	if p == nil {
		return "", nil
	}
	entry, known := p.Chain.Server(server.Name)
	zone := cmp.Or(server.Zone, entry.Zone)
	switch {
	case !known || !tokenReplaces(token, entry):
		return "", nil
	case entry.Addr() != server.Addr() || entry.Zone != zone:
		chain := p.Chain
		entry.Host, entry.Port, entry.Zone = server.Host, server.Port, zone
		chain.Servers = slices.Clone(chain.Servers)
		chain.Servers[placeOf(chain, entry.Name)] = entry
		return server.Name + " has its new address in the inventory",
			s.products.StoreChain(ctx, by, state, chain, func(findings []api.Finding) error {
				// A former master may have commits that nobody acknowledged. The rules save them, as after any return.
				findings = slices.DeleteFunc(slices.Clone(findings), func(f api.Finding) bool { return f.Check == topology.ReqErrant })
				return s.checkEnrollFindings(ctx, findings, chain, server.Name)
			})
	case entry.Standing == topology.Maintenance:
		_, err := s.products.Maintenance(ctx, by, token.Product,
			api.MaintenanceRequest{Server: server.Name, End: true, Reason: "it has enrolled"})
		return server.Name + " leaves its maintenance", err
	}
	return "", nil
}
