package topology

import (
	"fmt"
	"slices"
	"time"
)

// AckerChange describes a change to the set of ackers.
type AckerChange struct {
	// Grow lists the servers to add to the set, and Drop the servers to remove.
	Grow, Drop []string
	// Gone lists the servers in Drop whose mysqld is dead, so that they need not be told to stop acknowledging.
	Gone []string
	// Acks is how many acknowledgements the master should wait for afterwards.
	Acks int
}

// Apply returns the set of ackers that results from applying the change to the set before.
func (r AckerChange) Apply(before []string) []string {
	var out []string
	for _, name := range before {
		if !slices.Contains(r.Drop, name) {
			out = append(out, name)
		}
	}
	for _, name := range r.Grow {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// WantsAcker reports whether the policy wants servers in this seat to be ackers.
func (p Policy) WantsAcker(seat Seat) bool {
	if len(p.Ackers) == 0 {
		return seat == Candidate
	}
	return slices.Contains(p.Ackers, seat)
}

// shouldAck reports whether the server should be in the set of ackers.
func (p *Assessment) shouldAck(s Server) bool {
	return s.Standing == In && s.Name != p.master.Name && p.Chain.Policy.WantsAcker(s.Seat) && p.mayAck(s.Name) && !p.IsStopping(s.Name)
}

// mayAck reports whether the server meets the requirements for an acker.
func (p *Assessment) mayAck(name string) bool { return p.Barred(name, AsAcker) == nil }

// eligibleAckers returns the servers of the set that meet the requirements for an acker.
func (p *Assessment) eligibleAckers(set []string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(name string) bool { return !p.mayAck(name) })
}

// reliefAcker returns the server that replaces an acker which fails a requirement. It is empty if none is needed or available.
func (p *Assessment) reliefAcker() string {
	fit := p.eligibleAckers(p.Chain.Ackers)
	if len(fit) == len(p.Chain.Ackers) || len(p.ActiveAckers(fit, nil)) >= p.Chain.AcksNeeded() {
		return ""
	}
	relief, _ := p.BestAcker(Ordinary, func(name string) bool { return !p.Chain.IsAcker(name) && !p.inBackoff(RuleAckersAstray, name) })
	return relief
}

// isLiveAcker reports whether the acker answers and is up to date, so that it acknowledges now or in a moment. An unreachable one counts as
// live only briefly, because writes stall while it is away.
func (p *Assessment) isLiveAcker(name string) bool {
	a := p.seen[name]
	if a == nil || a.server.Standing != In || p.isFarBehind(a) || p.Unable(name, AsAcker) != nil && !p.acknowledges(name) {
		return false
	}
	if a.isReceiverStuck() {
		return p.Stalled() == 0 // a server that is too busy for status probes may still acknowledge
	}
	return a.missed() < p.quorum() || (!p.refusedByMajority(a) && a.unanswered < ackerTimeout)
}

// isReceiving reports whether the replica receives from the master and is not far behind, so that it could acknowledge now.
func (p *Assessment) isReceiving(s *serverState) bool {
	return s.up() && s.facts != nil && s.facts.Link != nil && s.facts.Link.IO == On &&
		s.facts.Link.SourceAddr == p.master.Addr() && !p.isFarBehind(s)
}

// keepsUp reports whether the replica has all transactions that the master had at the latest probe by one of the watchers. A replica whose
// disk hangs still answers, but falls behind.
func (p *Assessment) keepsUp(s *serverState) bool {
	held := s.facts.Held()
	for _, v := range p.fresh {
		m := v.Sightings[p.master.Name]
		if m.Facts != nil && (p.Settled == 0 || m.FactsAge+v.Age < p.Settled) && held.Contains(m.Facts.Executed) {
			return true
		}
	}
	return false
}

// caughtUpWithin is how far the applier of a replica that has caught up may be behind its receiver.
const caughtUpWithin = Duration(2 * time.Second)

// hasCaughtUp reports whether the replica receives from the master, and has executed nearly all of that.
func (p *Assessment) hasCaughtUp(name string) bool {
	s := p.seen[name]
	return s != nil && p.isReceiving(s) && s.facts.Link.Behind <= caughtUpWithin &&
		s.facts.Link.Received.Minus(s.facts.Executed).Count() <= MaxAckerBacklog
}

// isExcused reports whether a replica that is catching up is spared its duties, because others that have caught up acknowledge in its
// place. It then becomes no acker, relieves none, and brings no flow control upon the master.
func (p *Assessment) isExcused(name string) bool {
	s := p.seen[name]
	if p.Chain.InForce().Durability != SemiSync || s == nil || s.facts == nil || s.facts.Link == nil || s.facts.Link.HoldsBack() ||
		s.facts.Link.SQL != On || p.hasCaughtUp(name) {
		return false
	}
	others := slices.DeleteFunc(p.ActiveAckers(p.eligibleAckers(p.Chain.Ackers), nil), func(other string) bool {
		return !p.hasCaughtUp(other) || p.IsStopping(other) || p.Chain.IsAcker(name) && p.shouldAck(p.seen[other].server)
	})
	return len(others) >= max(p.Chain.Policy.Acks, p.Chain.AcksNeeded(), 1)
}

// isProvenDead reports whether an acker's mysqld is certainly dead: its host refuses a majority of the watchers, and the other replicas
// account for all semi-sync clients of the master. Semi-sync is off after a restart, so it cannot acknowledge until failoverd switches it
// on again.
func (p *Assessment) isProvenDead(name string) bool {
	a, mf := p.seen[name], p.masterFacts()
	if a == nil || mf == nil || !p.refusedByMajority(a) || a.alive > 0 {
		return false
	}
	others := 0
	for _, s := range p.Chain.Servers {
		if s.Name == name || s.Name == p.master.Name {
			continue
		}
		if f := p.seen[s.Name].facts; p.seen[s.Name].up() && f != nil && f.ReplicaSemiSync && f.Link != nil &&
			f.Link.SourceAddr == p.master.Addr() {
			others++
		}
	}
	return mf.Source.Clients <= others
}

// rescueChange returns the change of ackers that unblocks waiting commits: another server takes over, or the master waits for fewer
// acknowledgements. The string is the reason, empty if no change is needed or possible.
func (p *Assessment) rescueChange() (AckerChange, string) {
	live, outsiders := 0, p.ackersOutOfRotation()
	for _, acker := range p.Chain.Ackers {
		if outsiders > 0 && (p.seen[acker].probesStale() || p.seen[acker].isReceiverStuck()) {
			continue // a server out of rotation acknowledges in its place: one in rotation is to take over
		}
		if acker != p.master.Name && p.isLiveAcker(acker) {
			live++
		}
	}
	need := p.Chain.AcksNeeded()
	stalled := p.seen[p.master.Name].stalled >= stallTimeout
	if live >= need && !stalled {
		return AckerChange{}, ""
	}
	if acker := p.slowestTransfer(); acker != nil {
		return p.rescueFromTransfer(acker)
	}
	if stand, does := p.standIn(Ordinary, ""); stand != "" {
		return AckerChange{Grow: []string{stand}, Acks: need}, p.describeAckerLoss(live, need, stalled, stand+" "+does)
	}
	if p.Chain.Alone() {
		return AckerChange{}, ""
	}
	if other := p.absentPeer(); other != "" {
		return AckerChange{Grow: []string{p.master.Name}, Acks: need},
			fmt.Sprintf("%s cannot acknowledge for %s, and there is no third server: %s goes on alone, unprotected, "+
				"as the policy says (aloneAfter %s)",
				other, p.master.Name, p.master.Name, p.Chain.Policy.AloneAfter)
	}
	if live >= need && need > 1 { // they answer, and too few of them acknowledge
		return AckerChange{Acks: need - 1}, p.describeAckerLoss(live, need, stalled, "no server can take over, so it waits for fewer")
	}
	if live == 0 {
		live = outsiders
	}
	if live > 0 && live < need {
		return AckerChange{Acks: live}, p.describeAckerLoss(live, need, stalled, "no server can take over, so it waits for fewer")
	}
	limit := Unfit
	if live == 0 {
		limit = Untrusted
	}
	if last, does := p.standIn(limit, ""); last != "" && (live == 0 || stalled) {
		return AckerChange{Grow: []string{last}, Acks: need}, p.describeAckerLoss(live, need, stalled, last+" "+does)
	}
	return AckerChange{}, ""
}

// policyChange returns the change that brings the set of ackers back to what the policy wants, as far as is possible now. The change also
// compensates for ackers that do not answer.
func (p *Assessment) policyChange() AckerChange {
	r := AckerChange{}
	need, want, c := p.Chain.AcksNeeded(), max(p.Chain.Policy.Acks, 1), p.silentCover()
	for _, s := range p.Chain.Servers {
		if s.Name == c.spare || (p.shouldAck(s) && !p.Chain.IsAcker(s.Name) && p.isReceiving(p.seen[s.Name]) &&
			!p.inBackoff(RuleAckersAstray, s.Name) && !p.isExcused(s.Name)) {
			r.Grow = append(r.Grow, s.Name)
		}
	}
	if relief := p.reliefAcker(); relief != "" && len(r.Grow) == 0 {
		r.Grow = []string{relief}
	}
	if want < need && len(c.silent) == 0 && !c.unexamined {
		need = want // the substitutes for silent ackers are not needed any more
	}
	keep := max(need, c.acks)
	for _, gone := range []bool{true, false} {
		if !gone { // under load a substitute lacks a commit at times, and is needed anyway
			keep = max(keep, len(c.silent)+1)
		}
		for _, acker := range p.Chain.Ackers {
			a := p.seen[acker]
			if slices.Contains(r.Drop, acker) {
				continue
			}
			switch {
			case gone && !p.isProvenDead(acker):
				continue
			case !gone && (a == nil || p.shouldAck(a.server) || !a.up()):
				continue // the ackers that leave must answer, because they are switched off first
			}
			drop := AckerChange{Grow: r.Grow, Drop: append(slices.Clone(r.Drop), acker)}
			left := drop.Apply(p.Chain.Ackers)
			if !gone && p.mayAck(acker) && slices.ContainsFunc(left, p.isExcused) {
				continue
			}
			enough := p.countInSync(left, r.Grow) >= keep
			if !gone && p.mayAck(acker) { // it does not make room for one that fails a requirement
				enough = p.countInSync(p.eligibleAckers(left), r.Grow) >= keep
			}
			if acker == p.master.Name { // any other is better, also one that lacks a commit: the plan waits until it has it
				enough = len(p.ActiveAckers(left, r.Grow)) >= need
			}
			if !enough {
				continue
			}
			r.Drop = drop.Drop
			if gone {
				r.Gone = append(r.Gone, acker)
			}
		}
	}
	r.Acks = min(max(want, c.acks), len(p.ActiveAckers(r.Apply(p.Chain.Ackers), r.Grow)))
	if r.Acks < need { // lowering for want of ackers is for a rescue
		r.Acks = need
	}
	if r.Acks > need && (p.Stalled() > 0 || slices.Contains(p.Backoffs.AcksLowered, p.master.Name)) {
		r.Acks = need // ackers that answer and acknowledge nothing look whole until they are counted on
	}
	return r
}

// countInSync counts the servers of the set that acknowledge for the master and keep up. arming lists the servers at which semi-sync is
// about to be switched on.
func (p *Assessment) countInSync(set, arming []string) int {
	n := 0
	for _, name := range p.ActiveAckers(set, arming) {
		if slices.Contains(arming, name) || p.keepsUp(p.seen[name]) {
			n++
		}
	}
	return n
}

// ActiveAckers returns the servers of the set that receive from the master with semi-sync on, and those in arming, where semi-sync is about
// to be switched on. The servers need not keep up: under load a replica lacks a commit at most probes, until the master waits for it.
func (p *Assessment) ActiveAckers(set, arming []string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(name string) bool {
		s := p.seen[name]
		return s == nil || s.server.Standing != In || !p.isReceiving(s) || !slices.Contains(arming, name) && !s.facts.ReplicaSemiSync
	})
}

// AckerChange returns the change of the set of ackers that a rule asks for.
func (p *Assessment) AckerChange(rule RuleName) AckerChange {
	if rule == RuleAckersLost || rule == RuleLoginsBlocked {
		change, _ := p.rescueChange()
		return change
	}
	return p.policyChange()
}

// DropAcker returns the change that removes one acker, with a substitute if one is needed. It returns false if commits would then wait.
func (p *Assessment) DropAcker(name string) (AckerChange, bool) {
	change := AckerChange{Drop: []string{name}, Acks: p.Chain.AcksNeeded()}
	if s := p.seen[name]; !s.up() {
		if !p.isProvenDead(name) {
			return AckerChange{Acks: change.Acks}, true // it may acknowledge when it is back, so the set keeps it
		}
		change.Gone = change.Drop
	}
	left := p.countInSync(change.Apply(p.Chain.Ackers), nil)
	if left >= change.Acks {
		return change, true
	}
	limit := Ordinary
	switch {
	case left == 0 && p.IsStopping(name): // whoever would take over after the stop does so before it
		limit = Untrusted
	case !p.mayAck(name): // one that fails a requirement is no worse, and lets this one be cured
		limit = Unfit
	case left == 0:
		limit = Makeshift
	}
	if stand, _ := p.standIn(limit, name); stand != "" {
		change.Grow, change.Acks = []string{stand}, min(change.Acks, left+1) // a server that does not keep up is not counted
		return change, true
	}
	change.Acks = left
	return change, left > 0
}

// IsProvenDead reports whether an acker's mysqld is certainly dead.
func (p *Assessment) IsProvenDead(name string) bool { return p.isProvenDead(name) }

// InSync returns the servers of the set that acknowledge for the master and keep up with it.
func (p *Assessment) InSync(set []string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(name string) bool { return p.countInSync([]string{name}, nil) == 0 })
}
