package control

import (
	"context"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Sites is what the requests about a peer need. Its functions may be nil.
type Sites struct {
	// Ask queries the hosts of the chain's peer now.
	Ask func(context.Context, topology.Chain) topology.PeerView
	// Unshared says why the product's sites do not know each other's hosts and disabled events, or returns "".
	// Its second sentence says why filters and MEMORY tables are unknown.
	Unshared func(product string) (unshared, unchecked string)
	// CheckXA returns an error unless the server is known to have no prepared XA transaction.
	CheckXA func(context.Context, topology.Server) error
	// Variables reads the compared variables of the peer's host with this address.
	Variables func(ctx context.Context, chain topology.Chain, addr string) (topology.Variables, error)
	// Unreplicated returns the server's binary log filters, and the quoted names of its MEMORY tables.
	Unreplicated func(context.Context, topology.Server) (filters, memoryTables []string, err error)
}

// SetPeer names the site of a product and its peer, or removes the peer. Only the first time does it give the site a role.
func (s *Service) SetPeer(ctx context.Context, by requests.Caller, product string, ask api.PeerRequest) (api.PeerReply, error) {
	p, err := s.Product(product)
	if err != nil {
		return api.PeerReply{}, err
	}
	reply, command := api.PeerReply{Role: topology.SiteWriting}, &journal.SetPeer{Product: product}
	switch {
	case ask.Remove && (ask.Site != "" || ask.Standby || len(ask.Peer.Hosts) > 0):
		return api.PeerReply{}, api.BadRequestf("remove cannot be combined with site, peer or standby")
	case ask.Remove && p.Chain.Site == nil:
		return reply, nil
	case !ask.Remove:
		if command.Site, reply, err = s.examinePeer(ctx, p.Chain, ask); err != nil {
			return api.PeerReply{}, err
		}
	}
	if p, err = s.Product(product); err == nil && p.Open != nil {
		s.runner.AwaitRepair(ctx, product, *p.Open, requests.RepairTimeout)
	}
	return reply, s.runner.Commit(ctx, by, journal.Command{Peer: command})
}

// firstProbeTries is how often the master is probed for its facts. The first probe of a product that was just added takes long.
const firstProbeTries = 10

// examinePeer returns the site that ask describes, unless the watchers, the master or the peer's hosts speak against it.
func (s *Service) examinePeer(ctx context.Context, chain topology.Chain, ask api.PeerRequest) (*topology.Site, api.PeerReply, error) {
	var reply api.PeerReply
	was, site := chain.Site, &topology.Site{Name: ask.Site, Peer: ask.Peer, Role: topology.SiteWriting}
	if err := site.Validate(chain.Servers); err != nil {
		return nil, reply, api.BadRequestf("%s", err)
	}
	var seen *topology.Assessment
	var master *topology.Facts
	for try := 0; master == nil && try < firstProbeTries; try++ {
		live, err := s.watcher.Live(ctx, chain.Product, true)
		if err != nil {
			return nil, reply, requests.InternalError(err)
		}
		seen = live.Case.Assess()
		master, _ = seen.Facts(chain.Master())
	}
	switch {
	case master == nil || !seen.Up(chain.Master()):
		return nil, reply, requests.RefusedError([]string{fmt.Sprintf("master %s is %s", chain.Master(), seen.Contacts(chain.Master()))})
	case was != nil && ask.Standby && !chain.Standby():
		return nil, reply, requests.RefusedError([]string{"this site writes, and only a switch of sites changes that"})
	case was != nil:
		site.Role = was.Role
	case ask.Standby && chain.Mode == topology.Auto: // its master is read-only by accident, and about to be opened
		return nil, reply, requests.RefusedError([]string{"failoverd keeps the master of this product writable"}).
			WithHelp("run \"failoverd mode %s observe\", and set super_read_only = ON at %s first", chain.Product, chain.Master())
	case ask.Standby:
		site.Role = topology.SiteStandby
	}
	site.Baton = topology.Baton{}.Highest(master.Executed)
	if chain.Site = site; s.sites.Ask != nil {
		seen.Peer = s.sites.Ask(ctx, chain)
	}
	if reasons := site.WhyNotPeer(chain.Servers, *master, seen.Peer, was == nil); len(reasons) > 0 {
		return nil, reply, requests.RefusedError(reasons)
	}
	if was == nil { // a later call only changes the hosts, which a forced failover may need
		if reasons := s.whyRowsWouldDiffer(ctx, chain); len(reasons) > 0 {
			return nil, reply, requests.RefusedError(reasons)
		}
	}
	reply.Role, reply.Hosts = site.Role, seen.Peer
	if same := seen.SameServerID(); same != "" {
		reply.Notes = append(reply.Notes, same)
	}
	if was != nil && !was.Peer.Foreign() && site.Peer.Foreign() {
		reply.Notes = append(reply.Notes, fmt.Sprintf("%s now counts as foreign: if failoverd still manages it, repeat this with %s= before "+
			"its hosts", was.Peer, was.Peer.Name))
	}
	if site.Peer.CA == "" {
		reply.Notes = append(reply.Notes, "connections to the peer are encrypted, but without --peer-ca the feed does not verify its source")
	}
	if chain.Mode != topology.Auto {
		reply.Notes = append(reply.Notes, fmt.Sprintf("this site is neither fed nor fenced before \"failoverd mode %s auto\"", chain.Product))
	}
	return site, reply, nil
}

// whyRowsWouldDiffer lists what the chain's master has that replication does not keep equal at two sites.
func (s *Service) whyRowsWouldDiffer(ctx context.Context, chain topology.Chain) (reasons []string) {
	if s.sites.Unreplicated == nil {
		return nil
	}
	master, _ := chain.At(topology.Master)
	filters, tables, err := s.sites.Unreplicated(ctx, master)
	if err != nil {
		return []string{fmt.Sprintf("master %s could not be examined (%s): see \"failoverd doctor %s\"", master.Name, err, chain.Product)}
	}
	if len(filters) > 0 {
		reasons = append(reasons, fmt.Sprintf("master %s has a binary log filter (%s), so the sites' rows would differ: take it out of "+
			"my.cnf, restart MySQL, and set up the standby from a new copy", master.Name, strings.Join(filters, ", ")))
	}
	where := master.Name
	if chain.Standby() {
		where = "the peer's master, and copy its data again"
	}
	return append(reasons, topology.MemoryTableRefusals(tables, where)...)
}

// SiteSwitchover starts a planned switch between the two sites.
func (s *Service) SiteSwitchover(ctx context.Context, by requests.Caller, product string, ask api.SiteRequest) (api.PlanReply, error) {
	return s.runAtSite(ctx, by, product, promote.VerbSwitchover, ask)
}

// SiteFailover opens this site without its peer.
func (s *Service) SiteFailover(ctx context.Context, by requests.Caller, product string, ask api.SiteRequest) (api.PlanReply, error) {
	return s.runAtSite(ctx, by, product, promote.VerbFailover, ask)
}

// RejoinPeer saves what this site has and its peer lacks, and makes it the standby.
func (s *Service) RejoinPeer(ctx context.Context, by requests.Caller, product string, ask api.SiteRequest) (api.PlanReply, error) {
	return s.runAtSite(ctx, by, product, promote.VerbPeerRejoin, ask)
}

// Exercise opens the standby's master for tests.
func (s *Service) Exercise(ctx context.Context, by requests.Caller, product string, ask api.SiteRequest) (api.PlanReply, error) {
	return s.runAtSite(ctx, by, product, promote.VerbPeerExercise, ask)
}

func (s *Service) runAtSite(ctx context.Context, by requests.Caller, product string, verb promote.Verb,
	ask api.SiteRequest) (api.PlanReply, error) {
	switch {
	case (ask.To == "") != (verb == promote.VerbPeerRejoin || verb == promote.VerbPeerExercise):
		return api.PlanReply{}, api.BadRequestf("to names the site that is to write: a switchover and a failover need it, a rejoin has none")
	case ask.AcceptDataLoss && !ask.DryRun && strings.TrimSpace(ask.Reason) == "":
		return api.PlanReply{}, api.BadRequestf("reason is missing: the history must say why a loss was accepted")
	}
	r := promote.Request{Verb: verb, Site: ask.To, AcceptLoss: ask.AcceptDataLoss, AcceptDifferences: ask.AcceptDifferences}
	plan := requests.Plan{Request: r, Epoch: ask.Epoch, DryRun: ask.DryRun, Notes: s.siteNotes,
		Make: func(live topology.Case) (_ *promote.Plan, err error) {
			if verb == promote.VerbSwitchover && !ask.AcceptDifferences {
				if live, err = s.withPeerSettings(ctx, live); err != nil {
					return nil, err
				}
			}
			if ask.DryRun && verb == promote.VerbSwitchover {
				live, _ = promote.PreviewCutOver(live)
			}
			made, err := r.Plan(live, by.Actor, by.Reason(ask.Reason))
			if err == nil && ask.DryRun && made.Purpose == promote.HandsOverSite {
				err = s.checkXA(ctx, live.Chain)
			}
			if err == nil && verb == promote.VerbSwitchover { // the standby looks only now and then, and a foreign peer never
				if reasons := s.whyRowsWouldDiffer(ctx, live.Chain); len(reasons) > 0 {
					return nil, requests.RefusedError(reasons)
				}
			}
			return made, err
		}}
	if verb == promote.VerbFailover {
		plan.MayOverride = func(open promote.Progress) error { return checkOverride(open, ask.Overrides, ask.DryRun) }
		plan.AbortReason = fmt.Sprintf("overridden by %s: %s", by.Actor, ask.Reason)
	}
	return s.runner.Run(ctx, by, product, plan)
}

// siteNotes returns what a person should know before a switch of sites, beyond the plan's own warnings.
func (s *Service) siteNotes(live topology.Case, plan promote.Plan) (notes []string) {
	peer := live.Chain.Site.Peer
	if _, note := promote.PreviewCutOver(live); note != "" && plan.Purpose == promote.TakesOverForeign {
		notes = append(notes, note)
	}
	if plan.Purpose == promote.ForcesSite {
		notes = append(notes, fmt.Sprintf("if %s is only cut off, it goes on taking writes: TWO MASTERS (split brain). Stop its clients if "+
			"you can", peer))
	}
	why, _ := s.siteFaults(live.Chain)
	switch {
	case why == "":
	case plan.Purpose == promote.ForcesSite:
		notes = append(notes, "all scheduled events may run here, also those that are disabled at "+peer.String())
	case plan.Purpose == promote.TakesOverForeign:
		notes = append(notes, fmt.Sprintf("all scheduled events may run here, also those that are disabled at %s. %s", peer, why))
	case plan.Purpose == promote.HandsOverSite && !peer.Foreign() && len(live.Chain.DisabledEvents) > 0:
		notes = append(notes, fmt.Sprintf("%s may not know that these events are disabled, and would run them: %s. %s", peer,
			strings.Join(live.Chain.DisabledEvents, ", "), why))
	}
	return notes
}

// whyUnshared says all that the site has failed to find out.
func (s *Service) whyUnshared(chain topology.Chain) string {
	unshared, unchecked := s.siteFaults(chain)
	return strings.TrimSpace(unshared + " " + unchecked)
}

func (s *Service) siteFaults(chain topology.Chain) (unshared, unchecked string) {
	if s.sites.Unshared == nil {
		return "", ""
	}
	return s.sites.Unshared(chain.Product)
}

// checkXA refuses the dry run of a hand-over that a prepared XA transaction would stop. The probes do not list those.
func (s *Service) checkXA(ctx context.Context, chain topology.Chain) error {
	if master, _ := chain.At(topology.Master); s.sites.CheckXA != nil {
		if err := s.sites.CheckXA(ctx, master); err != nil {
			return requests.RefusedError([]string{fmt.Sprintf("master %s: %s", master.Name, err)})
		}
	}
	return nil
}
