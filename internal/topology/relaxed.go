package topology

import (
	"fmt"
	"time"
)

// A candidate that lags, and the target of a failover, execute their relay log without a sync for each commit. The journal notes that
// before it happens (Server.Relaxed), and forgets it once all is on disk again. A power loss in between can leave rows and binary log at
// odds, so a server that restarts meanwhile is doubted.
//
// Skipping only one of the two syncs would need that doubt too. With the binary log alone on disk, the server has GTIDs without their rows.
// With the redo log alone, it forgets the GTIDs of statements that changed nothing, and repeats them later: a dump's DROP TABLE IF EXISTS
// then follows the CREATE TABLE.

const (
	// minDrainToRelax is how long executing a relay log must take before per-commit disk syncs are switched off to speed the applier up.
	// Switching them on again also takes some milliseconds.
	minDrainToRelax = Duration(500 * time.Millisecond)
	// minPendingToRelax is how many transactions a candidate must have to execute. Fewer spend next to no time in syncs.
	minPendingToRelax = 20
	// relaxAfter is how long a candidate must lag: longer than one probe shows it.
	relaxAfter = 1500 * time.Millisecond
	// relaxFor is how long it stays relaxed after it has last lagged. The load that it fell behind under may still go on.
	relaxFor = 10 * time.Second
)

// SyncsCommits reports whether the server syncs its binary log and its redo log at each commit.
func (f Facts) SyncsCommits() bool {
	return f.Settings["sync_binlog"] == "1" && f.Settings["innodb_flush_log_at_trx_commit"] == "1"
}

// RelaxedIn reports whether the journal lets the run of mysqld with these facts commit without syncs.
func (s Server) RelaxedIn(f Facts) bool { return s.Relaxed != "" && s.Relaxed == f.Process }

// MayRelax reports whether the server may execute its relay log without a disk sync for each commit, and would gain by that. The server may
// not if its relay log is synced: those writes must survive a power loss, and MySQL deletes the log as it is executed.
func (p *Assessment) MayRelax(name string) bool {
	f, _ := p.Facts(name)
	return f != nil && f.Link != nil && f.Link.Drain >= minDrainToRelax && f.Process != "" && !f.SyncsRelayLog() &&
		!p.Chain.Policy.SyncRelayLog && (f.SyncsCommits() || p.seen[name].server.RelaxedIn(*f))
}

// gainsByRelaxing reports whether the server works through a backlog that it would execute faster without syncs.
func (p *Assessment) gainsByRelaxing(name string) bool {
	s := p.seen[name]
	if !s.hasRecentFacts() || !p.MayRelax(name) {
		return false
	}
	link := s.facts.Link
	return link.SQL == On && !s.delayed() && !link.Standstill && link.Received.Minus(s.facts.Executed).Count() >= minPendingToRelax
}

// relaxableCandidate returns the candidate, unless that must sync each commit however far it lags. A doubted one must: a comparison that
// began before its next crash would lift that doubt too. So must one with a peer, which replicates and clones from it, and cannot see this
// site's doubts.
func (p *Assessment) relaxableCandidate() (Server, bool) {
	candidate, ok := p.Chain.At(Candidate)
	if !ok || candidate.Standing != In || candidate.Doubt != nil || p.IsStopping(candidate.Name) {
		return Server{}, false
	}
	if p.Chain.Mode != Auto || p.Chain.Paused(p.Now) || p.Chain.Site != nil {
		return Server{}, false
	}
	if master := p.masterFacts(); master != nil && !master.SyncsCommits() {
		return Server{}, false
	}
	f, _ := p.Facts(candidate.Name)
	return candidate, f == nil || f.SuperReadOnly && !f.SyncsRelayLog() && candidate.RelaxedDoubt(f.Process) == nil
}

// Haste decides, by the leader's clock, whether the candidate skips its syncs.
type Haste struct {
	candidate   string
	since, last time.Time // the first and the latest tick of its present lag
	on          bool
}

// Observe returns the server that should commit without syncs after one more tick, or "". Only a lag behind a master that lives counts.
func (h *Haste) Observe(p *Assessment) string {
	candidate, may := p.relaxableCandidate()
	if !may || candidate.Name != h.candidate {
		*h = Haste{candidate: candidate.Name}
	}
	master := p.seen[p.master.Name]
	switch {
	case may && master.hasRecentFacts() && master.facts.Open() && p.gainsByRelaxing(candidate.Name):
		if h.since.IsZero() {
			h.since = p.Now
		}
		h.last = p.Now
		h.on = h.on || candidate.Relaxed != "" || p.Now.Sub(h.since).Abs() >= relaxAfter
	case !h.on || p.Now.Sub(h.last).Abs() >= relaxFor:
		*h = Haste{candidate: h.candidate}
	}
	if !h.on {
		return ""
	}
	return h.candidate
}

// maxWorkers is MySQL's highest replica_parallel_workers, and so the most transactions that an applier can be committing.
const maxWorkers = 1024

// CommittedSince reports whether the server has committed a transaction that it had not begun at the earlier probe.
func (f Facts) CommittedSince(earlier Facts) bool {
	return !earlier.Held().Contains(f.Executed) || f.Executed.Minus(earlier.Executed).Count() > maxWorkers
}

// RelaxedDoubt returns a Suspicion that the server lost data if it restarted while per-commit syncs were off, and nil otherwise. process
// identifies its present run of mysqld.
func (s Server) RelaxedDoubt(process string) *Suspicion {
	if s.Relaxed == "" || process == "" || process == s.Relaxed {
		return nil
	}
	return &Suspicion{Why: "it restarted while it caught up without a sync for each commit", Relaxed: true}
}

// serverRelaxed matches a relaxed server that syncs again, and has no commit that would bring the earlier ones to its disk.
func serverRelaxed(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		f, _ := p.Facts(s.Name)
		if s.Relaxed == "" || f == nil || !p.Up(s.Name) || p.inBackoff(RuleServerRelaxed, s.Name) {
			continue
		}
		if f.SyncsCommits() && f.Rate == 0 && !p.gainsByRelaxing(s.Name) {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s has caught up without a sync for each commit, and its logs are not yet "+
				"flushed", s.Name)}, true
		}
	}
	return ruleMatch{}, false
}
