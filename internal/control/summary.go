package control

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control/application"
	"github.com/failoverd/failoverd/internal/control/binlogs"
	"github.com/failoverd/failoverd/internal/control/sessions"
	"github.com/failoverd/failoverd/internal/control/webservers"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// summarizer builds the plain-language summary in each product's status. It reads the history once for all products.
type summarizer struct {
	state       *journal.State
	histories   map[string][]*journal.Entry // the history entries, by product
	shared      summary.Problems            // of the installation
	guards      *Guards
	sessions    *sessions.Service
	binlogs     *binlogs.Service
	application *application.Service
	webServers  *webservers.Tracker
	voters      []promote.Watcher
	blocked     []topology.Blocked        // between the watchers
	ledFor      time.Duration             // for how long this watcher has led
	braked      func(product string) bool // reports whether the fleet-wide brake blocks the product's failover
	brakedBy    string                    // the operator who switched that brake on, or ""
	recipients  []string                  // the public keys of the installation's identity
	leads       bool                      // true if this watcher is the leader
}

// newSummarizer returns the builder of the products' plain-language summaries. status needs no products.
func (s *Service) newSummarizer(state *journal.State, status api.Status, now time.Time) summarizer {
	out := summarizer{state: state, histories: state.HistoryByProduct(), shared: status.Problems, voters: status.Voters(),
		leads: status.Leads, guards: s.Guards, sessions: s.Sessions, binlogs: s.Binlogs, braked: state.BrakedProducts(now),
		application: s.Application, webServers: s.WebServers, recipients: s.Hosts.Recipients}
	if status.Leads {
		out.ledFor, out.blocked = s.WebServers.SetLeading(true, now), s.blockedWatchers()
	}
	if state.BrakeAt(now) == journal.BrakeOn {
		out.brakedBy = state.Brake.Actor
	}
	return out
}

// setReadiness sets p.Readiness, which says what would happen if each server failed now, and the older API fields derived from it.
func (s summarizer) setReadiness(p *api.Product, seen *topology.Assessment) {
	p.Blocked = slices.Concat(s.blocked, seen.BlockedLogins())
	p.Readiness = promote.Rehearse(seen, promote.Conditions{Watchers: s.voters, Open: p.Open, Braked: s.braked(p.Name), Blocked: p.Blocked})
	for i, r := range p.Readiness {
		if r.Answer == topology.Yes && !s.leads {
			p.Readiness[i] = promote.Rehearsal{Server: r.Server, Answer: topology.Unknown, Why: "no leading watcher has examined the servers"}
		}
	}
	master := p.Readiness.Master()
	if p.NoFailover = master.Against(); master.Answer == topology.Yes && seen.Up(master.Server) {
		p.FailoverMs = new(master.Repair.Std().Milliseconds())
	}
}

// summarize returns the plain-language summary of p, whose other fields must be set. It returns nil if the journal lacks the product.
func (s summarizer) summarize(p api.Product, seen *topology.Assessment, alerts []topology.Verdict) *api.Summary {
	product := s.state.Products[p.Name]
	if product == nil {
		return nil
	}
	heardDumps := s.ledFor > dumpSilenceTimeout // every running dump service has reported by then
	situation := summary.Situation{Seen: seen, Verdict: p.Verdict, Product: product, Past: s.histories[p.Name], Warnings: p.Warnings,
		Readiness: p.Readiness, Braked: s.braked(p.Name), BrakedBy: s.brakedBy, Shared: s.shared, Failing: p.Failing,
		Backups: summary.Backups{Heard: heardDumps}, Also: alerts, Blocked: p.Blocked, Watchers: s.voters, LedFor: s.ledFor}
	if c := p.Backups; c != nil {
		situation.Backups = summary.Backups{Report: &c.Report, Away: c.Away, SilentMs: c.SilentMs, Heard: heardDumps}
	}
	keys := keyHolders{s.state, product, s.recipients}
	situation.Backups.IdentityNotKept = keys.lacksCopy()
	situation.Backups.BarsAutoMode = keys.barsAutoMode()
	situation.Backups.IdentityLost = p.Backups != nil && keys.keyless(p.Backups.Encryption) == wire.KeylessAll
	for _, server := range p.Servers {
		if low := server.Disks.Low(); len(low) > 0 {
			situation.LowDisks = append(situation.LowDisks, lowDisk(server.Name, low, s.binlogs.Latest(p.Name, server.Name)))
		}
	}
	situation.StartLoses, situation.Activity = s.guards.startLoses(p.Servers), s.sessions.Recent(seen, len(s.state.Products))
	if s.leads {
		situation.Symptoms, situation.Gone = s.application.Of(seen.Chain).Symptoms(), s.webServers.Gone(p.Name, seen.Now)
		situation.Agents = s.guards.agents(s.state, seen.Chain, s.ledFor)
	}
	if !p.Underway {
		situation.Waiting = p.Waiting
	}
	return new(summary.Of(situation))
}
