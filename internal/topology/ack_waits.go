package topology

import (
	"fmt"
	"time"
)

// MySQL lets a commit pass if some replica has acknowledged a later place in the binary log, and compares places by their file names. So
// once a log gets a lower number than the one before it, as after "rm binlog.0*", no commit waits any more. The switches and the status
// of semi-sync stay ON. Only the counters show it, and only switching semi-sync off makes MySQL forget that place.

// AckCounts are a source's semi-sync counters. A count of commits is one of commit groups.
type AckCounts struct {
	// Passed (yes_tx) counts the commits that MySQL takes for acknowledged, and Waited (tx_waits) those that had to wait for that.
	Passed, Waited int64
	// Requests (net_waits) counts the acknowledgements that replicas were asked for.
	Requests int64
	// Fallbacks (no_times and no_tx) grows when semi-sync is switched off, and with each commit that this lets go.
	Fallbacks int64
}

// MaxUnaskedCommits is how many commits can pass at a healthy source while no acknowledgement is requested or waited for: the two groups
// that were acknowledged already, in the commit stage and in its queue.
const MaxUnaskedCommits = 2

// Unasked returns how many commits have passed since the earlier counts, if no acknowledgement was requested or waited for meanwhile.
// asked is false then.
func (c AckCounts) Unasked(earlier AckCounts) (commits int64, asked bool) {
	if c.Requests != earlier.Requests || c.Waited != earlier.Waited {
		return 0, true
	}
	return c.Passed - earlier.Passed, false
}

// bypassMemory is for how long one watcher's finding counts beside the later probes of others, which need two probes to find the same.
const bypassMemory = Duration(2 * time.Second)

// masterReported reports whether one of the master's last probes has this finding. The master may be dead.
func (p *Assessment) masterReported(finding func(SourceSemiSync) bool) bool {
	m := p.seen[p.master.Name]
	for _, v := range p.fresh {
		sighting := v.Sightings[p.master.Name]
		if sighting.Facts == nil || !finding(sighting.Facts.Source) {
			continue
		}
		age := sighting.FactsAge + v.Age
		beforeLastPlan := m.facts != nil && p.Settled > 0 && age >= p.Settled
		if !beforeLastPlan && age <= m.examined+bypassMemory {
			return true
		}
	}
	return false
}

// commitsBypass reports whether the master's commits were last seen not to wait, although semi-sync is on.
func (p *Assessment) commitsBypass() bool {
	return p.Chain.AcksAtMaster() > 0 && p.masterReported(func(s SourceSemiSync) bool { return s.Bypassed })
}

// semiSyncBypassed matches a writable master whose commits do not wait, although semi-sync is on.
func semiSyncBypassed(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if mf == nil || !mf.Open() || !p.commitsBypass() {
		return ruleMatch{}, false
	}
	why := fmt.Sprintf("commits at %s do not wait for acknowledgements, although semi-sync is on. "+
		"That happens after binary logs were removed by hand", p.master.Name)
	return ruleMatch{server: p.master.Name, why: why}, true
}

// unwaitedCommitsGap returns why the master may be alone with commits that did not wait, or "".
func (p *Assessment) unwaitedCommitsGap() string {
	if p.commitsBypass() {
		return fmt.Sprintf("commits at %s were last seen not to wait for acknowledgements, although semi-sync was on", p.master.Name)
	}
	mf := p.seen[p.master.Name].facts
	if mf == nil || !p.masterReported(func(s SourceSemiSync) bool { return s.Lapsed }) {
		return ""
	}
	holders := 0
	for _, name := range p.Chain.Ackers {
		if a := p.seen[name]; a != nil && a.facts != nil && a.facts.Held().Contains(mf.Executed) {
			holders++
		}
	}
	if holders >= p.Chain.AcksNeeded() {
		return ""
	}
	return fmt.Sprintf("commits at %s have not waited for a while, and its ackers (%s) are not known to have them", p.master.Name,
		joinNames(p.Chain.Ackers))
}
