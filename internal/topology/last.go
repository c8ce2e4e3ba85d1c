package topology

import (
	"fmt"
	"slices"
)

// last says that the server acknowledges for the master and that without it commits
// would wait: it keeps that right until another has taken over, errant or not. Of several
// out of rotation as many keep it as are needed.
func (p *Assessment) last(name string) bool {
	if p.Chain.Policy.Durability != SemiSync || p.Chain.Alone() || !p.acknowledges(name) {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(p.Chain.Ackers), func(other string) bool { return other == name })
	missing := p.Chain.AcksNeeded() - p.whole(others, nil)
	for _, s := range p.Chain.Servers {
		if s.Name == name {
			break
		}
		if s.Standing != In && p.acknowledges(s.Name) {
			missing--
		}
	}
	return missing > 0
}

// acknowledges says so of a committed acker, in rotation or not.
func (p *Assessment) acknowledges(name string) bool {
	s := p.seen[name]
	return p.Chain.IsAcker(name) && p.receives(s) && s.facts.ReplicaSemiSync
}

// outsiders are how many acknowledge out of rotation, because no other server can.
func (p *Assessment) outsiders() int {
	n := 0
	for _, s := range p.Chain.Servers {
		if s.Standing != In && p.last(s.Name) {
			n++
		}
	}
	return n
}

// Last says that commits at the master would wait without this server's acknowledgements.
func (p *Assessment) Last(name string) bool { return p.last(name) }

// lastResort is a quarantined server that could acknowledge while no server in rotation can. Without it, commits would
// wait for the end of its rebuild, and a copy of the master waits for the commits. A server that receives from the
// master is preferred to one that has to be attached first. Empty when there is none, and at a master that lacks what it
// had committed: two servers without that data would continue together.
func (p *Assessment) lastResort() string {
	if p.measure() == nil {
		return ""
	}
	best, attached := "", false
	for _, s := range p.Chain.Servers {
		if s.Standing != Quarantined || s.Name == p.master.Name || p.uselessAcker(s.Name) {
			continue
		}
		receives := p.receives(p.seen[s.Name])
		if (best == "" || receives && !attached) && (receives || p.attachable(p.seen[s.Name])) && !p.backsOff(RuleAckersLost, s.Name) {
			best, attached = s.Name, receives
		}
	}
	return best
}

// uselessAcker says that the server is no help even as a last resort. An emptied one is, unless it is about to be cloned.
func (p *Assessment) uselessAcker(name string) bool {
	return p.first(name, func(u Unmet) bool {
		if u.Requirement == ReqHasData {
			return p.rebuildFrom(name) != ""
		}
		return u.Bars.Has(AsAcker) && u.row.Strict
	}) != nil
}

// barredAcker is a server in rotation that fails a requirement and can acknowledge all the same. Writes that go on
// unprotected are better than none.
func (p *Assessment) barredAcker() string {
	if fallback := p.spareFallback(); fallback != "" { // it lacks no rows
		return fallback
	}
	for _, s := range p.Chain.Servers {
		if p.ready(s) && !p.mayAck(s.Name) && !p.uselessAcker(s.Name) && !p.Chain.IsAcker(s.Name) && !p.backsOff(RuleAckersLost, s.Name) {
			return s.Name
		}
	}
	return ""
}

// lateAcker is a replica that could acknowledge, but for what it has missed: its replication was stopped, or its source is a replica
// that lagged and is lost. It does not catch up as it is.
func (p *Assessment) lateAcker() string {
	mf := p.masterFacts()
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if mf == nil || s.Standing != In || !seen.up() || p.Missed(s.Name) || seen.facts == nil || seen.facts.Link == nil {
			continue
		}
		source := p.at(seen.facts.Link.SourceAddr)
		orphaned := source != nil && source.server.Name != p.master.Name && p.Missed(source.server.Name)
		if (orphaned || seen.facts.Link.ApplierStopped()) && p.behind(seen) && seen.facts.Held().Contains(mf.Purged) &&
			!p.barredButForSeries(s.Name, AsAcker) && !p.Chain.IsAcker(s.Name) && !p.IsStopping(s.Name) && !p.backsOff(RuleAckersLost, s.Name) {
			return s.Name
		}
	}
	return ""
}

// attachable says that a server in quarantine can be made to receive from the master,
// as one cannot whose old link ended with its rebuild or with a failover that was given up.
// MySQL refuses a replica that holds more of the source's own transactions than the source.
func (p *Assessment) attachable(s *seen) bool {
	mf := p.masterFacts()
	if mf == nil || !s.up() || s.facts == nil || s.facts.Open() || s.facts.losesData() || p.behind(s) || s.stuck() > 0 {
		return false
	}
	held := s.facts.Held()
	return held.Contains(mf.Purged) && mf.Executed.Contains(held.OfServer(mf.UUID))
}

// HoldsUp says why the server's data must not be replaced now: commits would wait for
// the copy, and a copy of the master for the commits. Empty when it may.
func (p *Assessment) HoldsUp(name string) string {
	if !p.last(name) || p.cloned(name) {
		return ""
	}
	return fmt.Sprintf("%s acknowledges for %s, and no other server can", name, p.master.Name)
}
