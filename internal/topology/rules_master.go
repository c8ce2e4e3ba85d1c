package topology

import (
	"cmp"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// secondMaster matches a writable server that is not the master, and must be fenced.
func secondMaster(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == p.master.Name || s.Standing == Maintenance || p.inBackoff(RuleSecondMaster, s.Name) || !seen.up() || seen.facts == nil ||
			p.mayBeManualMaster(seen) || !seen.facts.Open() {
			continue
		}
		return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is writable, but %s is the master of epoch %d", s.Name, p.master.Name,
			p.Chain.Epoch)}, true
	}
	return ruleMatch{}, false
}

// fenceUnfinished matches a server that an unfinished fencing left in offline mode. It comes before the rules for a dead master, because a
// failover may need that server. A failover that does not need it goes first.
func fenceUnfinished(p *Assessment) (ruleMatch, bool) {
	f, ok := p.findHalfFenced()
	if _, _, dead := p.masterDeath(); ok && dead {
		heir, _ := p.chooseTarget()
		return f, heir == nil
	}
	return f, ok
}

// findHalfFenced finds a server that an unfinished fencing left in offline mode.
func (p *Assessment) findHalfFenced() (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if (s.Name == p.master.Name && s.Name != p.Chain.Fencing) || s.Standing == Maintenance || p.inBackoff(RuleFenceUnfinished, s.Name) {
			continue
		}
		if seen.offline > 0 && !seen.up() {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is in offline mode: its fence was not finished", s.Name)}, true
		}
		if f := seen.facts; seen.up() && f != nil && f.Offline && !f.SuperReadOnly {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is in offline mode and not closed: its fence was not finished", s.Name)}, true
		}
	}
	return ruleMatch{}, false
}

// refusedTimeout is how recently a replica must have heard the master to contradict watchers whose connections are refused: a little over
// two heartbeats. A link breaks when mysqld dies, so a live link means that only the watchers are locked out.
const refusedTimeout = Duration(1200 * time.Millisecond)

// masterDeath reports in ok whether the master counts as dead. why is the evidence. certain is true if it refuses connections, false if it
// is only silent.
func (p *Assessment) masterDeath() (certain bool, why string, ok bool) {
	m := p.seen[p.master.Name]
	if p.masterRefused() {
		if agree, how := p.replicasLostMaster(refusedTimeout); agree {
			return true, fmt.Sprintf("%s is %s; %s", p.master.Name, m.describeContacts(p.Watchers), how), true
		}
	}
	if p.masterMissed() && m.unanswered >= p.Chain.Policy.DeadAfter {
		if agree, how := p.masterCutOff(); agree {
			return false, fmt.Sprintf("%s is %s, for %s now; %s", p.master.Name, m.describeContacts(p.Watchers),
				m.unanswered.Std().Round(10*time.Millisecond), how), true
		}
	}
	return false, "", false
}

// masterCutOff reports whether the replicas confirm that a silent master is lost: either all of them lost it, or so many ackers did that
// the master cannot commit. The string gives the evidence. An acker with semi-sync off, such as one that was being dropped, acknowledges
// nothing.
func (p *Assessment) masterCutOff() (bool, string) {
	timeout := p.Chain.Policy.LinkDeadAfter
	agree, how := p.replicasLostMaster(timeout)
	if agree || p.Chain.AcksAtMaster() == 0 {
		return agree, how
	}
	var lost, off []string
	elsewhere := 0 // ackers that replicate from another server, as after a plan that was given up
	for _, name := range p.Chain.Ackers {
		a := p.seen[name]
		_, known := p.hearsSinceOutage(a, timeout)
		switch {
		case !known:
		case !p.follows(a, p.master):
			elsewhere++
		case a.facts.Link.IO != Off && a.facts.Link.Silence >= timeout && !a.heartbeatTooRare(timeout):
			lost = append(lost, name)
		case !a.facts.MayAcknowledge():
			off = append(off, name)
		}
	}
	if len(lost) == 0 || len(lost)+len(off)+elsewhere < p.Chain.RevokeNeeded() {
		return false, how
	}
	how = fmt.Sprintf("its ackers (%s) lost it too", joinNames(lost))
	if len(off) > 0 {
		how += fmt.Sprintf(", and semi-sync is off at %s", joinNames(off))
	}
	return true, how
}

// deadUnconfirmed reports whether the watchers have lost the master while no direct replica answers to confirm it. The string gives the
// evidence.
func (p *Assessment) deadUnconfirmed() (string, bool) {
	m := p.seen[p.master.Name]
	if !p.masterRefused() && (!p.masterMissed() || m.unanswered < p.Chain.Policy.DeadAfter) {
		return "", false
	}
	for _, r := range p.directReplicas() {
		if r.up() {
			return "", false
		}
	}
	return fmt.Sprintf("%s is %s and no direct replica answers", p.master.Name, m.describeContacts(p.Watchers)), true
}

// ifMasterDead wraps a rule's condition so that it matches only while the master is dead.
func ifMasterDead(when func(*Assessment) (ruleMatch, bool)) func(*Assessment) (ruleMatch, bool) {
	return func(p *Assessment) (ruleMatch, bool) {
		_, how, dead := p.masterDeath()
		if !dead {
			how, dead = p.deadUnconfirmed()
		}
		if !dead {
			return ruleMatch{}, false
		}
		f, ok := when(p)
		f.server, f.cause = p.master.Name, cmp.Or(f.cause, f.why)
		f.why = how + ", but " + f.why
		return f, ok
	}
}

// noTarget matches if no server can be promoted, or no replica can confirm that the master is dead.
func noTarget(p *Assessment) (ruleMatch, bool) {
	target, why := p.chooseTarget()
	cause := cmp.Or(p.whyAcksUnreachable(), p.missingAckers(), why)
	if why != "" {
		consent := p.ConsentNeeded()
		why = p.withStop(cmp.Or(consent, why))
		cause = cmp.Or(consent, cause)
	}
	if _, _, confirmed := p.masterDeath(); why == "" && !confirmed {
		cause = "no replica of " + p.master.Name + " answers, which could confirm that it is dead"
		why = "only a direct replica can confirm that it is dead. Otherwise " + target.server.Name + " could be promoted"
	}
	return ruleMatch{why: why, cause: cause}, why != ""
}

// noCompleteTarget matches if a server could be promoted, but committed transactions are missing from every server that answers. While a
// silent server may still hold them, noTarget matches instead and waits.
func noCompleteTarget(p *Assessment) (ruleMatch, bool) {
	if p.Chain.InForce().Durability == Async {
		return ruleMatch{}, false
	}
	if _, why := p.chooseTarget(); why != "" {
		return ruleMatch{}, false
	}
	missing := p.missingEverywhere()
	if missing.Empty() {
		return ruleMatch{}, false
	}
	return ruleMatch{why: cmp.Or(p.ConsentNeeded(), fmt.Sprintf("no server that answers holds %s that %s had committed: %s",
		Transactions(missing.Count()), p.master.Name, missing))}, true
}

// inHoldDown reports whether the last failover was less than Policy.HoldDown ago.
func (p *Assessment) inHoldDown() bool {
	last := p.Chain.Last
	return last != nil && last.Kind == "failover" && p.Now.Sub(last.At).Abs() < p.Chain.Policy.HoldDown.Std()
}

// canFailOver reports whether a server could be promoted now without an operator's consent.
func (p *Assessment) canFailOver() bool {
	target, _ := p.chooseTarget()
	return target != nil && p.missingEverywhere().Empty() && p.excessLoss() == ""
}

// masterHeldDown matches a silent or hanging master that is not replaced, because the last failover was less than Policy.HoldDown ago.
func masterHeldDown(p *Assessment) (ruleMatch, bool) {
	if !p.inHoldDown() {
		return ruleMatch{}, false
	}
	certain, how, dead := p.masterDeath()
	if !dead {
		how, dead = p.masterHangs()
	}
	if !dead || certain {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name,
		why: fmt.Sprintf("%s; the last failover was %s ago, less than the hold-down of %s: kill %s for certain, or wait",
			how, p.Now.Sub(p.Chain.Last.At).Round(time.Second), p.Chain.Policy.HoldDown, p.master.Name)}, true
}

// masterDead matches a master that is certainly dead, because it refuses connections.
func masterDead(p *Assessment) (ruleMatch, bool) {
	certain, how, dead := p.masterDeath()
	return ruleMatch{server: p.master.Name, why: how}, dead && certain
}

// masterSilent matches a master that counts as dead because it does not answer, although it refuses no connection.
func masterSilent(p *Assessment) (ruleMatch, bool) {
	certain, how, dead := p.masterDeath()
	return ruleMatch{server: p.master.Name, why: how}, dead && !certain
}

// masterHanging matches a master that counts as dead because its write probes hang.
func masterHanging(p *Assessment) (ruleMatch, bool) {
	how, ok := p.masterHangs()
	return ruleMatch{server: p.master.Name, why: how}, ok
}

// masterHangs reports whether the write probes have hung for HangAfter while another server could be promoted, with the evidence. No
// commit may be waiting for an acknowledgement, since that is not the master's fault. A master that still writes its binary log is slow,
// and does not hang. Where that cannot be seen, a person decides. A write probe that only waits for its turn does not hang: see Overload.
func (p *Assessment) masterHangs() (string, bool) {
	m, hang := p.seen[p.master.Name], p.Chain.Policy.HangAfter
	if p.Chain.InForce().WriteProbe == 0 || hang == 0 || m.hanging < hang || !p.hangsWithoutAckWait() {
		return "", false
	}
	if p.masterFlushes(hang) > 0 || p.flushUnknown() || !p.canFailOver() {
		return "", false
	}
	return fmt.Sprintf("%s answers, but commits nothing for %s, and no acknowledgement is waited for", p.master.Name,
		m.hanging.Std().Round(100*time.Millisecond)), true
}

// hangsWithoutAckWait reports whether the writable master's commits are not waiting for ackers. A stuck disk can block status probes too,
// as at a new master whose old link is being stopped. Without a probe, it is enough that all ackers receive from the master.
func (p *Assessment) hangsWithoutAckWait() bool {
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

// commitsHanging matches if commits hang at the master although none waits for an acknowledgement, as with a full disk.
func commitsHanging(p *Assessment) (ruleMatch, bool) {
	how := p.CommitsHang()
	if how == "" {
		return ruleMatch{}, false
	}
	if large := p.LargeCommit(); large != "" {
		return ruleMatch{server: p.master.Name, why: how + ": " + large + ". Writes go on when that is done"}, true
	}
	why := how + ": look whether its disk is full or stuck"
	if p.flushUnknown() {
		why += ". It may also be writing a large transaction: the instrument wait/io/file/sql/binlog is off, so failoverd does not fail over"
	} else if p.Chain.InForce().WriteProbe == 0 {
		why += ". With writeProbe in its policy, failoverd would fail over"
	}
	return ruleMatch{server: p.master.Name, why: why}, true
}

// maxWriteProbeTime is the longest that a write probe takes at a healthy master.
const maxWriteProbeTime = Duration(2 * time.Second)

// CommitsHang returns the evidence that commits hang at the master although none waits for an acknowledgement, or "". One session is
// enough, of a client or a write probe: a session stays in its commit after its client has gone.
func (p *Assessment) CommitsHang() string {
	m, mf := p.seen[p.master.Name], p.masterFacts()
	switch {
	case !m.up(), p.Overloaded() != "", mf != nil && mf.Source.Waiting > 0 && m.factsAge <= maxProbeAge:
		return ""
	case m.hanging >= min(maxWriteProbeTime, cmp.Or(p.Chain.Policy.HangAfter, maxWriteProbeTime)):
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
func masterSeenByReplicas(p *Assessment) (ruleMatch, bool) {
	m := p.seen[p.master.Name]
	if !p.masterMissed() || m.unanswered < p.Chain.Policy.DeadAfter {
		return ruleMatch{}, false
	}
	for _, r := range p.directReplicas() {
		if hears, _ := p.hearsSinceOutage(r, p.Chain.Policy.LinkDeadAfter); hears {
			return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s is %s, but %s hears it: look at the network between the watchers and %s",
				p.master.Name, m.describeContacts(p.Watchers), r.server.Name, p.master.Addr())}, true
		}
	}
	return ruleMatch{}, false
}

// masterSuspect matches a master that some watchers cannot reach, before it counts as dead.
func masterSuspect(p *Assessment) (ruleMatch, bool) {
	m := p.seen[p.master.Name]
	// A minority that stays cut off must not hide the rules below.
	if m.missed() == 0 || (!p.masterMissed() && m.unanswered > 2*p.Chain.Policy.DeadAfter) {
		return ruleMatch{}, false
	}
	_, how := p.replicasLostMaster(p.Chain.Policy.LinkDeadAfter)
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s is %s, for %s now; %s", p.master.Name, m.describeContacts(p.Watchers),
		m.unanswered.Std().Round(10*time.Millisecond), how)}, true
}

// masterClosedToProbes matches a master that shows signs of life, but that no watcher can query.
func masterClosedToProbes(p *Assessment) (ruleMatch, bool) {
	m := p.seen[p.master.Name]
	if m.answered > 0 || m.alive == 0 {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: p.master.Name + " is " + m.describeContacts(p.Watchers), detail: m.lastErr}, true
}

// ackerAhead returns an acker in rotation that holds transactions which the read-only master has lost, and those transactions. Only the
// master's own and those that the journal records count. Others, such as an operator's writes at a replica, never belonged to the chain.
func (p *Assessment) ackerAhead() (*serverState, gtidset.Set) {
	mf := p.masterFacts()
	if mf == nil || mf.Open() {
		return nil, gtidset.Set{}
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
		if more = more.OfServer(cmp.Or(p.master.UUID, mf.UUID)).Union(more.Common(p.masterMustHold())); !more.Empty() {
			return a, more
		}
	}
	return nil, gtidset.Set{}
}

// masterBehindAcker matches a restarted, read-only master that lacks transactions which an acker holds.
func masterBehindAcker(p *Assessment) (ruleMatch, bool) {
	a, more := p.ackerAhead()
	if a == nil || p.seen[p.master.Name].ran { // a statement closed it, and it lacks nothing that it had
		return ruleMatch{}, false
	}
	if t, _ := p.chooseTarget(); t == nil { // any heir: it is fed from that acker
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s is read-only and lacks %s that acker %s holds",
		p.master.Name, Transactions(more.Count()), a.server.Name)}, true
}

// masterClosed matches a read-only master, unless it is kept read-only until a clone is done.
func masterClosed(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	return ruleMatch{server: p.master.Name, why: p.master.Name + " is the master and read-only"}, mf != nil &&
		(!p.Chain.Serves(*mf) || p.Chain.Site != nil && p.Chain.Site.Opening) && !p.closedForClone()
}

// masterAttached matches a master that still has a replication link, other than an operator's from outside the chain.
func masterAttached(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if mf == nil || mf.Link == nil || p.Chain.FedFromOutside(p.master, mf) {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s is the master and still replicates from %s", p.master.Name,
		mf.Link.SourceAddr)}, true
}
