package topology

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Resort says how much a chain gives up when a server acknowledges for it. A server is chosen only where nothing less will do.
type Resort int

// The resorts, the least first.
const (
	Ordinary  Resort = iota // nothing
	Makeshift               // commits wait for it at first, or its applier may stop
	Unfit                   // the product is unprotected
	Untrusted               // a failover needs a person's consent
)

// ackerDrawback is a reason to prefer another server as an acker.
type ackerDrawback struct {
	resort Resort
	has    func(p *Assessment, s *serverState) bool
	// says completes the verdict that chooses such a server. It is nil if there is nothing to explain.
	says func(p *Assessment, name string) string
}

// ackerDrawbacks ranks the servers that could acknowledge, the worst drawback first. The next row decides between servers that are
// alike so far, and in the end the order of the chain.
var ackerDrawbacks = []ackerDrawback{
	{Untrusted, func(_ *Assessment, s *serverState) bool { return s.server.Standing == Quarantined },
		func(*Assessment, string) string {
			return "acknowledges although it is quarantined, because no other server can"
		}},
	{Untrusted, func(p *Assessment, s *serverState) bool { return s.server.Standing == Quarantined && !p.isReceiving(s) }, nil},
	{Unfit, func(p *Assessment, s *serverState) bool { return p.barredIgnoringSeries(s.server.Name, AsAcker) }, inSpiteOfRequirement},
	{Makeshift, func(p *Assessment, s *serverState) bool { return p.IsFallback(s.server.Name) }, inSpiteOfRequirement},
	{Makeshift, func(p *Assessment, s *serverState) bool { return p.isFarBehind(s) },
		func(*Assessment, string) string {
			return "receives again and acknowledges, because no other server can; its applier stays as it is"
		}},
	{Ordinary, func(p *Assessment, s *serverState) bool { return s.pinnedToSource() && !p.follows(s, p.master) }, nil},
	{Ordinary, func(p *Assessment, s *serverState) bool { return p.weakness(s.server.Name, AsAcker) != nil }, nil},
	{Ordinary, func(p *Assessment, s *serverState) bool { // a failover would wait for its relay log
		link := s.facts.Link
		return link != nil && (link.HoldsBack() || link.SQLError != "" || link.Drain >= p.Chain.Policy.slowFailover())
	}, nil},
	{Ordinary, func(p *Assessment, s *serverState) bool { return !p.hearsMaster(s) }, nil},
	{Ordinary, func(_ *Assessment, s *serverState) bool { return s.server.Seat == Dump }, nil},
	{Ordinary, func(_ *Assessment, s *serverState) bool { return s.server.Seat != Candidate }, nil},
}

func inSpiteOfRequirement(p *Assessment, name string) string {
	return fmt.Sprintf("acknowledges because no other server can, in spite of %s", p.Barred(name, AsAcker))
}

// BestAcker returns the best server to acknowledge for the master among those for which may returns true, or "". It has no drawback
// beyond the resort limit. does says what the server will do, for a verdict.
func (p *Assessment) BestAcker(limit Resort, may func(name string) bool) (best, does string) {
	bestRank := 0
	for _, server := range p.Chain.Servers {
		s := p.seen[server.Name]
		if !p.couldAck(s) || !may(server.Name) {
			continue
		}
		has := make([]bool, len(ackerDrawbacks))
		for i, d := range ackerDrawbacks {
			has[i] = d.has(p, s)
		}
		worst, rank := slices.Index(has, true), rankOf(has...)
		if worst >= 0 && ackerDrawbacks[worst].resort > limit || best != "" && rank >= bestRank {
			continue
		}
		if best, bestRank, does = server.Name, rank, "takes over acknowledging"; worst >= 0 && ackerDrawbacks[worst].says != nil {
			does = ackerDrawbacks[worst].says(p, best)
		}
	}
	return best, does
}

// couldAck reports whether the server could acknowledge for the master at all, once it replicates from the master.
func (p *Assessment) couldAck(s *serverState) bool {
	name := s.server.Name
	switch {
	case name == p.master.Name || !s.up() || s.facts == nil || p.Missed(name) || p.IsStopping(name) || p.uselessAcker(name):
		return false
	case s.server.Standing == Quarantined: // if the master has lost commits, the two would go on without them
		return p.referenceFacts() != nil && (p.isReceiving(s) || p.attachable(s))
	}
	return s.server.Standing == In && (p.isReceiving(s) || p.lacksPurged(s).Empty())
}

// standIn returns the best server to acknowledge instead of those that are lost, or of the one that is leaving.
func (p *Assessment) standIn(limit Resort, leaving string) (best, does string) {
	return p.BestAcker(limit, func(name string) bool {
		s := p.seen[name]
		switch {
		case name == leaving || p.inBackoff(RuleAckersLost, name):
			return false
		case p.Chain.IsAcker(name): // it is in the set, and only has to be attached again
			return s.server.Standing == Quarantined && !p.acknowledges(name)
		}
		return !p.isFarBehind(s) || !p.catchesUp(s, leaving)
	})
}

// catchesUp reports whether a replica that is far behind comes nearer by itself: it was not stopped, and its source stays.
func (p *Assessment) catchesUp(s *serverState, leaving string) bool {
	link := s.facts.Link
	if link == nil {
		return true
	}
	source := p.byAddr(link.SourceAddr)
	orphaned := source != nil && source.server.Name != p.master.Name && (source.server.Name == leaving || p.Missed(source.server.Name))
	return !orphaned && !link.ApplierStopped()
}

// lacksPurged returns the transactions that the server lacks and the master has in no binary log. The master refuses such a replica.
func (p *Assessment) lacksPurged(s *serverState) gtidset.Set {
	mf := p.masterFacts()
	if mf == nil {
		return gtidset.Set{}
	}
	return mf.Purged.Minus(s.facts.Held())
}

// attachable reports whether a quarantined server can be made to replicate from the master again, as after a rebuild or an aborted failover
// ended its link. MySQL refuses a replica that has more of the source's own transactions than the source.
func (p *Assessment) attachable(s *serverState) bool {
	mf := p.masterFacts()
	if s.facts.Open() || s.facts.cloneUnfinished() || s.unappliable() > 0 || !mf.Executed.Contains(s.facts.Held().OfServer(mf.UUID)) {
		return false
	}
	unlogged := p.Unlogged(s.server.Name)
	return unlogged.Contains(p.lacksPurged(s)) && mf.Executed.Minus(s.facts.Held()).Minus(unlogged).Count() <= MaxAckerBacklog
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

// rankOf orders choices by their drawbacks, the worst of which comes first. Lower is better.
func rankOf(drawbacks ...bool) (rank int) {
	for _, has := range drawbacks {
		if rank *= 2; has {
			rank++
		}
	}
	return rank
}
