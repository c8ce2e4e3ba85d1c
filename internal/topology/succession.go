package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// RevokeNeeded is how many of the committed ackers must be stopped before nothing
// more can be acknowledged, and before every acknowledged write is on one of
// those that were: N−W+1 of N. 0 when nothing is acknowledged by others.
func (c Chain) RevokeNeeded() int {
	if c.Policy.Durability != SemiSync || len(c.Ackers) == 0 {
		return 0
	}
	return max(len(c.Ackers)-c.AcksNeeded()+1, 1)
}

// heirs are the servers that may be promoted, best first: those that the inventory prefers, the candidate, the slaves.
func (c Chain) heirs() []Server {
	var out []Server
	for _, seat := range []Seat{Candidate, Slave} {
		for _, s := range c.Servers {
			if s.Seat == seat {
				out = append(out, s)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Server) int { return b.preference() - a.preference() })
	return out
}

func (s Server) preference() int {
	if s.Promote == PromotePrefer {
		return 1
	}
	return 0
}

// target is the server to promote, or the sentence that says why there is none.
func (p *Assessment) target() (*seen, string) {
	s, why := p.heir()
	if s == nil && p.masterGone() {
		if last := p.lastHeir(); last != nil {
			return last, ""
		}
	}
	return s, why
}

// heir is the server to promote: of the heirs in rotation that answer, meet the requirements and can get every
// acknowledged write, the first with the least against it. The sentence says why there is none.
func (p *Assessment) heir() (*seen, string) {
	if why := p.tooFewToRevoke(); why != "" {
		return nil, why
	}
	var reasons []string
	var best *seen
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		if heir.Standing == In && s.up() && s.facts == nil {
			return nil, fmt.Sprintf("%s %s has not been looked at yet", heir.Seat, heir.Name) // it is only a moment
		}
		switch why := p.NoHeir(heir.Name); {
		case why != "":
			reasons = append(reasons, why)
		case p.drawback(s) == 0:
			return s, ""
		case best == nil || p.drawback(s) < p.drawback(best):
			best = s
		}
	}
	if best != nil {
		return best, ""
	}
	return nil, cmp.Or(join(reasons), "the chain has neither candidate nor slave")
}

// NoHeir says why the named candidate or slave cannot be promoted without loss, empty when it can.
func (p *Assessment) NoHeir(name string) string {
	s := p.seen[name]
	switch u := p.Barred(name, AsMaster); {
	case s.server.Standing != In:
		return fmt.Sprintf("%s %s is %s", s.server.Seat, name, s.server.Standing)
	case u != nil:
		return fmt.Sprintf("%s %s may not be master (%s)", s.server.Seat, name, u)
	case !s.up() || s.facts == nil:
		return fmt.Sprintf("%s %s does not answer either (%s)", s.server.Seat, name, s.lastErr)
	}
	return p.incomplete(s)
}

// drawback ranks what is against an heir that could be promoted, 0 for nothing.
func (p *Assessment) drawback(s *seen) int {
	name := s.server.Name
	late, failed := s.stuck() > 0 || s.delayed(), slices.Contains(p.Backoffs.FailedTargets, name)
	worstFirst := []bool{
		s.doubted() || late && failed,
		p.strands(name),
		late,   // its applier may go on when it is started again
		failed, // it could not be made ready a moment ago
		p.IsFallback(name),
		!p.WrittenAtReplicas().Common(s.facts.Held()).Empty(),
		p.weak(name, AsMaster) != nil && s.server.Relaxed == "",
		p.Reusable(name), // it has to take GTIDs out of use first, which takes a moment longer
	}
	if i := slices.Index(worstFirst, true); i >= 0 {
		return len(worstFirst) - i
	}
	return 0
}

// WrittenAtReplicas are transactions that replicas in rotation gave themselves and that the master did not have when it
// was last seen. The master acknowledged none of them.
func (p *Assessment) WrittenAtReplicas() (set GTIDSet) {
	master := p.seen[p.master.Name].facts
	if master == nil || master.Link != nil || !master.Executed.Contains(p.Chain.known()) || master.UUID != p.master.UUID {
		return set
	}
	for _, s := range p.Chain.Servers {
		if f := p.seen[s.Name].facts; f != nil && s.Standing == In && s.Name != p.master.Name {
			set = set.Union(f.Executed.OfServer(f.UUID).Minus(master.Executed))
		}
	}
	return set.Minus(p.Chain.Burning).Minus(p.Chain.Burned)
}

// doubted says that the server has GTIDs that were taken out of use while it was away, and has not shown
// what it holds under them: with rows there, it would as master have what no other server knows.
func (s *seen) doubted() bool { return !s.facts.Held().Common(s.server.Doubt).Empty() }

// Doubted says so of the named server: it has to show it before it is opened.
func (p *Assessment) Doubted(name string) bool {
	s := p.seen[name]
	return s != nil && s.facts != nil && s.doubted()
}

// tooFewToRevoke says why acknowledged writes may be out of a failover's reach, empty when they are not.
func (p *Assessment) tooFewToRevoke() string { return cmp.Or(p.ackedElsewhere(), p.awaited()) }

// awaited names the ackers without which no promotion is possible, when too few of them answer.
func (p *Assessment) awaited() string {
	need := p.Chain.RevokeNeeded()
	var absent []string
	for _, acker := range p.Chain.Ackers {
		if how := p.absent(acker); how != "" {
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
	return fmt.Sprintf("acknowledged writes may be at %s alone: %d of %d ackers must answer", strings.Join(absent, ", "),
		need, len(p.Chain.Ackers))
}

// absent says why an acker could not be revoked and fed from now, empty when it could.
func (p *Assessment) absent(acker string) string {
	s := p.seen[acker]
	switch {
	case s == nil:
		return "not in the chain any more"
	case s.server.Standing != In:
		return string(s.server.Standing)
	case !s.up():
		return s.contacts(p.Watchers)
	case p.Fails(acker, ReqHasData):
		return p.failed(acker, ReqHasData).Found
	case !p.vouches(acker):
		return "it " + s.server.Unvouched()
	}
	return ""
}

// incomplete says what keeps the server from being brought to hold everything
// that the ackers hold, empty when nothing does.
func (p *Assessment) incomplete(s *seen) string {
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if a == nil || a == s || !a.up() || a.facts == nil || a.server.Standing != In {
			continue
		}
		gone := p.Chain.TakenBack(*a.facts)
		missing := a.facts.Held().Minus(s.facts.Held()).Minus(gone)
		switch {
		case missing.Empty():
		case p.Untrusted(acker) != nil && !missing.Minus(p.executed(s)).Empty():
			return fmt.Sprintf("%s lacks %d transactions that acker %s cannot pass on (%s)", s.server.Name, missing.Count(), acker,
				p.Untrusted(acker))
		case a.broken() && !missing.Minus(p.executed(s)).Empty():
			return fmt.Sprintf("%s lacks %d transactions that acker %s received and cannot apply: %s", s.server.Name, missing.Count(),
				acker, a.facts.Link.SQLError)
		case !a.facts.Purged.Minus(s.facts.Held()).Minus(gone).Empty() && !missing.Minus(p.executed(s, a)).Empty():
			return fmt.Sprintf("%s lacks transactions that acker %s has purged from its binary log", s.server.Name, acker)
		}
	}
	return ""
}

// TakenBack is what the server cut off its own binary log, and had committed all the same. No other server can get it,
// and none has to: nobody acknowledged it.
func (c Chain) TakenBack(f Facts) GTIDSet { return f.Purged.Common(c.Retired).OfServer(f.UUID) }

// executed is what the survivors in rotation have executed that the server can be fed
// from, but for those left out.
func (p *Assessment) executed(target *seen, but ...*seen) GTIDSet {
	var set GTIDSet
	for _, o := range p.feeders(target) {
		if !slices.Contains(but, o) {
			set = set.Union(o.facts.Executed)
		}
	}
	return set
}

// Reusable says that the server was rebuilt and would give GTIDs again that stood
// for its errant transactions: it must not be master yet.
func (p *Assessment) Reusable(name string) bool { return !p.givesAgain(name).Empty() }

// givesAgain are the GTIDs that make a server Reusable. What it holds, it does not give.
func (p *Assessment) givesAgain(name string) GTIDSet {
	if facts, _ := p.Facts(name); facts != nil { // the journal may not have heard yet that its UUID is a new one
		return p.Chain.Retired.OfServer(facts.UUID).Minus(facts.Executed)
	}
	if s, known := p.Chain.Server(name); known && s.UUID != "" {
		return p.Chain.Retired.OfServer(s.UUID)
	}
	return GTIDSet{}
}

// LacksBurned says that the server has not received that GTIDs of its own were taken out of use. As master it would give
// them again.
func (p *Assessment) LacksBurned(name string) bool {
	facts, _ := p.Facts(name)
	return facts != nil && !p.Chain.Burned.OfServer(facts.UUID).Minus(facts.Held()).Empty()
}

// broken says that the server's applier stopped with an error.
func (s *seen) broken() bool { return s.facts.Link != nil && s.facts.Link.SQLError != "" }

// stuck is how many transactions the server received and cannot apply.
func (s *seen) stuck() int64 {
	if !s.broken() {
		return 0
	}
	return s.facts.Held().Minus(s.facts.Executed).Count()
}

// pinned says that the server would lose its relay log if it changed its source: it can neither execute nor keep it.
func (s *seen) pinned() bool { return s.stuck() > 0 && !s.facts.Link.Movable() }

// delayed says that the server holds each transaction back on purpose.
func (s *seen) delayed() bool { return s.facts.Link != nil && s.facts.Link.Delay > 0 }

// Stuck says that the named server received transactions that it cannot apply.
func (p *Assessment) Stuck(name string) bool {
	s := p.seen[name]
	return s != nil && s.facts != nil && s.stuck() > 0
}

// Target is the server to promote now, or why there is none.
func (p *Assessment) Target() (string, string) {
	s, why := p.target()
	if s == nil {
		return "", why
	}
	return s.server.Name, ""
}

// Fullest is the heir that answers and holds most of what the master was seen to have committed, for a promotion that
// accepts loss: one in rotation that meets the requirements, else one that does not, else one in quarantine whose data is
// sound. Empty when none answers.
func (p *Assessment) Fullest() string {
	best, most, bestRank := "", int64(0), -1
	for _, heir := range p.Chain.heirs() {
		s, rank := p.seen[heir.Name], 0
		switch {
		case !s.up() || !p.Sound(heir.Name) || p.Unable(heir.Name, AsMaster) != nil:
			continue
		case heir.Standing == In && p.Barred(heir.Name, AsMaster) == nil:
			rank = 2
		case heir.Standing == In:
			rank = 1
		}
		if n := s.facts.Held().Count(); rank > bestRank || rank == bestRank && n > most {
			best, most, bestRank = heir.Name, n, rank
		}
	}
	return best
}

// second is the slave that should be the candidate for this master, by what the journal knows.
func (c Chain) second(master Server) (Server, bool) {
	return c.bestSlave(master, func(s Server) bool { return !s.Barred.Has(commits) && s.Suspect == nil && s.Promote != PromoteNever })
}

// bestSlave is, of the slaves in rotation that may, the first that the inventory prefers, else the first in another zone
// than the master, else the first.
func (c Chain) bestSlave(master Server, may func(Server) bool) (best Server, found bool) {
	for _, s := range c.Servers {
		if s.Seat == Slave && s.Standing == In && s.Name != master.Name && (!found || s.rankBeside(master) > best.rankBeside(master)) && may(s) {
			best, found = s, true
		}
	}
	return best, found
}

func (s Server) rankBeside(master Server) int {
	if s.Zone != master.Zone {
		return 2*s.preference() + 1
	}
	return 2 * s.preference()
}
