package topology

import (
	"fmt"
	"slices"
	"time"
)

// hearsMaster reports whether the replica receives from the master and has missed no heartbeat. A missed one may mean a bad network: the
// receiver then keeps reconnecting, and cannot be stopped meanwhile.
func (p *Assessment) hearsMaster(s *serverState) bool {
	link, timeout := s.facts.Link, p.Chain.Policy.LinkDeadAfter
	return p.follows(s, p.master) && link.IO == On && (link.Silence < timeout || s.heartbeatTooRare(timeout) || p.receivesLargeTx(s))
}

// canAck reports whether the server could acknowledge for the master once it replicates from the master.
func (p *Assessment) canAck(s Server) bool { return p.isReadyReplica(s) && p.mayAck(s.Name) }

// isReadyReplica reports whether the server is a replica in rotation that answers, is up to date and is not about to stop. A majority
// decides whether it answers, because the last view of a watcher that died with its host still counts for a while.
func (p *Assessment) isReadyReplica(s Server) bool {
	seen := p.seen[s.Name]
	return s.Name != p.master.Name && s.Standing == In && seen.up() && !p.Missed(s.Name) && seen.facts != nil && !p.isFarBehind(seen) &&
		!p.IsStopping(s.Name)
}

// ackersLost matches if too few ackers work, and a change of their set would let commits go on.
func ackersLost(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if p.Chain.InForce().Durability != SemiSync || mf == nil || mf.whyLoginsBlocked() != "" { // the next acker cannot log in
		return ruleMatch{}, false
	}
	r, why := p.rescueChange()
	switch {
	case why == "":
		return ruleMatch{}, false
	case len(r.Grow) > 0:
		return ruleMatch{server: r.Grow[0], why: why}, true
	}
	return ruleMatch{server: p.master.Name, why: why}, true
}

// describeAckerLoss returns the reason text for the rule that too few ackers work. live and need count the working and the required ones,
// stalled is true if commits are waiting, and then describes the remedy.
func (p *Assessment) describeAckerLoss(live, need int, stalled bool, then string) string {
	if live >= need && stalled {
		return fmt.Sprintf("commits at %s wait for %s, although its ackers (%s) answer: %s",
			p.master.Name, p.seen[p.master.Name].stalled.Std().Round(100*time.Millisecond), joinNames(p.Chain.Ackers), then)
	}
	waits := fmt.Sprintf("commits at %s wait", p.master.Name)
	if p.ackersOutOfRotation() > 0 {
		waits = "only a server out of rotation acknowledges"
	}
	return fmt.Sprintf("%d of the ackers (%s) answer and are up to date, %s, %s: %s", live, joinNames(p.Chain.Ackers), areNeeded(need), waits,
		then)
}

func areNeeded(n int) string {
	if n == 1 {
		return "1 is needed"
	}
	return fmt.Sprintf("%d are needed", n)
}

// MaxAckerBacklog is how many transactions an acker may still have to receive before it counts as lost: new commits queue behind all of
// them.
const MaxAckerBacklog = 1000

// isFarBehind reports whether the server has yet to receive more than MaxAckerBacklog of the master's transactions.
func (p *Assessment) isFarBehind(s *serverState) bool {
	return p.masterFacts() != nil && p.Lags(s.server.Name, p.master.Name)
}

// Lags reports whether the named server has received so much less than the server other that, with other as master, commits would wait for
// the named server. What a busy server executes between the two probes does not count.
func (p *Assessment) Lags(name, other string) bool {
	s, o := p.seen[name], p.seen[other]
	if s == nil || o == nil || s.facts == nil || o.facts == nil {
		return false
	}
	between := 2 * float64(o.facts.Rate) * min(max(s.factsAge-o.factsAge, 0), maxProbeAge).Std().Seconds()
	return o.facts.Executed.Minus(s.facts.Held()).Count() > MaxAckerBacklog+int64(between)
}

// ackerTimeout is how long failoverd waits for an unreachable acker. It is much shorter than the master's timeout, DeadAfter, because
// writes stall meanwhile and another acker does no harm.
const ackerTimeout = Duration(900 * time.Millisecond)

// stallTimeout is how long commits may wait for ackers that seem well. Such a wait is the only sign that a replica's disk hangs.
const stallTimeout = Duration(1200 * time.Millisecond)

// refusedByMajority reports whether the server refuses the connections of a majority of the watchers, and answers none.
func (p *Assessment) refusedByMajority(s *serverState) bool {
	return s.refused >= p.quorum() && s.answered == 0
}

// masterUnprotected matches if semi-sync is not set as the durability policy asks.
func masterUnprotected(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if mf != nil && p.Chain.InForce().Durability == Async && mf.Source.Enabled {
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s waits for acknowledgements that the policy does not ask for and "+
			"no server gives",
			p.master.Name)}, true
	}
	if p.Chain.InForce().Durability != SemiSync || mf == nil || p.closedForClone() {
		return ruleMatch{}, false
	}
	if alone := p.Chain.Alone(); alone && mf.Source.Enabled {
		return ruleMatch{server: p.master.Name,
			why: fmt.Sprintf("%s waits for acknowledgements that no server can give: the policy lets it go on alone", p.master.Name)}, true
	} else if !alone && (!mf.Source.Enabled || !mf.Source.On) {
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s does not wait for acknowledgements", p.master.Name)}, true
	}
	if need := p.Chain.AcksNeeded(); mf.Source.Enabled && mf.Source.Acks > 0 && mf.Source.Acks != need {
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s waits for %d acknowledgements instead of %d", p.master.Name,
			mf.Source.Acks, need)}, true
	}
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if a == nil || !a.up() || a.facts == nil || a.server.Standing != In || p.inBackoff(RuleMasterUnprotected, acker) ||
			p.Unable(acker, AsAcker) != nil {
			continue
		}
		if !a.facts.ReplicaSemiSync && p.Chain.SourceOf(acker) == p.master.Name {
			return ruleMatch{server: acker, why: fmt.Sprintf("acker %s does not offer acknowledgements", acker)}, true
		}
		if link := a.facts.Link; link != nil && link.IO == Off && p.Stalled() >= stallTimeout { // no other server could take over
			return ruleMatch{server: acker, why: fmt.Sprintf("acker %s does not receive, and commits at %s wait for it", acker, p.master.Name)}, true
		}
	}
	return ruleMatch{}, false
}

// ackersAstray matches if the set of ackers differs from what the policy wants.
func ackersAstray(p *Assessment) (ruleMatch, bool) {
	if p.Chain.InForce().Durability != SemiSync || p.masterFacts() == nil {
		return ruleMatch{}, false
	}
	r := p.policyChange()
	say := func(name, format string, args ...any) (ruleMatch, bool) {
		return ruleMatch{server: name, why: fmt.Sprintf(format, args...)}, true
	}
	silent := p.silentCover().silent
	switch {
	case len(r.Grow) > 0 && r.Grow[0] == p.reliefAcker():
		unfit := without(p.Chain.Ackers, p.eligibleAckers(p.Chain.Ackers))[0]
		return say(r.Grow[0], "%s may not be acker (%s): %s takes over acknowledging", unfit, p.Barred(unfit, AsAcker), r.Grow[0])
	case len(r.Grow) > 0 && !p.shouldAck(p.seen[r.Grow[0]].server):
		return say(r.Grow[0], "%s may still acknowledge and cannot be asked: %s acknowledges too, so that a failover does not depend on "+
			"silent servers", joinNames(silent), joinNames(r.Grow))
	case len(r.Grow) > 0:
		return say(r.Grow[0], "%s is whole and should acknowledge for %s as well as %s", joinNames(r.Grow), p.master.Name,
			joinNames(p.Chain.Ackers))
	case len(r.Gone) > 0:
		return say(r.Gone[0], "acker %s is dead and cannot acknowledge before it is armed again: the ackers (%s) do without it",
			joinNames(r.Gone), joinNames(r.Apply(p.Chain.Ackers)))
	case len(r.Drop) > 0 && (p.Stalled() > 0 || p.masterFacts().WritesHeldBy != ""):
		return ruleMatch{}, false // nothing is acknowledged, so nothing shows that those that would stay can do it
	case slices.Contains(r.Drop, p.master.Name):
		return say(p.master.Name, "%s no longer has to go on alone: it gets acknowledgements from %s again", p.master.Name,
			joinNames(r.Apply(p.Chain.Ackers)))
	case len(r.Drop) > 0:
		return say(r.Drop[0], "%s need not acknowledge any more: that is left to %s", joinNames(r.Drop), joinNames(r.Apply(p.Chain.Ackers)))
	case r.Acks > p.Chain.AcksNeeded() && r.Acks > p.Chain.Policy.Acks:
		return say(p.master.Name, "%s may still acknowledge and cannot be asked: %s waits for %d acknowledgements, "+
			"so that a failover does not depend on silent servers", joinNames(silent), p.master.Name, r.Acks)
	case r.Acks != p.Chain.AcksNeeded():
		return say(p.master.Name, "%s can wait for %d acknowledgements again", p.master.Name, r.Acks)
	}
	return ruleMatch{}, false
}

// durabilityWeak matches if the master, an acker or a server that may automatically become one fails a requirement that protects writes.
func durabilityWeak(p *Assessment) (ruleMatch, bool) {
	if p.Chain.InForce().Durability != SemiSync {
		return ruleMatch{}, false
	}
	for _, s := range p.Chain.Servers {
		if u := p.WeakDurability(s); u != nil {
			why := fmt.Sprintf("%s (%s) fails %s; %s. To change that: %s", s.Name, s.Seat, u, u.definition.Why, u.Mend)
			return ruleMatch{server: s.Name, why: why}, true
		}
	}
	return ruleMatch{}, false
}

// WeakDurability returns the requirement for which a server has the verdict RuleDurabilityWeak, or nil.
func (p *Assessment) WeakDurability(s Server) *Unmet {
	seen := p.seen[s.Name]
	if s.Standing != In || !seen.up() || seen.facts == nil {
		return nil
	}
	var role Role
	if s.Name == p.master.Name {
		role = AsMaster
	} else if p.Chain.IsAcker(s.Name) || p.shouldAck(s) || s.Name == p.Chain.NextAcker() {
		role = AsAcker
	}
	if u := p.weakness(s.Name, role); u != nil && (role == AsMaster || u.Bars == 0) { // else it is server-unfit
		return u
	}
	return nil
}

// commitsStalled matches if commits wait for an acknowledgement and no server can take over.
func commitsStalled(p *Assessment) (ruleMatch, bool) {
	if p.Chain.InForce().Durability != SemiSync || p.masterFacts() == nil {
		return ruleMatch{}, false
	}
	if !slices.ContainsFunc(p.Chain.Ackers, p.isLiveAcker) && !slices.ContainsFunc(p.Chain.Ackers, p.isLastAcker) {
		var others []string
		for _, s := range p.Chain.Servers {
			if s.Name == p.master.Name {
				continue
			}
			how := p.seen[s.Name].describeContacts(p.Watchers)
			if s.Standing != In {
				how = string(s.Standing)
			} else if u := p.Unable(s.Name, AsAcker); u != nil {
				how = "no acker (" + u.String() + ")"
			}
			others = append(others, fmt.Sprintf("%s is %s", s.Name, how))
		}
		waits := "waits for one"
		if !p.masterFacts().Source.Enabled { // as while the candidate of a new product is cloned
			waits = "would wait for one if semi-sync were on"
		}
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("no server can acknowledge, every write at %s %s: %s",
			p.master.Name, waits, joinNames(others))}, true
	}
	if p.Stalled() < stallTimeout {
		return ruleMatch{}, false
	}
	if acker := p.slowestTransfer(); acker != nil {
		return ruleMatch{server: p.master.Name, why: p.describeTransfer(acker) + ". Writes go on when it has arrived"}, true
	}
	return ruleMatch{server: p.master.Name,
		why: fmt.Sprintf("commits at %s wait for %s: its ackers (%s) answer and acknowledge nothing, and no other server can take over",
			p.master.Name, p.Stalled().Std().Round(100*time.Millisecond), joinNames(p.Chain.Ackers))}, true
}

// ackerBehind matches if commits wait for an acker that is far behind. It does not match while enough other ackers keep up.
func ackerBehind(p *Assessment) (ruleMatch, bool) {
	late, enough := "", 0
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		switch {
		case a == nil || !a.up() || a.server.Standing != In:
		case !p.isFarBehind(a):
			enough++
		case late == "":
			late = acker
		}
	}
	if late == "" || enough >= p.Chain.AcksAtMaster() {
		return ruleMatch{}, false
	}
	return ruleMatch{server: late, why: fmt.Sprintf("acker %s has more than %d transactions still to receive: commits at %s wait for it",
		late, MaxAckerBacklog, p.master.Name)}, true
}
