package topology

import "fmt"

// In a chain of two, no server can take over acknowledging when the master's only replica is
// gone. Where the policy says so, the master then becomes an acker of its own: what it
// acknowledges may be nowhere else, so nothing is promoted without it, and the set shrinks
// again only once the other server has everything.

// absentPeer returns the only replica of a two-server chain if it is gone and Policy.AloneAfter now lets the master commit without it. A
// replica that only the watchers cannot reach still acknowledges, and is not gone. A replica that must be rebuilt counts as gone: its clone
// and the master's commits would wait for each other.
func (p *Assessment) absentPeer() string {
	mf := p.masterFacts()
	if p.Chain.Policy.AloneAfter == 0 || len(p.Chain.Servers) != 2 || mf == nil {
		return ""
	}
	acknowledges := mf.Source.Clients > 0 && p.Stalled() < stallTimeout
	for _, s := range p.Chain.Servers {
		other := p.seen[s.Name]
		switch {
		case s.Name == p.master.Name:
		case s.Standing == Quarantined && p.Chain.Policy.Rebuild == RebuildAuto,
			!acknowledges && other.jammedFor >= p.Chain.Policy.AloneAfter,
			!acknowledges && other.missed() >= p.quorum() && other.unanswered >= p.Chain.Policy.AloneAfter:
			return s.Name
		}
	}
	return ""
}

// whyAcksUnreachable returns why a promotion could lose acknowledged writes, or "". Either the master committed without semi-sync, or a
// replica acknowledged that a failover can neither stop nor query.
func (p *Assessment) whyAcksUnreachable() string {
	if hosts := p.unknownAckers(); len(hosts) > 0 {
		return fmt.Sprintf("%s had acknowledgements from %s, which is none of its ackers, and those writes may be nowhere else",
			p.master.Name, joinNames(hosts))
	}
	if p.commitsBypass() {
		return fmt.Sprintf("the last commits at %s did not wait for acknowledgements, and may be nowhere else", p.master.Name)
	}
	if gap := p.resetGap(); gap != "" {
		return gap
	}
	if !p.Chain.Alone() {
		return ""
	}
	return fmt.Sprintf("%s acknowledged writes alone while no other server answered, and they may be nowhere else", p.master.Name)
}
