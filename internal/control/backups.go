package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// ReportBackups records the status that a dump service reports, and returns the instructions for that service.
func (s *Service) ReportBackups(ctx context.Context, product string, report wire.Report) (wire.Orders, error) {
	p, err := s.Product(product)
	if err != nil {
		return wire.Orders{}, err
	}
	server, ok := p.Chain.Server(report.Server)
	if !ok {
		return wire.Orders{}, api.Errorf(api.Refused, "%s is no server of %s", report.Server, product).
			WithHelp("its name must be the one in the inventory: \"failoverd inventory\"")
	}
	if report.Instance == "" {
		return wire.Orders{}, api.BadRequestf("instance is missing")
	}
	ordered, err := s.DumpServices.record(product, report, s.clock.Now())
	if err != nil {
		return wire.Orders{}, err
	}
	s.recordEncryption(ctx, p, report)
	orders := instructionsFor(*p, server, ordered)
	orders.Refill, orders.Master = s.restoreRequest(ctx, p), s.masterForBackupCheck(ctx, p, server)
	orders.Policy, orders.Password = new(p.Chain.Policy), s.Hosts.DumpPassword(product, report)
	orders.Keyless = s.keyHoldersOf(p).keyless(report.Encryption)
	orders.Settings = map[string]string{}
	maps.Copy(orders.Settings, p.Chain.Settings)
	orders.Doubt, orders.DoubtMs = s.backupDoubt(ctx, product, server)
	for _, cut := range p.Cuts {
		if last := p.Chain.Last; last != nil && last.Epoch == cut.Epoch {
			old, _ := p.Chain.Server(last.From)
			cut.From = old.UUID
		}
		if cut.Epoch > report.Cut {
			orders.Cuts = append(orders.Cuts, cut)
		}
	}
	return orders, nil
}

// masterForBackupCheck returns the master's UUID and GTIDs, against which the dump service checks server's backups. It returns nil during
// a promotion, or if the master does not answer.
func (s *Service) masterForBackupCheck(ctx context.Context, p *journal.Product, server topology.Server) *wire.Master {
	master, is := p.Chain.At(topology.Master)
	if !is || p.Open != nil && p.Open.Plan.Kind.Promotes() {
		return nil
	}
	live, err := s.watcher.Live(ctx, p.Chain.Product, false)
	if err != nil || live.Case.Promoting || live.Case.Chain.Epoch != p.Chain.Epoch {
		return nil
	}
	seen := live.Case.Assess()
	facts, age := seen.Facts(master.Name)
	if facts == nil || !seen.Up(master.Name) || !seen.SameMaster() {
		return nil
	}
	m := &wire.Master{UUID: facts.UUID, AgeMs: age.Std().Milliseconds(), Executed: facts.Executed}
	if _, known := live.Case.Chain.Server(server.Name); known && server.Name != master.Name {
		m.Lacks = seen.Errant(server.Name).Union(server.Errants().WithRows())
	}
	if lag, known := seen.FeedLag(); known {
		m.FeedLagMs = new(lag.Std().Milliseconds())
	}
	return m
}

// backupDoubt returns why backups of the server may lack rows, or "" if there is no such reason. ms is the age of the reason in
// milliseconds, or 0 if unknown.
func (s *Service) backupDoubt(ctx context.Context, product string, server topology.Server) (why string, ms int64) {
	switch doubt := server.Doubt; {
	case doubt != nil && !doubt.Since.IsZero():
		return cmp.Or(doubt.Why, "its data is doubted"), max(0, s.clock.Now().Sub(doubt.Since).Milliseconds())
	case doubt != nil:
		return cmp.Or(doubt.Why, "its data is doubted"), 0
	case !server.Barred.Has(topology.AsSource): // as a rule, so most reports skip the call of Live
		return "", 0
	}
	if live, err := s.watcher.Live(ctx, product, false); err == nil {
		if unmet := live.Case.Assess().Skipping(server.Name); unmet != nil {
			return unmet.String(), 0
		}
	}
	return "", 0
}

// instructionsFor returns the instructions for the dump service of server. ordered is the number of the pending request for a backup, or 0
// if there is none.
func instructionsFor(p journal.Product, server topology.Server, ordered uint64) wire.Orders {
	o := wire.Orders{Epoch: p.Chain.Epoch, Seat: server.Seat, Acks: p.Chain.IsAcker(server.Name), Take: ordered,
		Quarantined:    server.Standing == topology.Quarantined,
		DisabledEvents: append([]string{}, p.Chain.DisabledEvents...),
		Empty:          p.Chain.Errants().EmptyAt(server), Standby: p.Chain.Standby()}
	switch {
	case p.Open != nil && (p.Open.Plan.Kind.Promotes() || p.Open.Plan.Kind == promote.SiteChange ||
		p.Open.Plan.Kind == promote.Rebuild && p.Open.Plan.Target == server.Name):
		o.Wait = fmt.Sprintf("plan %d is open: %s", p.Open.Plan.ID, requests.DescribePlan(p.Open.Plan))
	case p.Chain.Site.InExercise():
		o.Wait = "this site is in an exercise, and " + server.Name + " does not replicate"
	case server.Standing == topology.Quarantined:
		o.Wait = server.Name + " is quarantined: its data is not the chain's"
	case p.Rolling != nil && p.Rolling.Out == server.Name:
		o.Wait = server.Name + " is being restarted"
	case server.Seat == topology.Master:
		o.Wait = server.Name + " is the master: snapshots are taken of a replica"
	}
	return o
}

// RecordBackupEvent records a backup event, such as a drill, in the history.
func (s *Service) RecordBackupEvent(ctx context.Context, by requests.Caller, product string, e wire.Event) error {
	p, err := s.Product(product)
	if err != nil {
		return err
	}
	if _, ok := p.Chain.Server(e.Server); !ok && e.Server != "" {
		return api.Errorf(api.Refused, "%s is no server of %s", e.Server, product)
	}
	switch {
	case !slices.Contains([]string{"snapshot", "ship", "drill", "restore", "undo"}, e.What):
		return api.BadRequestf("what: %q is not snapshot, ship, drill, restore or undo", e.What)
	case strings.TrimSpace(e.Outcome) == "":
		return api.BadRequestf("outcome is missing")
	}
	return s.runner.Commit(ctx, by, journal.Command{BackupEvent: &journal.Copies{Product: product, Server: e.Server, What: e.What,
		Outcome: printable.Reason(e.Outcome), Why: printable.Reason(e.Why), Ms: e.Ms}})
}

// dumpStartTimeout is how long a newly started dump service may take to send its first report.
const dumpStartTimeout = 4 * time.Second

// RequestSnapshot asks the product's dump service for a backup now, without waiting for it. It refuses if no dump service is reporting.
func (s *Service) RequestSnapshot(ctx context.Context, product string) (api.SnapshotReply, error) {
	p, err := s.Product(product)
	if err != nil {
		return api.SnapshotReply{}, err
	}
	s.runner.PollUntil(ctx, dumpStartTimeout, func() bool {
		known := s.DumpServices.BackupStatus(product, s.clock.Now())
		return known != nil && !known.Leaving
	})
	known := s.DumpServices.BackupStatus(product, s.clock.Now())
	help := "\"systemctl status failoverd-dump\" on the machine beside the dump slave; " +
		"\"failoverd backup run --once\" there takes one without the watchers"
	switch {
	case known == nil:
		return api.SnapshotReply{}, &api.Error{Code: api.Refused,
			Message: fmt.Sprintf("no dump service of %s has reported to this leader", product),
			Help:    help}
	case known.Away:
		silent := (time.Duration(known.SilentMs) * time.Millisecond).Round(time.Second)
		message := fmt.Sprintf("the dump service of %s has not reported for %s", product, silent)
		if known.Leaving {
			message = fmt.Sprintf("the dump service of %s was stopped %s ago", product, silent)
		}
		return api.SnapshotReply{}, &api.Error{Code: api.Refused, Message: message, Help: help}
	}
	reply := api.SnapshotReply{Order: s.DumpServices.requestSnapshot(product, s.clock.Now())}
	if server, ok := p.Chain.Server(known.Server); ok {
		reply.Waiting = instructionsFor(*p, server, 0).Wait
	}
	return reply, nil
}
