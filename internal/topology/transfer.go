package topology

import (
	"fmt"
	"slices"
	"time"
)

// Commits also wait while a large transaction is on its way to the ackers. A reconnect would make it start over, and another
// reader on the same line would halve its speed. So the ackers are left alone while bytes arrive, and a server relieves them only
// when it has more than they have. One that does not replicate from the master gets a trial, which ends unless it is much faster.

const (
	// TransferPause is how long a transfer still counts after its last byte. TCP pauses after losses, and the master needs a moment to
	// finish the commit.
	TransferPause = Duration(3 * time.Second)
	// trialAfter is how long commits wait for a large transaction to be transferred before another replica is tried as the acker.
	trialAfter = Duration(2 * time.Second)
	// fasterBy is how many times faster than the acker that replica must receive for the trial to go on. Replicas on one network link are
	// equally fast.
	fasterBy = 2
)

// receivesLargeTx reports whether the server is receiving a large transaction from the master, or began too recently for a rate to be
// measured.
func (p *Assessment) receivesLargeTx(s *serverState) bool {
	if !p.isReceiving(s) {
		return false
	}
	link := s.facts.Link
	return link.Inflow > 0 || link.Bytes > 0 && !link.Writing && link.Silence < TransferPause
}

// ackerAdvances reports whether an acker makes progress in receiving: a large transaction, or earlier ones that it lacks.
func (p *Assessment) ackerAdvances(name string) bool {
	s := p.seen[name]
	return p.receivesLargeTx(s) || !p.keepsUp(s) && s.facts.Link.Silence < TransferPause
}

// slowestTransfer returns the slowest acker if commits wait only because a large transaction is being transferred, and nil otherwise.
func (p *Assessment) slowestTransfer() (slowest *serverState) {
	if p.Stalled() == 0 {
		return nil
	}
	counted := p.ActiveAckers(p.Chain.Ackers, nil)
	for _, name := range counted {
		if s := p.seen[name]; p.receivesLargeTx(s) && (slowest == nil || s.facts.Link.Inflow < slowest.facts.Link.Inflow) {
			slowest = s
		}
	}
	if slowest == nil {
		return nil
	}
	working := slices.DeleteFunc(counted, func(name string) bool {
		return !p.receivesLargeTx(p.seen[name]) &&
			!p.overtook(p.seen[name], slowest)
	})
	if len(working) < p.Chain.AcksNeeded() {
		return nil
	}
	return slowest
}

// ReceivesLargeTransaction names the acker for whose receipt of a large transaction commits wait, or returns "".
func (p *Assessment) ReceivesLargeTransaction() string {
	if acker := p.slowestTransfer(); acker != nil {
		return acker.server.Name
	}
	return ""
}

// overtook reports whether the server has received from the master the whole transaction that acker is still receiving.
func (p *Assessment) overtook(s, acker *serverState) bool {
	return p.isReceiving(s) && !s.facts.Held().Minus(acker.facts.Held()).OfServer(p.master.UUID).Empty()
}

// rescueFromTransfer returns the change that adds an acker which already has the large transaction that acker is still receiving. The
// string is the reason for the change.
func (p *Assessment) rescueFromTransfer(acker *serverState) (AckerChange, string) {
	stand, _ := p.BestAcker(Ordinary, func(name string) bool {
		return !p.Chain.IsAcker(name) && p.overtook(p.seen[name], acker) && !p.inBackoff(RuleAckersLost, name)
	})
	if stand == "" {
		return AckerChange{}, ""
	}
	return AckerChange{Grow: []string{stand}, Acks: p.Chain.AcksNeeded()},
		fmt.Sprintf("%s. %s has it already, and takes over acknowledging", p.describeTransfer(acker), stand)
}

// describeTransfer returns a sentence that says how long commits have waited for a large transaction, and how fast acker receives it.
func (p *Assessment) describeTransfer(acker *serverState) string {
	return fmt.Sprintf("commits at %s have waited for %s: acker %s receives a large transaction at %d kB/s", p.master.Name,
		formatLong(p.Stalled()), acker.server.Name, acker.facts.Link.Inflow/1000)
}

// ackerSlow matches if commits wait for a large transaction to reach the acker, and another replica may be faster.
func ackerSlow(p *Assessment) (ruleMatch, bool) {
	acker := p.slowestTransfer()
	if acker == nil || p.Stalled() < trialAfter || slices.Contains(p.Backoffs.AckerTried, p.master.Name) {
		return ruleMatch{}, false
	}
	other, _ := p.BestAcker(Ordinary, func(name string) bool {
		if link := p.seen[name].facts.Link; link != nil && link.ApplierStopped() { // the plan would start it
			return false
		}
		return !p.Chain.IsAcker(name) && !p.follows(p.seen[name], p.master) && !p.inBackoff(RuleAckerSlow, name)
	})
	return ruleMatch{server: other, why: fmt.Sprintf("%s. %s replicates from %s for as long as it is much faster", p.describeTransfer(acker),
		other,
		p.master.Name)}, other != ""
}

// onTrial reports whether a replica that is being tried as a faster acker should stay on the master: it may get the large transaction
// before the acker does.
func (p *Assessment) onTrial(s *serverState) bool {
	acker := p.slowestTransfer()
	if acker == nil || !s.up() || !p.follows(s, p.master) {
		return false
	}
	inflow := s.facts.Link.Inflow
	return inflow == 0 || inflow >= fasterBy*acker.facts.Link.Inflow || p.overtook(s, acker)
}
