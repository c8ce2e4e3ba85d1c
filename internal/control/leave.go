package control

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// Leave prepares for a host to leave the installation. A replica's guard takes only its own server out of rotation. For the master's
// guard, an operator or a watcher, it sets mode observe and switches semi-sync off for the server's product. If the Raft majority depends
// on the host's watcher, it does so for all products. The products stay in the inventory, so web servers keep their master.
func (s *Service) Leave(ctx context.Context, by requests.Caller, ask api.LeaveRequest) (api.LeaveReply, error) {
	if err := s.watcher.Confirm(ctx); err != nil { // a deposed leader may name a former master
		return api.LeaveReply{}, requests.InternalError(err)
	}
	reply, products, err := s.dependentProducts(ctx, by, ask.UUID)
	if err != nil {
		return reply, err
	}
	if by.Guard && reply.Server != "" && products[0].Chain.Master() != reply.Server {
		return s.leaveAlone(ctx, by, products[0], reply.Server, ask.DryRun)
	}
	var departures []serverRemoval
	for _, p := range products {
		if needsRelease(s.watcher.State(), p) {
			departures, reply.Released = append(departures, removalOfAllServers(p)), append(reply.Released, p.Chain.Product)
		}
	}
	if !ask.DryRun {
		// What a release leaves undone at a server, that server's own leave does.
		if _, err := forEachRemoval(departures, func(d serverRemoval) ([]string, error) { return s.switchSemiSyncOff(ctx, by, d) }); err != nil {
			return reply, requests.InternalError(err)
		}
		if reply.Server == "" { // the majority ends with this watcher, and nobody notifies afterwards
			s.runner.PollUntil(ctx, noticeTimeout, func() bool { return !isUntold(s.watcher.State(), reply.Released) })
		}
	}
	if reply.Server != "" {
		p, err := s.Product(products[0].Chain.Product) // a failover may have ended meanwhile
		if err != nil {
			return reply, err
		}
		reply.Master = p.Chain.Master()
		reply.HasPeer, reply.Standby = p.Chain.Site != nil, p.Chain.Standby()
	}
	return reply, nil
}

// leaveAlone takes a replica out of rotation for good. Another server acknowledges in its place first.
func (s *Service) leaveAlone(ctx context.Context, by requests.Caller, p *journal.Product, name string,
	dryRun bool) (api.LeaveReply, error) {
	reply := api.LeaveReply{Server: name, Master: p.Chain.Master(), TakenOut: needsRelease(s.watcher.State(), p),
		HasPeer: p.Chain.Site != nil, Standby: p.Chain.Standby()}
	if !reply.TakenOut {
		return reply, nil
	}
	masterAnswers := false
	planned, err := s.runner.Run(ctx, by, p.Chain.Product,
		requests.Plan{DryRun: dryRun, Make: func(live topology.Case) (*promote.Plan, error) {
			masterAnswers = live.Assess().Up(reply.Master)
			return promote.ForMaintenance(live, name, by.Actor, "it has left failoverd", time.Time{})
		}})
	if refusal, refused := errors.AsType[promote.Refusal](err); refused && !masterAnswers {
		return reply, requests.RefusedError(refusal.Reasons).
			WithHelp("%s does not answer the watchers. If it has left or is lost, run \"failoverd leave\" on the watchers first", reply.Master)
	} else if refused {
		return reply, requests.RefusedError(refusal.Reasons).
			WithHelp("run \"failoverd leave\" on %s first, which ends failover and semi-sync for %s", reply.Master, p.Chain.Product)
	} else if err != nil || dryRun {
		return reply, err
	}
	end, err := s.runner.AwaitPlanResult(ctx, planned.Plan.ID)
	if err == nil && end.Result != journal.ResultDone {
		return reply, api.Errorf(api.Stale, "plan %d, which takes %s out, was %s", end.Plan, name, end.Outcome).WithHelp(api.HelpStale)
	}
	return reply, err
}

// noticeTimeout is how long the last watcher of a majority waits for the notifications. Without receivers there are none.
const noticeTimeout = 8 * time.Second

// isUntold reports whether a receiver may still have to hear that the protection of one of the products has ended.
func isUntold(state *journal.State, products []string) bool {
	return slices.ContainsFunc(products, func(product string) bool {
		p := state.Products[product]
		return p != nil && (p.Left || p.Chain.Alone()) && !slices.ContainsFunc(state.Incidents, func(i journal.Incident) bool {
			return i.Product == product && i.Ended == nil && path.Base(i.About) == string(summary.ProtectionEnded) &&
				!slices.ContainsFunc(i.Targets, func(t journal.NotifyTarget) bool { return t.Got == 0 })
		})
	})
}

// dependentProducts returns the products that depend on the MySQL server with this UUID or, if uuid is empty, on the calling watcher. reply
// has only the server's name.
func (s *Service) dependentProducts(ctx context.Context, by requests.Caller, uuid string) (reply api.LeaveReply,
	products []*journal.Product,
	err error) {
	if uuid != "" {
		p, server, err := s.callingServer(by, uuid)
		if p == nil {
			return reply, nil, err
		}
		return api.LeaveReply{Server: server.Name}, []*journal.Product{p}, nil
	}
	if by.Identity.Role != pki.RoleWatcher {
		return reply, nil, api.BadRequestf("uuid is missing: only a watcher leaves without one")
	}
	s.awaitWatchersHeard(ctx)
	watchers := s.StatusFor(ctx, by, api.Filter{}).Answering()
	others := slices.DeleteFunc(slices.Clone(watchers.Answer), func(id string) bool { return id == by.Identity.Name })
	if len(others) > watchers.Voters()/2 {
		return reply, nil, nil
	}
	state := s.watcher.State()
	for _, name := range state.Names() {
		products = append(products, state.Products[name])
	}
	return reply, products, nil
}

// awaitWatchersHeard waits until each other watcher has been heard anew. One that has just left would count as answering for 3 s more.
func (s *Service) awaitWatchersHeard(ctx context.Context) {
	began := s.clock.Now()
	s.runner.PollUntil(ctx, 4*time.Second, func() bool {
		return !slices.ContainsFunc(s.cluster.Watchers(), func(w api.Watcher) bool {
			return w.ID != s.cluster.ID() && w.LastContactMs > s.clock.Now().Sub(began).Milliseconds()
		})
	})
}

// needsRelease reports whether failoverd must let go of the product before a host leaves: failoverd still manages the product, or has left
// its master waiting for semi-sync acknowledgements.
func needsRelease(state *journal.State, p *journal.Product) bool {
	waits := p.Chain.InForce().Durability == topology.SemiSync && !p.Chain.Alone() && (p.Chain.Epoch > 1 || state.HasRunPlan(p.Chain.Product))
	return waits || p.Chain.Mode == topology.Auto || p.Open != nil
}

// removalOfAllServers returns the removal of the whole product, with all its servers.
func removalOfAllServers(p *journal.Product) serverRemoval {
	d := serverRemoval{product: p.Chain.Product, whole: true, leaves: true}
	for _, server := range p.Chain.Servers {
		d.servers = append(d.servers, server.Name)
	}
	return d
}
