package topology

import (
	"fmt"
	"slices"
)

// isLastAcker reports whether commits would wait without this server's acknowledgements. The server then stays a semi-sync replica, even if
// errant, until another takes over. Of several such servers out of rotation, only as many stay as are needed.
func (p *Assessment) isLastAcker(name string) bool {
	if p.Chain.Policy.Durability != SemiSync || p.Chain.Alone() || !p.acknowledges(name) {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(p.Chain.Ackers), func(other string) bool { return other == name })
	missing := p.Chain.AcksNeeded() - p.countInSync(others, nil)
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

// acknowledges reports whether the server is in Chain.Ackers, in rotation or not, and receives from the master with semi-sync on.
func (p *Assessment) acknowledges(name string) bool {
	s := p.seen[name]
	return p.Chain.IsAcker(name) && p.isReceiving(s) && s.facts.ReplicaSemiSync
}

// ackersOutOfRotation counts the servers that acknowledge although they are out of rotation, because no other server can.
func (p *Assessment) ackersOutOfRotation() int {
	n := 0
	for _, s := range p.Chain.Servers {
		if s.Standing != In && p.isLastAcker(s.Name) {
			n++
		}
	}
	return n
}

// IsLastAcker reports whether commits at the master would wait without this server's acknowledgements.
func (p *Assessment) IsLastAcker(name string) bool { return p.isLastAcker(name) }

// quarantinedAcker returns a quarantined server that can acknowledge when no server in rotation can, or "". Without it, commits would wait
// for that server's rebuild, and its clone for the commits. It prefers a server that already receives from the master. It returns "" if the
// master has lost commits: master and replica would then continue without that data.
func (p *Assessment) quarantinedAcker() string {
	if p.referenceFacts() == nil {
		return ""
	}
	best, attached := "", false
	for _, s := range p.Chain.Servers {
		if s.Standing != Quarantined || s.Name == p.master.Name || p.uselessAcker(s.Name) {
			continue
		}
		receives := p.isReceiving(p.seen[s.Name])
		if (best == "" || receives && !attached) && (receives || p.attachable(p.seen[s.Name])) && !p.inBackoff(RuleAckersLost, s.Name) {
			best, attached = s.Name, receives
		}
	}
	return best
}

// uselessAcker reports whether the server cannot acknowledge even as a last resort. An emptied server can, unless it is about to be
// cloned.
func (p *Assessment) uselessAcker(name string) bool {
	return p.firstUnmet(name, func(u Unmet) bool {
		if u.Requirement == ReqHasData {
			return p.autoRebuildDonor(name) != ""
		}
		return u.Bars.Has(AsAcker) && u.definition.Strict
	}) != nil
}

// barredAcker returns a server in rotation that fails a requirement but can still acknowledge, or "". It is a last resort: unprotected
// writes are better than none.
func (p *Assessment) barredAcker() string {
	if fallback := p.spareFallback(); fallback != "" { // it lacks no rows
		return fallback
	}
	for _, s := range p.Chain.Servers {
		if p.isReadyReplica(s) && !p.mayAck(s.Name) && !p.uselessAcker(s.Name) && !p.Chain.IsAcker(s.Name) &&
			!p.inBackoff(RuleAckersLost, s.Name) {
			return s.Name
		}
	}
	return ""
}

// lateAcker returns a replica that could acknowledge once it has caught up, or "". That replica cannot catch up by itself: its replication
// was stopped, or its source lagged and is lost.
func (p *Assessment) lateAcker() string {
	mf := p.masterFacts()
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if mf == nil || s.Standing != In || !seen.up() || p.Missed(s.Name) || seen.facts == nil || seen.facts.Link == nil {
			continue
		}
		source := p.byAddr(seen.facts.Link.SourceAddr)
		orphaned := source != nil && source.server.Name != p.master.Name && p.Missed(source.server.Name)
		if (orphaned || seen.facts.Link.ApplierStopped()) && p.isFarBehind(seen) && seen.facts.Held().Contains(mf.Purged) &&
			!p.barredIgnoringSeries(s.Name, AsAcker) && !p.Chain.IsAcker(s.Name) && !p.IsStopping(s.Name) && !p.inBackoff(RuleAckersLost, s.Name) {
			return s.Name
		}
	}
	return ""
}

// attachable reports whether a quarantined server can be made to replicate from the master again, as after a rebuild or an aborted failover
// ended its link. MySQL refuses a replica that has more of the source's own transactions than the source.
func (p *Assessment) attachable(s *serverState) bool {
	mf := p.masterFacts()
	if mf == nil || !s.up() || s.facts == nil || s.facts.Open() || s.facts.cloneUnfinished() || p.isFarBehind(s) || s.unappliable() > 0 {
		return false
	}
	held := s.facts.Held()
	return held.Contains(mf.Purged) && mf.Executed.Contains(held.OfServer(mf.UUID))
}

// RebuildDeadlock returns why the server must not be rebuilt now, or "": it is the last semi-sync replica, so commits would wait for the
// clone, and the clone for them.
func (p *Assessment) RebuildDeadlock(name string) string {
	if !p.isLastAcker(name) || p.isCloned(name) {
		return ""
	}
	return fmt.Sprintf("%s acknowledges for %s, and no other server can", name, p.master.Name)
}
