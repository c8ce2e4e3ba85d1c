package topology

import (
	"fmt"
	"slices"
	"time"
)

// Lag cannot tell a slow candidate from a busy master: under a throttle every replica keeps up, and a slave gets only what the candidate
// has executed. Idle time can. All replicas execute the same transactions, so one whose applier has nothing to do at two probes of three
// could execute three times as many. Where all replicas are alike, an applier is idle no more often than the candidate's.

// Slowdown is what the leader has measured while flow control delayed commits. A new leader measures again.
type Slowdown struct {
	// Candidate is the server that the commits were delayed for.
	Candidate string `json:"candidate,omitempty"`
	// Faster lists the replicas that proved to be at least three times as fast.
	Faster []string `json:"faster,omitempty"`
	// Lasting is true if the delay has lasted for longer than a burst of writes, and Severe if it took most of the master's rate that long.
	Lasting bool `json:"lasting,omitempty"`
	Severe  bool `json:"severe,omitempty"`
	// SeatMoved is true if a slow candidate lost its seat within seatHoldDown.
	SeatMoved bool `json:"seatMoved,omitempty"`
	// BackedUp is true while flow control pauses, because its delay has made sessions back up at the master.
	BackedUp bool `json:"backedUp,omitempty"`
}

const (
	// fasterAfter is how long a replica must be idle beside a busy candidate. That is a dozen probes at least, which chance does not explain.
	fasterAfter = 12 * time.Second
	// lastingAfter is longer than a burst of writes.
	lastingAfter = 20 * time.Second
	// seatHoldDown keeps the seat from wandering when the slowness comes with it, as with reports that run at the candidate.
	seatHoldDown = time.Hour
)

// evidence sums up the time for and against a finding. Time against it counts twice. The finding holds from when the sum is complete until
// it is used up, so that one probe neither makes nor ends it.
type evidence struct {
	sum   time.Duration
	holds bool
}

// add counts the time d for the finding or against it. need is the sum that proves it.
func (e *evidence) add(supports bool, d, need time.Duration) {
	if !supports {
		d *= -2
	}
	e.sum = min(max(e.sum+d, 0), need)
	e.holds = e.sum == need || e.holds && e.sum > 0
}

// SlowdownMeter measures a Slowdown, by the leader's clock.
type SlowdownMeter struct {
	epoch           uint64
	candidate       string
	at, seatMovedAt time.Time
	lasting, severe evidence
	replicas        map[string]idleMeter // by name
}

// idleMeter has the evidence that one replica is faster than the candidate.
type idleMeter struct {
	evidence
	at time.Time // the time of the latest probe that was counted
}

// Observe returns the Slowdown after one more tick. flow has seen the same assessment.
func (m *SlowdownMeter) Observe(p *Assessment, flow *Flow) Slowdown {
	candidate, _ := p.Chain.At(Candidate)
	if m.replicas == nil || m.epoch != p.Chain.Epoch { // a promotion may give the seat to a server that has lost it
		*m = SlowdownMeter{epoch: p.Chain.Epoch, replicas: map[string]idleMeter{}}
	}
	if candidate.Name != m.candidate {
		if len(m.faster(p.Chain)) > 0 {
			m.seatMovedAt = p.Now
		}
		*m = SlowdownMeter{epoch: m.epoch, candidate: candidate.Name, at: p.Now, seatMovedAt: m.seatMovedAt, replicas: map[string]idleMeter{}}
	}
	passed := min(p.Now.Sub(m.at), time.Second) // a step of a plan may take long, and nothing was seen meanwhile
	m.at = p.Now
	m.lasting.add(flow.Delay > 0, passed, lastingAfter)
	m.severe.add(flow.severe(), passed, lastingAfter)
	for _, s := range p.Chain.Servers {
		if s.Seat == Slave || s.Seat == Dump {
			m.replicas[s.Name] = m.replicas[s.Name].observe(p, p.seen[s.Name], flow)
		}
	}
	return Slowdown{Candidate: m.candidate, Faster: m.faster(p.Chain), Lasting: m.lasting.holds, Severe: m.severe.holds,
		SeatMoved: !m.seatMovedAt.IsZero() && p.Now.Sub(m.seatMovedAt) < seatHoldDown}
}

// faster returns the servers that proved to be faster than the candidate, in the order of the chain.
func (m *SlowdownMeter) faster(c Chain) (names []string) {
	for _, s := range c.Servers {
		if m.replicas[s.Name].holds {
			names = append(names, s.Name)
		}
	}
	return names
}

// observe returns m with the latest probe of the replica s counted. A replica that leaves rows or syncs out has less to do, and proves
// nothing. Nor does one that is idle because it receives too little.
func (m idleMeter) observe(p *Assessment, s *serverState, flow *Flow) idleMeter {
	if s.server.Standing != In || !s.hasRecentFacts() || s.facts.Link == nil || p.weakness(s.server.Name, commitRoles) != nil {
		return idleMeter{}
	}
	at := p.Now.Add(-s.factsAge.Std())
	passed := min(at.Sub(m.at), time.Second)
	if passed < flowWindow/4 { // the same probe again
		return m
	}
	m.at = at
	switch link := s.facts.Link; {
	case flow.Delay == 0 || link.IO != On || link.SQL != On || !s.facts.Executed.Contains(link.Received):
		m.add(false, passed, fasterAfter)
	case flow.outrunBy(s.facts):
		m.add(true, passed, fasterAfter)
	}
	return m
}

// relief returns the slave that takes the seat of a slow candidate. If there is none, why is the reason.
func (p *Assessment) relief(candidate Server) (slave Server, why string) {
	faster := joinNames(p.Slowdown.Faster)
	slave, found := p.Chain.bestSlave(p.master, func(s Server) bool {
		// A failover would still go to a preferred server, and candidate-same-zone would move the seat back.
		sameZone := s.Zone != "" && s.Zone == p.master.Zone && candidate.Zone != "" && candidate.Zone != p.master.Zone
		return slices.Contains(p.Slowdown.Faster, s.Name) && p.mayBeCandidate(s) && s.promoteRank() >= candidate.promoteRank() && !sameZone &&
			!p.inBackoff(RuleCandidateSlow, s.Name)
	})
	switch {
	case faster == "":
		return Server{}, "No other replica is seen to be faster"
	case !found:
		return Server{}, fmt.Sprintf("The faster %s may not take its seat", faster)
	case p.Slowdown.SeatMoved:
		return Server{}, slave.Name + " is faster, but the seat has moved for this reason within the last hour"
	}
	return slave, ""
}

// slowedBy returns the candidate if the Slowdown is about it, and flow control still applies.
func (p *Assessment) slowedBy() (Server, bool) {
	candidate, _ := p.Chain.At(Candidate)
	facts, _ := p.PacedCandidate()
	return candidate, facts != nil && candidate.Name == p.Slowdown.Candidate
}

// candidateSlow matches if commits are delayed for the candidate alone, and a faster slave can take its seat.
func candidateSlow(p *Assessment) (ruleMatch, bool) {
	candidate, ok := p.slowedBy()
	if !ok || len(p.Slowdown.Faster) == 0 || p.masterFacts().CommitDelay.Throttle() == 0 {
		return ruleMatch{}, false
	}
	slave, why := p.relief(candidate)
	return ruleMatch{server: slave.Name, why: fmt.Sprintf("flow control delays commits for candidate %s, and slave %s is mostly idle with "+
		"the same transactions: it takes the seat", candidate.Name, slave.Name)}, why == ""
}

// commitsThrottled matches if flow control delays commits for a slow candidate that no slave relieves.
func commitsThrottled(p *Assessment) (ruleMatch, bool) {
	candidate, ok := p.slowedBy()
	if !ok || !p.Slowdown.Severe && !(p.Slowdown.Lasting && len(p.Slowdown.Faster) > 0) {
		return ruleMatch{}, false
	}
	_, why := p.relief(candidate)
	failover := "no failover is possible now"
	if took, server := p.FailoverTime(); server != "" {
		if next := p.Chain.NextAcker(); next != "" { // as readiness counts: the next acker acknowledges once it has received everything
			receiving, _ := p.ReceiveTimeUnder(candidate.Name, next)
			took += receiving
		}
		failover = fmt.Sprintf("a failover would stop writes for about %s", took.Std().Round(100*time.Millisecond))
	}
	return ruleMatch{server: candidate.Name, why: fmt.Sprintf("flow control delays commits at %s by %s, for candidate %s is too slow: "+
		"it is %s behind (maxApplyLag: %s), and %s. %s", p.master.Name, p.masterFacts().CommitDelay.Throttle().Round(time.Millisecond),
		candidate.Name, p.seen[candidate.Name].facts.Link.Behind.Std().Round(100*time.Millisecond), p.Chain.InForce().MaxApplyLag, failover,
		why)}, why != ""
}
