package topology

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A failover lets its target execute a long relay log without a sync for each commit. The journal notes that before it
// happens (Server.Relaxed), and forgets it once all is on disk again. A power loss in between can leave rows and binary
// log at odds, so a server that restarts meanwhile is doubted.

// minDrainToRelax is how long executing a relay log must take before per-commit disk syncs are switched off to speed the applier up.
// Switching them on again also takes some milliseconds.
const minDrainToRelax = Duration(500 * time.Millisecond)

// MayRelax reports whether the server may execute its relay log without a disk sync for each commit, and would gain by that. The server may
// not if its relay log is synced: those writes must survive a power loss, and MySQL deletes the log as it is executed.
func (p *Assessment) MayRelax(name string) bool {
	f, _ := p.Facts(name)
	return f != nil && f.Link != nil && f.Link.Drain >= minDrainToRelax && f.Process != "" && !f.SyncsRelayLog() &&
		!p.Chain.Policy.SyncRelayLog &&
		f.Settings["sync_binlog"] == "1" && f.Settings["innodb_flush_log_at_trx_commit"] == "1"
}

// beforeRelaxing returns the case with the syncs as they were before a failover switched them off. MayRelax has seen both on.
func (c Case) beforeRelaxing() Case {
	c.Views = slices.Clone(c.Views)
	for _, s := range c.Chain.Servers {
		for i, view := range c.Views {
			seen := view.Sightings[s.Name]
			if s.Relaxed == "" || seen.Facts == nil || seen.Facts.Process != s.Relaxed || seen.Facts.Settings == nil {
				continue
			}
			seen.Facts = new(*seen.Facts)
			seen.Facts.Settings = maps.Clone(seen.Facts.Settings)
			seen.Facts.Settings["sync_binlog"], seen.Facts.Settings["innodb_flush_log_at_trx_commit"] = "1", "1"
			c.Views[i].Sightings = maps.Clone(view.Sightings)
			c.Views[i].Sightings[s.Name] = seen
		}
	}
	return c
}

// RelaxedDoubt returns a Suspicion that the server lost data if it restarted while per-commit syncs were off, and nil otherwise. process
// identifies its present run of mysqld.
func (s Server) RelaxedDoubt(process string) *Suspicion {
	if s.Relaxed == "" || process == "" || process == s.Relaxed {
		return nil
	}
	return &Suspicion{Why: "it restarted while a failover had relaxed its syncs"}
}

// serverRelaxed matches a server that an aborted failover left without a disk sync for each commit.
func serverRelaxed(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		if s.Relaxed != "" && p.Up(s.Name) && !p.inBackoff(RuleServerRelaxed, s.Name) {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("a failover that was given up has left %s without a sync for each commit", s.Name)},
				true
		}
	}
	return ruleMatch{}, false
}
