package topology

import "fmt"

// loginsBlocked matches a deadlock: a new acker must log in at the master, and no login succeeds until a commit is acknowledged.
func loginsBlocked(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if p.Chain.InForce().Durability != SemiSync || mf == nil || !mf.Open() || mf.whyLoginsBlocked() == "" {
		return ruleMatch{}, false
	}
	if p.slowestTransfer() != nil { // the wait ends by itself
		return ruleMatch{}, false
	}
	who := p.lockedOutAcker()
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("nobody can log in at %s: %s. %s would acknowledge and cannot log in either",
		p.master.Name, mf.whyLoginsBlocked(), who)}, who != ""
}

// whyLoginsBlocked says how waiting commits keep everybody from logging in, empty when they do not.
func (f *Facts) whyLoginsBlocked() string {
	switch {
	case f.LoginsHeldBy != "":
		return f.LoginsHeldBy + " waits for an acknowledgement and holds the lock of the privilege tables"
	case f.ConnectionsFull && f.Source.Waiting > 0:
		return "commits wait for an acknowledgement, and max_connections is used up"
	}
	return ""
}

// lockedOutAcker returns the server that could acknowledge for the master if it could log in there, empty while others acknowledge.
func (p *Assessment) lockedOutAcker() string {
	if r, _ := p.rescueChange(); len(r.Grow) > 0 {
		return r.Grow[0]
	}
	if p.Stalled() < stallTimeout {
		return ""
	}
	for _, acker := range p.Chain.Ackers {
		if a := p.seen[acker]; a.up() && a.facts != nil && (a.facts.Link == nil || a.facts.Link.IO != On ||
			a.facts.Link.SourceAddr != p.master.Addr()) {
			return acker
		}
	}
	return ""
}
