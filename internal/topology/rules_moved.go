package topology

import (
	"cmp"
	"fmt"
	"strings"
)

// actsAsMaster reports whether the server is in rotation, writable and not replicating. A replica that was only made writable still
// replicates; one that was made the master does not. A failed master that thaws is out of rotation, and does not count.
func (s *serverState) actsAsMaster() bool {
	return s.server.Standing == In && s.up() && s.facts != nil && s.facts.Open() && (s.facts.Link == nil || s.facts.Link.IO == Off)
}

// splitBySource splits the replicas in rotation into those that replicate from x, directly or not (with), and the others (against). moved
// counts the replicas in with that an operator repointed.
func (p *Assessment) splitBySource(x *serverState) (with, against []string, moved int) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if seen == x || s.Standing != In || !seen.up() || seen.facts == nil || seen.facts.Link == nil || seen.facts.Link.IO != On {
			continue
		}
		if !p.isDownstreamOf(seen, x) {
			against = append(against, s.Name)
			continue
		}
		with = append(with, s.Name)
		if source, _ := p.Chain.Server(p.Chain.SourceOf(s.Name)); seen.facts.Link.SourceAddr != source.Addr() {
			moved++
		}
	}
	return with, against, moved
}

// isDownstreamOf reports whether s replicates from x, directly or not.
func (p *Assessment) isDownstreamOf(s, x *serverState) bool {
	for range p.Chain.Servers {
		if s.facts == nil || s.facts.Link == nil {
			return false
		}
		addr := s.facts.Link.SourceAddr
		if addr == x.server.Addr() {
			return true
		}
		s = p.byAddr(addr)
		if s == nil {
			return false
		}
	}
	return false
}

// byAddr returns the state of the chain's server at addr (host:port), or nil.
func (p *Assessment) byAddr(addr string) *serverState {
	for _, s := range p.Chain.Servers {
		if s.Addr() == addr {
			return p.seen[s.Name]
		}
	}
	return nil
}

// mayBeManualMaster reports whether an operator may have made the server the master. While the journal's master is writable too, only
// replicas that were repointed count as evidence: a slave always replicates from the candidate.
func (p *Assessment) mayBeManualMaster(s *serverState) bool {
	if !s.actsAsMaster() {
		return false
	}
	_, against, moved := p.splitBySource(s)
	if mf := p.masterFacts(); mf != nil && mf.Open() {
		return moved > 0 && len(against) == 0
	}
	return moved > 0 || len(against) == 0
}

// whyNotMaster returns why x cannot be accepted as a manually promoted master, or "".
func (p *Assessment) whyNotMaster(x *serverState) string {
	return cmp.Or(p.whyNotSoleWriter(x), p.whyMayLackWrites(x))
}

// whyNotSoleWriter returns why x is not the only master, or "". The old master must take no writes, and all servers that answer must
// replicate from x.
func (p *Assessment) whyNotSoleWriter(x *serverState) string {
	mf := p.masterFacts()
	_, _, dead := p.masterDeath()
	switch {
	case mf != nil && mf.Open():
		return fmt.Sprintf("master %s is writable too", p.master.Name)
	case mf == nil && !dead:
		return fmt.Sprintf("it is not known what master %s does (%s)", p.master.Name, p.seen[p.master.Name].describeContacts(p.Watchers))
	}
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		switch {
		case seen == x || s.Standing != In || !seen.up():
		case seen.facts == nil:
			return "it is not known yet what " + s.Name + " does"
		case seen.actsAsMaster():
			return s.Name + " is writable too"
		}
	}
	if _, against, _ := p.splitBySource(x); len(against) > 0 {
		return joinNames(against) + " replicates from another server"
	}
	return ""
}

// whyMayLackWrites returns which acknowledged writes x, a manually promoted master, may lack, or "". It needs the evidence of as many
// ackers as a failover does.
func (p *Assessment) whyMayLackWrites(x *serverState) string {
	if missing := p.Chain.HighWater.Minus(x.facts.Executed); !missing.Empty() {
		return fmt.Sprintf("it lacks %s that %s had committed: %s", Transactions(missing.Count()), p.master.Name, missing)
	}
	stopped := 0
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if a == nil || !a.up() || a.facts == nil || (a != x && a.server.Standing != In) {
			continue
		}
		if link := a.facts.Link; p.masterFacts() == nil && a != x && link != nil && link.IO != Off && link.SourceAddr == p.master.Addr() {
			continue // it acknowledges again when the old master is back
		}
		// its relay log goes with its old source
		if missing := a.facts.Held().WithoutServer(x.facts.UUID).Minus(x.facts.Executed); !missing.Empty() {
			return fmt.Sprintf("it has not executed %s that acker %s holds: %s", Transactions(missing.Count()), acker, missing)
		}
		if p.vouches(acker) {
			stopped++
		}
	}
	if need := p.Chain.RevokeNeeded(); stopped < need {
		if restarted := p.Restarted(); len(restarted) > 0 {
			return fmt.Sprintf("acknowledged writes may be at %s alone, for acker %s %s", p.master.Name, restarted[0],
				p.seen[restarted[0]].server.Unvouched())
		}
		return fmt.Sprintf("acknowledged writes may be elsewhere: %d of the ackers (%s) answer and follow it, %s",
			stopped, joinNames(p.Chain.Ackers), areNeeded(need))
	}
	return ""
}

// masterMoved matches a server that an operator has clearly made the master, outside failoverd.
func masterMoved(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		x := p.seen[s.Name]
		if s.Name == p.master.Name || p.Chain.Standby() || p.inBackoff(RuleMasterMoved, s.Name) || !x.actsAsMaster() || p.whyNotMaster(x) != "" {
			continue
		}
		return ruleMatch{server: s.Name, why: fmt.Sprintf("%s, master %s of epoch %d takes none: somebody made %s the master",
			p.describeWriter(x),
			p.master.Name, p.Chain.Epoch, s.Name)}, true
	}
	return ruleMatch{}, false
}

// masterDisputed matches a second writable server that an operator may have made the master, when the evidence is unclear.
func masterDisputed(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		x := p.seen[s.Name]
		if s.Name == p.master.Name || !p.mayBeManualMaster(x) {
			continue
		}
		if _, _, dead := p.masterDeath(); dead {
			if _, _, moved := p.splitBySource(x); moved == 0 {
				continue // nothing shows that it was made the master, and a master is needed
			}
		}
		keep := fmt.Sprintf("let all others follow it and close %s", p.master.Name)
		return ruleMatch{server: s.Name, why: fmt.Sprintf("%s, but %s is the master of epoch %d, and %s. To keep %s, %s. To give it up, "+
			"run SET GLOBAL super_read_only=ON there",
			p.describeWriter(x), p.master.Name, p.Chain.Epoch, p.whyNotMaster(x), s.Name, keep)}, true
	}
	return ruleMatch{}, false
}

// describeWriter returns a phrase such as "db2 is writable and db3 follows it".
func (p *Assessment) describeWriter(x *serverState) string {
	with, _, _ := p.splitBySource(x)
	switch len(with) {
	case 0:
		return x.server.Name + " is writable"
	case 1:
		return fmt.Sprintf("%s is writable and %s follows it", x.server.Name, with[0])
	}
	return fmt.Sprintf("%s is writable and %s follow it", x.server.Name, strings.Join(with, ", "))
}
