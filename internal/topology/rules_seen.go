package topology

import (
	"cmp"
	"fmt"
	"time"
)

// A replica whose link is silent for more than maxLinkSilence raises an alert and gets no reads. One that lags by more than MaxReplicaLag
// raises an alert.
const (
	maxLinkSilence = Duration(time.Minute)
	MaxReplicaLag  = Duration(5 * time.Minute)
)

// isLinkSilent reports whether the server's source answers and nothing comes from it.
func (p *Assessment) isLinkSilent(s *serverState) bool {
	if s.server.Standing != In || s.server.Name == p.master.Name || !s.up() || s.facts == nil || s.facts.Link == nil {
		return false
	}
	link := s.facts.Link
	return p.byAddr(link.SourceAddr).up() && link.Silence > max(maxLinkSilence, 3*link.Heartbeat)
}

// linkSilent matches a replica that has long received nothing from its source, although the source answers.
func linkSilent(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		if seen := p.seen[s.Name]; p.Up(p.master.Name) && p.isLinkSilent(seen) {
			link := seen.facts.Link
			why := fmt.Sprintf("%s has received nothing from %s for %s", s.Name, link.SourceAddr, formatLong(link.Silence))
			if link.IOError != "" {
				why += ": " + link.ReceiverFault()
			} else {
				why += ". Look at the free space of its disk, and at its error log"
			}
			return ruleMatch{server: s.Name, detail: link.IOError, why: why +
				fmt.Sprintf(". \"failoverd doctor %s\" checks the account; readers are sent to other servers",
					p.Chain.Product)}, true
		}
	}
	return ruleMatch{}, false
}

// formatLong formats a duration in whole seconds, or as "a day or more".
func formatLong(d Duration) string {
	if d >= Duration(maxMeasured) {
		return "a day or more"
	}
	return d.Std().Round(time.Second).String()
}

// maxMeasured caps measured durations: a link that is silent for this long counts as never heard.
const maxMeasured = 24 * time.Hour

// replicaBehind matches a replica without a SOURCE_DELAY whose applier lags by more than MaxReplicaLag, and more than readers may.
func replicaBehind(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		seen := p.seen[s.Name]
		if s.Standing != In || s.Name == p.master.Name || !seen.up() || seen.facts == nil || seen.facts.Link == nil || seen.facts.Link.Delay > 0 {
			continue
		}
		if behind := seen.facts.Link.Behind; behind > max(MaxReplicaLag, p.Chain.Policy.ReaderLagLimit()) {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s executes what was committed %s before the newest transaction that it received. "+
				"Long transactions, tables without a primary key and replica_parallel_workers = 1 do that; readers are sent to other servers",
				s.Name, formatLong(behind))}, true
		}
	}
	return ruleMatch{}, false
}

// writeProbeRefusal returns why a writable master refuses the write probes, or "". Refused probes cannot show that its commits hang.
func (p *Assessment) writeProbeRefusal(s *serverState) (why string) {
	if s.server.Name != p.master.Name || !s.facts.Open() || p.Chain.InForce().WriteProbe == 0 {
		return ""
	}
	for _, v := range p.fresh {
		why = cmp.Or(why, v.Sightings[s.server.Name].BeatRefused)
	}
	return why
}

// accountRefused matches a server that refuses one of failoverd's accounts: probe, control or replication.
func accountRefused(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		seen := p.seen[s.Name]
		if !seen.up() || seen.facts == nil {
			continue
		}
		for _, account := range []struct{ name, refusal string }{
			{"watchers'", seen.facts.Refuses}, {"control", seen.denied.Control}, {"replication", seen.denied.Replication},
		} {
			if account.refusal != "" {
				return ruleMatch{server: s.Name, detail: account.refusal, why: fmt.Sprintf("%s refuses the %s account. "+
					"\"failoverd doctor %s\" names the statement that helps", s.Name, account.name, p.Chain.Product)}, true
			}
		}
		if refusal := p.writeProbeRefusal(seen); refusal != "" {
			return ruleMatch{server: s.Name, detail: refusal, why: fmt.Sprintf("the write probes cannot use the table failoverd.heartbeat at %s. "+
				"\"failoverd doctor %s\" names the statement that helps", s.Name, p.Chain.Product)}, true
		}
	}
	return ruleMatch{}, false
}

// LacksWriteProbes reports whether failoverd's accounts log in at the named server, and the write probes cannot use their table there.
func (p *Assessment) LacksWriteProbes(name string) bool {
	s := p.seen[name]
	return s != nil && s.facts != nil && s.facts.Refuses == "" && s.denied == Denials{} && p.writeProbeRefusal(s) != ""
}
