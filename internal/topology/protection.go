package topology

import "fmt"

// Protection says whether every write that is acknowledged now would survive the loss of the master, and if not, what is missing. protected
// is true only if recent probes prove it.
func (p *Assessment) Protection() (protected bool, why string) {
	gaps := []func() string{p.masterSemiSyncGap, p.unknownAckerGap, p.ackerLinkGap, p.unwaitedCommitsGap, p.restartedAckerGap,
		p.requirementGap}
	for _, gap := range gaps {
		if why := gap(); why != "" {
			return false, why
		}
	}
	return true, ""
}

// hasRecentFacts reports whether the server answers and has a complete, recent status probe.
func (s *serverState) hasRecentFacts() bool {
	return s.up() && s.facts != nil && s.factsAge <= maxProbeAge && !s.facts.Unsurveyed
}

// masterSemiSyncGap returns why the master is not proved to wait for enough ackers, or "".
func (p *Assessment) masterSemiSyncGap() string {
	master, facts, need := p.master.Name, p.masterFacts(), p.Chain.AcksNeeded()
	switch {
	case p.Chain.Standby():
		return fmt.Sprintf("site %s acknowledges no writes", p.Chain.Site.Name)
	case p.Chain.InForce().Durability != SemiSync:
		return "durability is " + string(p.Chain.InForce().Durability)
	case p.Chain.Alone() && (p.Chain.Policy.AloneAfter == 0 || p.Chain.Mode != Auto):
		return master + " acknowledges alone, for semi-sync was switched off there"
	case p.Chain.Alone():
		return master + " acknowledges alone, for no other server answered (aloneAfter)"
	case facts == nil:
		return "master " + master + " does not answer"
	case !p.seen[master].hasRecentFacts():
		return fmt.Sprintf("master %s was not examined in the last %s", master, maxProbeAge)
	case !facts.Source.Enabled || !facts.Source.On:
		return "semi-sync is off on " + master
	case facts.Source.Acks > 0 && facts.Source.Acks < need:
		return fmt.Sprintf("%s waits for %d acknowledgements instead of %d", master, facts.Source.Acks, need)
	case facts.Source.Clients == 0:
		return "no acker is attached to " + master + ": its commits wait"
	case facts.Source.Clients < need:
		return fmt.Sprintf("%d of %d needed ackers are attached to %s: its commits wait", facts.Source.Clients, need, master)
	}
	return ""
}

// unknownAckerGap describes a semi-sync replica that is not in the acker set, or returns "".
func (p *Assessment) unknownAckerGap() string {
	if f, ok := unknownAcker(p); ok {
		return f.why
	}
	for _, s := range p.Chain.Servers {
		if p.acksOutsideSet(s.Name) {
			return fmt.Sprintf("%s acknowledges for %s and is not one of the ackers (%s): there, run %s",
				s.Name, p.master.Name, joinNames(p.Chain.Ackers), p.Spell(s.Name, disarmSQL))
		}
	}
	return ""
}

// acksOutsideSet reports whether the master counts a server of the chain as a semi-sync client, and the journal does not.
func (p *Assessment) acksOutsideSet(name string) bool {
	mf := p.masterFacts()
	if mf == nil || p.Chain.InForce().Durability != SemiSync || p.Chain.IsAcker(name) {
		return false
	}
	// The master notices only at its next heartbeats that a replica has left.
	if s := p.seen[name]; p.refusedByMajority(s) || s.up() && s.facts != nil && (s.facts.Link == nil || s.facts.Link.IO != On ||
		p.sourceOf(s.facts) != p.byName(p.master.Name)) {
		return false
	}
	for _, r := range mf.Replicas {
		if s := p.memberFor(r); r.SemiSync && s != nil && s.Name == name {
			return true
		}
	}
	return false
}

// ackerLinkGap returns why too few ackers are proved to receive from the master, or "".
func (p *Assessment) ackerLinkGap() string {
	proved := 0
	for _, name := range p.Chain.Ackers {
		if s := p.seen[name]; s != nil && s.server.Standing == Quarantined && p.isLastAcker(name) {
			return "acker " + name + " is quarantined, and no other server can acknowledge"
		}
		if s := p.seen[name]; s.hasRecentFacts() && s.facts.ReplicaSemiSync && p.sourceOf(s.facts) == p.byName(p.master.Name) &&
			s.facts.Link.IO == On {
			proved++
		}
	}
	if need := p.Chain.AcksNeeded(); proved < need {
		return fmt.Sprintf("%d of the ackers (%s) were just seen to receive from %s, %s", proved, joinNames(p.Chain.Ackers),
			p.master.Name, areNeeded(need))
	}
	return ""
}

// requirementGap describes a requirement that the master, an acker or the candidate fails for its role, or returns "".
func (p *Assessment) requirementGap() string {
	if u := p.weakness(p.master.Name, AsMaster); u != nil {
		return fmt.Sprintf("%s: %s", p.master.Name, u)
	}
	for _, name := range p.Chain.Ackers {
		if u := p.weakness(name, AsAcker); u != nil {
			return fmt.Sprintf("%s: %s", name, u)
		}
	}
	// A candidate that is barred keeps its seat only while no slave is any better.
	if candidate, _ := p.Chain.At(Candidate); candidate.Standing == In && candidate.Promote != PromoteNever {
		if u := p.Barred(candidate.Name, AsMaster); u != nil {
			return fmt.Sprintf("%s: %s", candidate.Name, u)
		}
		if s := p.seen[candidate.Name]; s.hasRecentFacts() && s.facts.Link != nil && s.facts.Link.SQL != On {
			return "candidate " + candidate.Name + " does not apply what it receives"
		}
	}
	return ""
}
