package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// RevokeNeeded returns how many of the N ackers a failover must stop if the master waits for W of them: N−W+1. Then the old master cannot
// commit, and every acknowledged write is on a stopped replica. It is 0 without ackers.
func (c Chain) RevokeNeeded() int {
	if c.InForce().Durability != SemiSync || len(c.Ackers) == 0 {
		return 0
	}
	return max(len(c.Ackers)-c.AcksNeeded()+1, 1)
}

// heirs returns the servers that may be promoted, best first: those that the inventory prefers, the candidate, the slaves.
func (c Chain) heirs() []Server {
	var out []Server
	for _, seat := range []Seat{Candidate, Slave} {
		for _, s := range c.Servers {
			if s.Seat == seat {
				out = append(out, s)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Server) int { return b.promoteRank() - a.promoteRank() })
	return out
}

// promoteRank returns 1 if the inventory prefers the server for promotion, and 0 otherwise.
func (s Server) promoteRank() int {
	if s.Promote == PromotePrefer {
		return 1
	}
	return 0
}

// chooseTarget returns the best server to promote, or why there is none. It must answer, meet the requirements and be able to get
// every acknowledged write.
func (p *Assessment) chooseTarget() (*serverState, string) {
	if why := p.tooFewToRevoke(); why != "" {
		return nil, why
	}
	var reasons []string
	var best *serverState
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		if heir.Standing == In && s.up() && s.facts == nil {
			return nil, fmt.Sprintf("%s %s has not been looked at yet", heir.Seat, heir.Name) // it is only a moment
		}
		switch why := p.WhyNotHeir(heir.Name); {
		case why != "":
			reasons = append(reasons, why)
		case p.drawback(s) == 0:
			return p.mostEqual(s), ""
		case best == nil || p.drawback(s) < p.drawback(best):
			best = s
		}
	}
	if best != nil {
		return p.mostEqual(best), ""
	}
	return nil, cmp.Or(joinNames(reasons), "the chain has neither candidate nor slave")
}

// WhyNotHeir returns why the named candidate or slave cannot be promoted without loss, empty when it can.
func (p *Assessment) WhyNotHeir(name string) string {
	s := p.seen[name]
	switch u := p.Barred(name, AsMaster); {
	case s.server.Standing != In && !p.mayRejoinAsMaster(s):
		return fmt.Sprintf("%s %s is %s", s.server.Seat, name, s.server.Standing)
	case p.HasErrantRows(name):
		return fmt.Sprintf("%s %s has errant rows", s.server.Seat, name)
	case u != nil:
		return fmt.Sprintf("%s %s may not be master (%s)", s.server.Seat, name, u)
	case p.whyLacksRows(name) != "":
		return fmt.Sprintf("%s %s %s", s.server.Seat, name, p.whyLacksRows(name))
	case p.whyBarredByStop(name) != "":
		return fmt.Sprintf("%s %s", s.server.Seat, p.whyBarredByStop(name))
	case !s.up() || s.facts == nil:
		return fmt.Sprintf("%s %s does not answer either (%s)", s.server.Seat, name, s.lastErr)
	}
	return p.whyCannotCatchUp(s)
}

// drawback ranks a promotable server by its worst disadvantage. Lower is better, and 0 means none.
func (p *Assessment) drawback(s *serverState) int {
	name := s.server.Name
	late, failed := p.Stuck(name) || s.delayed(), slices.Contains(p.Backoffs.FailedTargets, name)
	worstFirst := []bool{
		late && failed,
		p.wouldStrand(name),
		late,   // its applier may go on when it is started again
		failed, // it could not be made ready a moment ago
		p.IsFallback(name),
		s.server.Standing != In,
		!p.HeldErrant(name).Empty(), // they have to be read first
		p.weakness(name, AsMaster) != nil,
		p.WouldReuseGTIDs(name), // it has to take GTIDs out of use first, which takes a moment longer
	}
	if i := slices.Index(worstFirst, true); i >= 0 {
		return len(worstFirst) - i
	}
	return 0
}

// tooFewToRevoke returns why a failover could not stop enough ackers to be sure of every acknowledged write, or "" if it could.
func (p *Assessment) tooFewToRevoke() string {
	return cmp.Or(p.whyAcksUnreachable(), p.missingAckers())
}

// missingAckers names the ackers that a promotion has to wait for if too few answer, or returns "".
func (p *Assessment) missingAckers() string {
	need := p.Chain.RevokeNeeded()
	var absent []string
	for _, acker := range p.Chain.Ackers {
		if how := p.whyAckerAbsent(acker); how != "" {
			absent = append(absent, fmt.Sprintf("%s (%s)", acker, how))
		}
	}
	if len(p.Chain.Ackers)-len(absent) >= need {
		return ""
	}
	if restarted := p.Restarted(); len(restarted) == len(absent) {
		return fmt.Sprintf("acknowledged writes may be at %s alone, for acker %s %s", p.master.Name, restarted[0],
			p.seen[restarted[0]].server.Unvouched())
	}
	return fmt.Sprintf("acknowledged writes may be at %s alone: %d of %d semi-sync replicas must answer", strings.Join(absent, ", "),
		need, len(p.Chain.Ackers))
}

// whyAckerAbsent returns why a failover could not stop this acker and fetch from it now, or "".
func (p *Assessment) whyAckerAbsent(acker string) string {
	s := p.seen[acker]
	switch {
	case s == nil:
		return "not in the chain any more"
	case s.server.Standing != In:
		return string(s.server.Standing)
	case !s.up():
		return s.describeContacts(p.Watchers)
	case p.Fails(acker, ReqHasData):
		return p.unmetNamed(acker, ReqHasData).Found
	case !p.vouches(acker):
		return "it " + s.server.Unvouched()
	}
	return ""
}

// whyCannotCatchUp returns why the server cannot get everything that the ackers hold, or "".
func (p *Assessment) whyCannotCatchUp(s *serverState) string {
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if a == nil || a == s || !a.up() || a.facts == nil || a.server.Standing != In {
			continue
		}
		gone := p.Chain.Errants().TakenBack(*a.facts)
		if p.consented { // the target skips them
			gone = gone.Union(p.HeldErrant(acker))
		}
		missing := a.facts.Held().Minus(s.facts.Held()).Minus(gone).Minus(p.HeldErrant(acker))
		switch {
		case missing.Empty():
		case p.HasErrantRows(acker) && !missing.Minus(p.feedableGTIDs(s)).Empty():
			return fmt.Sprintf("%s lacks %s that only acker %s has, besides errant rows", s.server.Name, Transactions(missing.Count()), acker)
		case p.Untrusted(acker) != nil && !missing.Minus(p.feedableGTIDs(s)).Empty():
			return fmt.Sprintf("%s lacks %s that acker %s cannot pass on (%s)", s.server.Name, Transactions(missing.Count()), acker,
				p.Untrusted(acker))
		case a.applierFailed() && !missing.Minus(p.feedableGTIDs(s)).Empty():
			return fmt.Sprintf("%s lacks %s that acker %s received and cannot apply: %s", s.server.Name, Transactions(missing.Count()),
				acker, a.facts.Link.ApplierFault())
		case !a.facts.Purged.Minus(s.facts.Held()).Minus(gone).Empty() && !missing.Minus(p.feedableGTIDs(s, a)).Empty():
			return fmt.Sprintf("%s lacks transactions that acker %s has purged from its binary log", s.server.Name, acker)
		}
	}
	return ""
}

// feedableGTIDs returns the transactions executed by the surviving replicas that target can fetch from, except the servers in but.
func (p *Assessment) feedableGTIDs(target *serverState, but ...*serverState) gtidset.Set {
	var set gtidset.Set
	for _, o := range p.feeders(target) {
		if !slices.Contains(but, o) {
			set = set.Union(o.facts.Executed)
		}
	}
	return set
}

// WouldReuseGTIDs reports whether the server was rebuilt and would, as master, reuse the GTIDs of its old errant transactions. It must not
// be promoted yet.
func (p *Assessment) WouldReuseGTIDs(name string) bool {
	return !p.Chain.Standby() && !p.reusableGTIDs(name).Empty()
}

// reusableGTIDs returns the GTIDs of the server's errant transactions from before its rebuild that it has not executed, and so would assign
// again as master.
func (p *Assessment) reusableGTIDs(name string) gtidset.Set {
	if facts, _ := p.Facts(name); facts != nil { // the journal may not have heard yet that its UUID is a new one
		return p.Chain.Errants().Saved().OfServer(facts.UUID).Minus(facts.Executed)
	}
	if s, known := p.Chain.Server(name); known && s.UUID != "" {
		return p.Chain.Errants().Saved().OfServer(s.UUID)
	}
	return gtidset.Set{}
}

// LacksBurned reports whether the server has yet to receive the empty transactions with which the master blocked old GTIDs of the server's
// UUID. As master it would reuse those GTIDs.
func (p *Assessment) LacksBurned(name string) bool {
	facts, _ := p.Facts(name)
	return facts != nil && !p.Chain.Standby() && !p.Chain.Errants().Burned().OfServer(facts.UUID).Minus(facts.Held()).Empty()
}

// applierFailed reports whether the server's applier stopped with an error.
func (s *serverState) applierFailed() bool { return s.facts.Link != nil && s.facts.Link.SQLError != "" }

// unappliable counts the transactions that the server received and cannot apply, because its applier failed.
func (s *serverState) unappliable() int64 {
	if !s.applierFailed() {
		return 0
	}
	return s.facts.Held().Minus(s.facts.Executed).Count()
}

// pinnedToSource reports whether the server would lose its relay log if it changed its source: it can neither execute nor keep that log.
func (s *serverState) pinnedToSource() bool { return s.unappliable() > 0 && !s.facts.Link.Movable() }

// delayed reports whether the replica has a SOURCE_DELAY.
func (s *serverState) delayed() bool { return s.facts.Link != nil && s.facts.Link.Delay > 0 }

// Stuck reports whether the named server received transactions that it cannot apply, or has lost its relay log.
func (p *Assessment) Stuck(name string) bool {
	s := p.seen[name]
	return s != nil && s.facts != nil && (s.unappliable() > 0 || s.facts.RelayLogLost())
}

// Target returns the name of the server to promote now. If there is none, the name is empty and the second result is the reason.
func (p *Assessment) Target() (string, string) {
	s, why := p.chooseTarget()
	if s == nil {
		return "", why
	}
	return s.server.Name, ""
}

// candidateFor returns the slave that should be the candidate for this master, by what the journal knows.
func (c Chain) candidateFor(master Server) (Server, bool) {
	return c.bestSlave(master, func(s Server) bool {
		return !s.Barred.Has(commitRoles) && s.Doubt == nil && s.Promote != PromoteNever
	})
}

// bestSlave returns the best slave in rotation for which may returns true: one that the inventory prefers, else one outside the master's
// zone, else the first.
func (c Chain) bestSlave(master Server, may func(Server) bool) (best Server, found bool) {
	for _, s := range c.Servers {
		if s.Seat == Slave && s.Standing == In && s.Name != master.Name && (!found || s.candidateRank(master) > best.candidateRank(master)) &&
			may(s) {
			best, found = s, true
		}
	}
	return best, found
}

// candidateRank ranks a slave as the next candidate; higher is better. The inventory's preference counts most, then being outside the
// master's zone.
func (s Server) candidateRank(master Server) int {
	if s.Zone != master.Zone {
		return 2*s.promoteRank() + 1
	}
	return 2 * s.promoteRank()
}
