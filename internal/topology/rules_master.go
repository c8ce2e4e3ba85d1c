package topology

import (
	"cmp"
	"fmt"
	"time"
)

// secondMaster matches a writable server that is not the master, and must be fenced.
func secondMaster(p *Assessment) (found, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == p.master.Name || s.Standing == Maintenance || p.backsOff(RuleSecondMaster, s.Name) || !seen.up() || seen.facts == nil ||
			p.mayBeMaster(seen) || !seen.facts.Open() {
			continue
		}
		return found{server: s.Name, why: fmt.Sprintf("%s is writable, but %s is the master of epoch %d", s.Name, p.master.Name,
			p.Chain.Epoch)}, true
	}
	return found{}, false
}

// fenceUnfinished matches a server that a fence left in offline mode. It comes before the rules for a dead master, because a failover may
// need that server. A failover that does not need it goes first.
func fenceUnfinished(p *Assessment) (found, bool) {
	f, ok := p.halfFenced()
	if _, _, dead := p.dead(); ok && dead {
		heir, _ := p.target()
		return f, heir == nil
	}
	return f, ok
}

func (p *Assessment) halfFenced() (found, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if (s.Name == p.master.Name && s.Name != p.Chain.Fencing) || s.Standing == Maintenance || p.backsOff(RuleFenceUnfinished, s.Name) {
			continue
		}
		if seen.offline > 0 && !seen.up() {
			return found{server: s.Name, why: fmt.Sprintf("%s is in offline mode: its fence was not finished", s.Name)}, true
		}
		if f := seen.facts; seen.up() && f != nil && f.Offline && !f.SuperReadOnly {
			return found{server: s.Name, why: fmt.Sprintf("%s is in offline mode and not closed: its fence was not finished", s.Name)}, true
		}
	}
	return found{}, false
}

// refusedTimeout is how recently a replica must have heard the master to contradict watchers whose connections are refused: a little over
// two heartbeats. A link breaks when mysqld dies, so a live one means that only the watchers are locked out.
const refusedTimeout = Duration(1200 * time.Millisecond)

// dead reports in ok whether the master counts as dead, with the evidence. certain is true if it refuses connections, false if it
// is only silent.
func (p *Assessment) dead() (certain bool, why string, ok bool) {
	m := p.seen[p.master.Name]
	if p.masterRefused() {
		if agree, how := p.replicasAgree(refusedTimeout); agree {
			return true, fmt.Sprintf("%s is %s; %s", p.master.Name, m.contacts(p.Watchers), how), true
		}
	}
	if p.masterMissed() && m.unanswered >= p.Chain.Policy.DeadAfter {
		if agree, how := p.cutOff(); agree {
			return false, fmt.Sprintf("%s is %s for %s; %s", p.master.Name, m.contacts(p.Watchers),
				m.unanswered.Std().Round(10*time.Millisecond), how), true
		}
	}
	return false, "", false
}

// cutOff reports whether the replicas confirm that a silent master is lost: all of them lost it, or so many ackers that it cannot
// commit, even if others still hear it. An acker with semi-sync off, such as one that was being dropped, acknowledges nothing.
func (p *Assessment) cutOff() (bool, string) {
	timeout := p.Chain.Policy.LinkDeadAfter
	agree, how := p.replicasAgree(timeout)
	if agree || p.Chain.AcksAtMaster() == 0 {
		return agree, how
	}
	var lost, off []string
	elsewhere := 0 // ackers that replicate from another server, as after a plan that was given up
	for _, name := range p.Chain.Ackers {
		a := p.seen[name]
		_, known := p.stillHears(a, timeout)
		switch {
		case !known:
		case !p.follows(a, p.master):
			elsewhere++
		case a.facts.Link.IO != Off && a.facts.Link.Silence >= timeout && !a.tellsLate(timeout):
			lost = append(lost, name)
		case !a.facts.ReplicaSemiSync:
			off = append(off, name)
		}
	}
	if len(lost) == 0 || len(lost)+len(off)+elsewhere < p.Chain.RevokeNeeded() {
		return false, how
	}
	how = fmt.Sprintf("its ackers {%s} lost it too", join(lost))
	if len(off) > 0 {
		how += fmt.Sprintf(", and {%s} have semi-sync off", join(off))
	}
	return true, how
}

// deadNoReplicas reports whether the watchers have lost the master while no direct replica answers to confirm it.
func (p *Assessment) deadNoReplicas() (string, bool) {
	m := p.seen[p.master.Name]
	if !p.masterRefused() && (!p.masterMissed() || m.unanswered < p.Chain.Policy.DeadAfter) {
		return "", false
	}
	for _, r := range p.directReplicas() {
		if r.up() {
			return "", false
		}
	}
	return fmt.Sprintf("%s is %s and no direct replica answers", p.master.Name, m.contacts(p.Watchers)), true
}

// deadBut wraps a rule's condition so that it matches only while the master is dead.
func deadBut(when func(*Assessment) (found, bool)) func(*Assessment) (found, bool) {
	return func(p *Assessment) (found, bool) {
		_, how, dead := p.dead()
		if !dead {
			how, dead = p.deadNoReplicas()
		}
		if !dead {
			return found{}, false
		}
		f, ok := when(p)
		f.server, f.cause = p.master.Name, cmp.Or(f.cause, f.why)
		f.why = how + ", but " + f.why
		return f, ok
	}
}

// noTarget matches if no server can be promoted, or no replica can confirm that the master is dead.
func noTarget(p *Assessment) (found, bool) {
	target, why := p.target()
	cause := cmp.Or(p.ackedElsewhere(), p.awaited(), why)
	if _, _, confirmed := p.dead(); why == "" && !confirmed {
		cause = "no replica of " + p.master.Name + " answers, which could confirm that it is dead"
		why = "only a direct replica can confirm that it is dead. Otherwise " + target.server.Name + " could be promoted"
	}
	return found{why: why, cause: cause}, why != ""
}

// noWholeTarget matches if a server could be promoted, but committed transactions are on no server that answers. While a silent server
// may still hold them, noTarget matches instead and waits.
func noWholeTarget(p *Assessment) (found, bool) {
	if p.Chain.Policy.Durability == Async {
		return found{}, false
	}
	if _, why := p.target(); why != "" {
		return found{}, false
	}
	missing := p.missingEverywhere()
	return found{why: fmt.Sprintf("no server that answers holds %d transactions that %s had committed: %s", missing.Count(),
		p.master.Name, missing)}, !missing.Empty()
}

func (p *Assessment) inHoldDown() bool {
	last := p.Chain.Last
	return last != nil && last.Kind == "failover" && p.Now.Sub(last.At).Abs() < p.Chain.Policy.HoldDown.Std()
}

// canFailOver reports whether a server could be promoted now without an operator's consent.
func (p *Assessment) canFailOver() bool {
	target, _ := p.target()
	return target != nil && p.missingEverywhere().Empty() && p.dropsTooMuch() == ""
}

// heldDown matches a silent or hanging master during the hold-down that follows a failover.
func heldDown(p *Assessment) (found, bool) {
	if !p.inHoldDown() {
		return found{}, false
	}
	certain, how, dead := p.dead()
	if !dead {
		how, dead = p.hangs()
	}
	if !dead || certain {
		return found{}, false
	}
	return found{server: p.master.Name,
		why: fmt.Sprintf("%s; the last failover was %s ago, less than the hold-down of %s: kill %s for certain, or wait",
			how, p.Now.Sub(p.Chain.Last.At).Round(time.Second), p.Chain.Policy.HoldDown, p.master.Name)}, true
}

func masterDead(p *Assessment) (found, bool) {
	certain, how, dead := p.dead()
	return found{server: p.master.Name, why: how}, dead && certain
}

// masterSilent matches a master that counts as dead because it does not answer, although it refuses no connection.
func masterSilent(p *Assessment) (found, bool) {
	certain, how, dead := p.dead()
	return found{server: p.master.Name, why: how}, dead && !certain
}

func masterHanging(p *Assessment) (found, bool) {
	how, ok := p.hangs()
	return found{server: p.master.Name, why: how}, ok
}

// hangs reports whether the write probes have hung for HangAfter while another server could be promoted, with the evidence. No
// commit may be waiting for an acknowledgement, since that is not the master's fault.
func (p *Assessment) hangs() (string, bool) {
	m, hang := p.seen[p.master.Name], p.Chain.Policy.HangAfter
	if p.Chain.Policy.WriteProbe == 0 || hang == 0 || m.hanging < hang || !p.hangsAlone() {
		return "", false
	}
	if !p.canFailOver() {
		return "", false
	}
	return fmt.Sprintf("%s answers, but commits nothing for %s, and no acknowledgement is waited for", p.master.Name,
		m.hanging.Std().Round(100*time.Millisecond)), true
}

// hangsAlone reports whether the writable master's commits are not waiting for ackers. A stuck disk can block status probes too,
// as at a new master whose old link is being stopped. Then it is enough that all ackers receive from it.
func (p *Assessment) hangsAlone() bool {
	if mf := p.masterFacts(); mf != nil {
		return mf.Open() && mf.Source.Waiting == 0
	}
	if m := p.seen[p.master.Name]; !m.up() || m.examined < p.Chain.Policy.HangAfter {
		return false // a probe may be under way
	}
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if !a.up() || a.facts == nil || a.facts.Link == nil || a.facts.Link.IO != On ||
			a.facts.Link.SourceAddr != p.master.Addr() || a.facts.Link.Silence > p.Chain.Policy.LinkDeadAfter {
			return false
		}
	}
	return len(p.Chain.Ackers) > 0
}

func commitsHanging(p *Assessment) (found, bool) {
	how := p.CommitsHang()
	if how == "" {
		return found{}, false
	}
	why := how + ": look whether its disk is full or stuck"
	if p.Chain.Policy.WriteProbe == 0 {
		why += ". With writeProbe in its policy, failoverd would fail over"
	}
	return found{server: p.master.Name, why: why}, true
}

// hangsAfter is the longest that a write probe takes at a healthy master.
const hangsAfter = Duration(2 * time.Second)

// CommitsHang returns the evidence that commits hang at the master although none waits for an acknowledgement, or "". One session is
// enough, of a client or a write probe: it stays in its commit after its client has gone.
func (p *Assessment) CommitsHang() string {
	m, mf := p.seen[p.master.Name], p.masterFacts()
	switch {
	case !m.up(), mf != nil && mf.Source.Waiting > 0 && m.factsAge <= looksTooOld:
		return ""
	case m.hanging >= min(hangsAfter, cmp.Or(p.Chain.Policy.HangAfter, hangsAfter)):
		return fmt.Sprintf("the write probes have hung at %s for %s", p.master.Name, m.hanging.Std().Round(100*time.Millisecond))
	case mf == nil || mf.HangingCommits == 0 || mf.Source.Waiting > 0:
		return ""
	case mf.HangingCommits == 1:
		return fmt.Sprintf("a commit has hung at %s for 5 s and more", p.master.Name)
	}
	return fmt.Sprintf("%d commits have hung at %s for 5 s and more", mf.HangingCommits, p.master.Name)
}

// Stalled returns how long commits at the master have waited for acknowledgements that do not come.
func (p *Assessment) Stalled() Duration { return p.seen[p.master.Name].stalled }

// masterSeenByReplicas matches if the watchers have lost the master but a replica still hears it.
func masterSeenByReplicas(p *Assessment) (found, bool) {
	m := p.seen[p.master.Name]
	if !p.masterMissed() || m.unanswered < p.Chain.Policy.DeadAfter {
		return found{}, false
	}
	for _, r := range p.directReplicas() {
		if hears, _ := p.stillHears(r, p.Chain.Policy.LinkDeadAfter); hears {
			return found{server: p.master.Name, why: fmt.Sprintf("%s is %s, but %s hears it: look at the network between the watchers and %s",
				p.master.Name, m.contacts(p.Watchers), r.server.Name, p.master.Addr())}, true
		}
	}
	return found{}, false
}

// masterSuspect matches a master that some watchers cannot reach, before it counts as dead.
func masterSuspect(p *Assessment) (found, bool) {
	m := p.seen[p.master.Name]
	// A minority that stays cut off must not hide the rules below.
	if m.missed() == 0 || (!p.masterMissed() && m.unanswered > 2*p.Chain.Policy.DeadAfter) {
		return found{}, false
	}
	_, how := p.replicasAgree(p.Chain.Policy.LinkDeadAfter)
	return found{server: p.master.Name, why: fmt.Sprintf("%s is %s for %s; %s", p.master.Name, m.contacts(p.Watchers),
		m.unanswered.Std().Round(10*time.Millisecond), how)}, true
}

// masterClosedToProbes matches a master that shows signs of life, but that no watcher can query.
func masterClosedToProbes(p *Assessment) (found, bool) {
	m := p.seen[p.master.Name]
	if m.answered > 0 || m.alive == 0 {
		return found{}, false
	}
	return found{server: p.master.Name, why: fmt.Sprintf("%s is %s: %s", p.master.Name, m.contacts(p.Watchers), m.lastErr)}, true
}

// ackerAhead returns the acker in rotation that has transactions which the closed master lacks and once had: those that it gave
// itself, and those that the journal names. Others never belonged to the chain, for example writes of an operator at a replica.
func (p *Assessment) ackerAhead() (*seen, GTIDSet) {
	mf := p.masterFacts()
	if mf == nil || mf.Open() {
		return nil, GTIDSet{}
	}
	for _, acker := range p.Chain.Ackers {
		a := p.seen[acker]
		if a == nil || !a.up() || a.server.Standing != In {
			continue
		}
		// Facts of the acker that are younger than the master's may hold what the master got since.
		facts := p.factsBeforeMaster(a)
		if facts == nil {
			continue
		}
		more := facts.Held().Minus(mf.Executed)
		if more = more.OfServer(cmp.Or(p.master.UUID, mf.UUID)).Union(more.Common(p.owed())); !more.Empty() {
			return a, more
		}
	}
	return nil, GTIDSet{}
}

// masterBehindAcker matches a restarted, read-only master that lacks transactions which an acker holds.
func masterBehindAcker(p *Assessment) (found, bool) {
	a, more := p.ackerAhead()
	if a == nil || p.seen[p.master.Name].ran { // a statement closed it, and it lacks nothing that it had
		return found{}, false
	}
	if t, _ := p.target(); t == nil { // any heir: it is fed from that acker
		return found{}, false
	}
	return found{server: p.master.Name, why: fmt.Sprintf("%s is read-only and lacks %d transactions that acker %s holds",
		p.master.Name, more.Count(), a.server.Name)}, true
}

// masterClosed matches a read-only master, unless it is kept so for a clone.
func masterClosed(p *Assessment) (found, bool) {
	mf := p.masterFacts()
	return found{server: p.master.Name, why: p.master.Name + " is the master and read-only"}, mf != nil && !mf.Open() && !p.closedForClone()
}

// masterAttached matches a master that still has a replication link, other than an operator's from outside the chain.
func masterAttached(p *Assessment) (found, bool) {
	mf := p.masterFacts()
	if mf == nil || mf.Link == nil || p.Chain.FedFromOutside(p.master, mf) {
		return found{}, false
	}
	return found{server: p.master.Name, why: fmt.Sprintf("%s is the master and still replicates from %s", p.master.Name,
		mf.Link.SourceAddr)}, true
}
