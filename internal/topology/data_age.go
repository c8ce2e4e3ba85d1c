package topology

import "time"

// maxProbeAge is the age above which a status probe says nothing about a server's lag. Servers are probed every second.
const maxProbeAge = Duration(5 * time.Second)

// DataAge returns an upper bound for the named server's lag behind the master, over all replication links in between. known is false while
// a server in between is unreachable, or its applier is stopped.
func (p *Assessment) DataAge(name string) (age Duration, known bool) {
	measured := p.MeasuredLags[name].Age // an applier sees no lag in the newest transaction, however long that takes
	for range p.Chain.Servers {          // a ring ends, too
		if name == p.master.Name && p.Chain.Standby() {
			lag, known := p.FeedLag()
			return max(age, measured) + lag, known
		}
		if name == p.master.Name {
			return max(age, measured), true
		}
		s := p.seen[name]
		if !s.up() || s.facts == nil || s.factsAge > maxProbeAge || s.facts.Link == nil || s.facts.Link.SQL != On {
			return 0, false
		}
		link := s.facts.Link
		age += max(link.Behind, link.Delay)
		if link.IO != On || link.Silence > 2*link.Heartbeat { // an idle source is heard only so often
			age += link.Silence
		}
		source := p.byAddr(link.SourceAddr)
		if source == nil {
			return 0, false
		}
		name = source.server.Name
	}
	return 0, false
}
