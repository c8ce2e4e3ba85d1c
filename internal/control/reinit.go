package control

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// HashesFunc returns the accounts of a product, with hashes of their present passwords.
type HashesFunc func(product string) api.HashedAccounts

// CheckReinit decides whether the calling host may give its stopped server a new data directory, and returns what it needs for that.
func (s *Service) CheckReinit(ctx context.Context, by requests.Caller, ask api.ReinitRequest) (api.ReinitReply, error) {
	seen, server, err := s.assessCaller(ctx, by, ask.Product, true)
	if err != nil {
		return api.ReinitReply{}, err
	}
	product := seen.Chain.Product
	facts, _ := seen.Facts(server.Name)
	reply := api.ReinitReply{Product: product, Server: server.Name}
	if seen.Up(server.Name) && server.Seat != topology.Master {
		if reply.Begun = hasNewDataDirectory(facts) || seen.CloneBegun(server.Name); reply.Begun {
			return reply, nil
		}
		rebuild := promote.Request{Verb: promote.VerbRebuild, Product: product, Server: server.Name}
		return reply, requests.RefusedError([]string{server.Name + " runs, and answers the watchers"}).
			WithHelp("%q replaces the data of a running server. If MySQL keeps crashing, stop it, and give this command again", rebuild.Line())
	}
	against, errant := seen.ReinitObjections(server.Name, ask.Old)
	mayAccept := true
	for _, o := range against {
		reply.Risks, mayAccept = append(reply.Risks, o.Text), mayAccept && o.Ask
	}
	switch {
	case !mayAccept:
		return reply, requests.RefusedError(reply.Risks).WithHelp("\"failoverd status %s\" says what to do first", product)
	case len(against) > 0 && !ask.AcceptDataLoss:
		return reply, requests.RefusedError(reply.Risks).WithHelp("\"%s --accept-data-loss\" goes on anyway", topology.ReinitCommand)
	}
	master, _ := seen.Chain.At(topology.Master)
	if reply.Master, err = s.readProfile(ctx, product, master, false); err != nil {
		return reply, requests.RefusedError([]string{fmt.Sprintf("the settings of master %s cannot be read: %v", master.Name, err)}).
			WithHelp("\"failoverd doctor %s\" checks the accounts", product)
	}
	reply.Errant, reply.Accounts = errant, s.hashes(product)
	return reply, nil
}

// JoinAfterReinit reports whether the calling host's server is back in rotation. It starts the clone in any mode, for a person has asked,
// but only into a server that has no data.
func (s *Service) JoinAfterReinit(ctx context.Context, by requests.Caller, ask api.ReinitRequest) (api.Admission, error) {
	seen, server, err := s.assessCaller(ctx, by, ask.Product, false)
	if err != nil {
		return api.Admission{}, err
	}
	product := seen.Chain.Product
	facts, _ := seen.Facts(server.Name)
	now, p, err := s.admission(ctx, product, server.Name, false)
	switch due := now.needsClone || p.Open == nil && server.Standing != topology.Quarantined; {
	case err != nil:
	case !seen.Up(server.Name) && p.Open == nil:
		now.State, now.Text = api.AdmissionWaiting, fmt.Sprintf("%s is %s", server.Name, seen.Contacts(server.Name))
	case due && (hasNewDataDirectory(facts) || seen.CloneBegun(server.Name)):
		now.Admission = api.Admission{State: api.AdmissionWaiting, Text: server.Name + " needs a clone of another server"}
		_, err = s.Rebuild(ctx, by, product, api.RebuildRequest{Server: server.Name, Reason: "its data was beyond repair",
			AcceptDataLoss: ask.AcceptDataLoss && hasNewDataDirectory(facts)})
	case now.State == api.Admitted:
		now.Text = fmt.Sprintf("%s is back in rotation in %s, in the seat %s", server.Name, product, server.Seat)
	}
	return now.Admission, err
}

// hasNewDataDirectory reports whether the server runs without any transaction or database, and is no clone of such a master.
func hasNewDataDirectory(facts *topology.Facts) bool {
	return facts != nil && facts.Held().Empty() && len(facts.Databases) == 0 &&
		(facts.Clone == nil || facts.Clone.State != topology.CloneCompleted)
}

// assessCaller returns the server that a guard's certificate names, and the state of its chain. Its UUID may be lost with its data.
func (s *Service) assessCaller(ctx context.Context, by requests.Caller, product string, look bool) (*topology.Assessment,
	topology.Server, error) {
	var products []string
	var found topology.Server
	state := s.watcher.State()
	for _, name := range by.VisibleProducts(state.Names()) {
		for _, server := range state.Products[name].Chain.Servers {
			if by.Guard && (product == "" || product == name) && (by.Actor == server.Name || by.Actor == server.Host) {
				products, found = append(products, name), server
			}
		}
	}
	switch {
	case len(products) == 0:
		return nil, found, api.Errorf(api.Forbidden, "the certificate of %q is not that of the guard of a server in the inventory", by.Actor).
			WithHelp("run the command as root on the server's host")
	case len(products) > 1:
		return nil, found, api.BadRequestf("the certificate of %q fits servers of %q: give --product", by.Actor, products)
	}
	_, seen, err := s.assessProduct(ctx, products[0], look)
	return seen, found, err
}
