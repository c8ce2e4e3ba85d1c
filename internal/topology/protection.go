package topology

import "fmt"

// Protection says whether every write that is acknowledged now would survive the loss of the master, and if not, what
// is missing. It is a proof from recent facts: what is unknown or old does not count.
func (p *Assessment) Protection() (protected bool, why string) {
	for _, gap := range []func() string{p.masterWaits, p.clientsAccountedFor, p.ackersProved, p.ackersVouch, p.rolesMet} {
		if why := gap(); why != "" {
			return false, why
		}
	}
	return true, ""
}

// recent reports whether the server answers and has a complete, recent status probe.
func (s *seen) recent() bool {
	return s.up() && s.facts != nil && s.factsAge <= looksTooOld && !s.facts.Unsurveyed
}

// masterWaits returns why the master is not proved to wait for enough ackers, or "".
func (p *Assessment) masterWaits() string {
	master, facts, need := p.master.Name, p.masterFacts(), p.Chain.AcksNeeded()
	switch {
	case p.Chain.Policy.Durability != SemiSync:
		return "durability is " + string(p.Chain.Policy.Durability)
	case p.Chain.Alone():
		return master + " acknowledges alone, for no other server answered (aloneAfter)"
	case facts == nil:
		return "master " + master + " does not answer"
	case !p.seen[master].recent():
		return fmt.Sprintf("master %s was not examined in the last %s", master, looksTooOld)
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

// clientsAccountedFor describes a semi-sync replica that is not in the acker set, or returns "".
func (p *Assessment) clientsAccountedFor() string {
	if f, ok := unknownAcker(p); ok {
		return f.why
	}
	for _, s := range p.Chain.Servers {
		if p.acksUnasked(s.Name) {
			return fmt.Sprintf("%s acknowledges for %s and is not one of the ackers {%s}: there, run %s",
				s.Name, p.master.Name, join(p.Chain.Ackers), p.Spell(s.Name, disarmSQL))
		}
	}
	return ""
}

// acksUnasked reports whether the master counts a server of the chain as a semi-sync client, and the journal does not.
func (p *Assessment) acksUnasked(name string) bool {
	mf := p.masterFacts()
	if mf == nil || p.Chain.Policy.Durability != SemiSync || p.Chain.IsAcker(name) {
		return false
	}
	// The master notices only at its next heartbeats that a replica has left.
	if s := p.seen[name]; p.refusedByAll(s) || s.up() && s.facts != nil && (s.facts.Link == nil || s.facts.Link.IO != On ||
		p.sourceOf(s.facts) != p.of(p.master.Name)) {
		return false
	}
	for _, r := range mf.Replicas {
		if s := p.member(r); r.SemiSync && s != nil && s.Name == name {
			return true
		}
	}
	return false
}

// ackersProved returns why too few ackers are proved to receive from the master, or "".
func (p *Assessment) ackersProved() string {
	proved := 0
	for _, name := range p.Chain.Ackers {
		if s := p.seen[name]; s.recent() && s.facts.ReplicaSemiSync && p.sourceOf(s.facts) == p.of(p.master.Name) && s.facts.Link.IO == On {
			proved++
		}
	}
	if need := p.Chain.AcksNeeded(); proved < need {
		return fmt.Sprintf("%d of the ackers {%s} were just seen to receive from %s, %d are needed", proved, join(p.Chain.Ackers),
			p.master.Name, need)
	}
	return ""
}

// rolesMet describes a requirement that the master, an acker or the candidate fails for its role, or returns "".
func (p *Assessment) rolesMet() string {
	if u := p.weak(p.master.Name, AsMaster); u != nil {
		return fmt.Sprintf("%s: %s", p.master.Name, u)
	}
	for _, name := range p.Chain.Ackers {
		if u := p.weak(name, AsAcker); u != nil {
			return fmt.Sprintf("%s: %s", name, u)
		}
	}
	// A candidate that is barred keeps its seat only while no slave is any better.
	if candidate, _ := p.Chain.At(Candidate); candidate.Standing == In && candidate.Promote != PromoteNever {
		if u := p.Barred(candidate.Name, AsMaster); u != nil {
			return fmt.Sprintf("%s: %s", candidate.Name, u)
		}
		if s := p.seen[candidate.Name]; s.recent() && s.facts.Link != nil && s.facts.Link.SQL != On {
			return "candidate " + candidate.Name + " does not apply what it receives"
		}
	}
	return ""
}
