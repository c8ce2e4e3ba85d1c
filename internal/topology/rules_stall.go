package topology

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// How long commits may wait before an operator is paged, before ackers that look well are reconnected, and before the master is given up. A
// reconnect makes a large transaction start over, so it does not come sooner.
const (
	pageAfter      = Duration(10 * time.Second)
	reconnectAfter = Duration(30 * time.Second)
	stuckAfter     = Duration(time.Minute)
)

// Headline returns the verdict to show to operators: v, or the alert writes-stalled if commits have waited for acknowledgements for 10 s,
// whatever failoverd is still trying. waiting is the running plan's present wait or error.
func (p *Assessment) Headline(v Verdict, waiting string) Verdict {
	f, ok := writesStalled(p)
	if !ok || v.Rule == RuleWritesStalled || v.Rule == RuleCommitsStalled || v.Action == Failover && waiting == "" || p.CommitsHang() != "" {
		return v
	}
	if v.Action != None {
		f.why += fmt.Sprintf(". Verdict %s: %s", v.Rule, v.Why)
	}
	return Verdict{Rule: RuleWritesStalled, Action: Alert, Server: f.server, Why: f.why, Detail: v.Detail}
}

// writesStalled matches if commits have waited for pageAfter, for acknowledgements, for the master's own disk, behind other
// statements, or for a read lock.
func writesStalled(p *Assessment) (ruleMatch, bool) {
	mf, waited := p.masterFacts(), p.uncommitted()
	if p.CommitsHang() != "" {
		waited = max(waited, p.seen[p.master.Name].hanging)
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("no commit has ended for %s: %s", formatLong(waited),
			cmp.Or(p.LargeCommit(), "the disk of "+p.master.Name+" may be full or stuck"))}, waited >= pageAfter
	}
	if overloaded := p.Overloaded(); overloaded != "" {
		waited = p.overload().For
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("no commit has ended for %s: %s", formatLong(waited), overloaded)},
			waited >= pageAfter
	}
	if lock := p.ReadLock(); lock != "" {
		return ruleMatch{server: p.master.Name, why: fmt.Sprintf("no commit has ended for %s: writes at %s wait for the global read lock of %s",
			formatLong(waited), p.master.Name, p.beatFailure().withAwaited(lock))}, waited >= pageAfter
	}
	if mf == nil || waited < pageAfter || p.Stalled() == 0 && mf.Source.Waiting == 0 {
		return ruleMatch{}, false
	}
	var causes []string
	for _, name := range p.Chain.Ackers {
		causes = append(causes, "acker "+name+" "+p.describeAcker(name))
	}
	if blocked := mf.whyLoginsBlocked(); blocked != "" {
		causes = append(causes, blocked)
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("commits at %s have waited for %s: %s",
		p.master.Name, formatLong(waited), joinNames(causes))}, true
}

// ReadLock names the session for whose global read lock writes wait at the master, or returns "". Without write probes it is not known
// that any do. A lock that itself waits for commits without an acknowledgement is not the cause.
func (p *Assessment) ReadLock() string {
	if mf := p.masterFacts(); mf != nil && mf.Open() && mf.Source.Waiting == 0 && p.Stalled() == 0 && p.Chain.InForce().WriteProbe > 0 {
		return mf.WritesHeldBy
	}
	return ""
}

// ReadLockAwaits names the session whose statement the request for the global read lock waits for, or returns "". Writes to its tables
// wait for it even when that request is killed.
func (p *Assessment) ReadLockAwaits() string { return p.beatFailure().Awaited }

// describeAcker describes the state of an acker while commits wait for it, such as "is far behind".
func (p *Assessment) describeAcker(name string) string {
	s := p.seen[name]
	switch {
	case !s.up() || s.facts == nil:
		return "is " + p.Contacts(name)
	case !p.follows(s, p.master) || s.facts.Link.IO == Off:
		return "does not replicate from it"
	case s.facts.Link.IO != On:
		return "cannot connect (" + s.facts.Link.ReceiverFault() + ")"
	case p.isFarBehind(s):
		return "is far behind"
	case p.receivesLargeTx(s):
		return "receives a large transaction"
	}
	return "is connected and acknowledges nothing"
}

// FailoverHelps reports whether a server can be promoted without loss, and another could acknowledge for it.
func (p *Assessment) FailoverHelps() bool {
	target, _ := p.Target()
	return p.canFailOver() && slices.ContainsFunc(p.Chain.Servers, func(s Server) bool { return s.Name != target && p.canAck(s) })
}

// ackersStuck matches if commits keep waiting although the ackers are connected, so that the ackers must be reconnected.
func ackersStuck(p *Assessment) (ruleMatch, bool) {
	if p.Stalled() < reconnectAfter || slices.Contains(p.Backoffs.AckersReconnected, p.master.Name) {
		return ruleMatch{}, false
	}
	connected := p.ActiveAckers(p.Chain.Ackers, nil)
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("commits at %s have waited for %s although its ackers (%s) are connected: they "+
		"connect again",
		p.master.Name, formatLong(p.Stalled()), joinNames(connected))}, len(connected) > 0 && !slices.ContainsFunc(connected, p.ackerAdvances)
}

// masterStuck matches if commits still wait after the ackers were reconnected. An acker that is receiving a large transaction hears nothing
// else meanwhile, and is given time.
func masterStuck(p *Assessment) (ruleMatch, bool) {
	if p.Stalled() < stuckAfter || !slices.Contains(p.Backoffs.AckersReconnected, p.master.Name) || p.inHoldDown() || !p.FailoverHelps() {
		return ruleMatch{}, false
	}
	connected := slices.DeleteFunc(p.ActiveAckers(p.Chain.Ackers, nil), func(name string) bool {
		return p.seen[name].facts.Link.Silence > p.Chain.Policy.LinkDeadAfter
	})
	if slices.ContainsFunc(p.ActiveAckers(p.Chain.Ackers, nil), p.ackerAdvances) {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("commits at %s have waited for %s, although its ackers (%s) "+
		"connected again and hear it",
		p.master.Name, formatLong(p.Stalled()), joinNames(connected))}, len(connected) >= max(p.Chain.AcksNeeded(), 1)
}

// onlyAckerCloning returns the server that is being cloned from the master while no other can acknowledge, or "". CLONE waits for the
// master's open commits, and those commits would wait for the clone. works reports whether a present acker can still acknowledge.
func (p *Assessment) onlyAckerCloning(works func(acker *serverState) bool) string {
	name, donor := p.OtherClone(p.master.Name)
	if name == "" || donor != p.master.Addr() || p.Chain.AcksAtMaster() == 0 || p.absentPeer() != "" {
		return ""
	}
	for _, s := range p.Chain.Servers {
		could := p.isReadyReplica(s) && !p.uselessAcker(s.Name) || p.acknowledges(s.Name)
		if could && (!p.Chain.IsAcker(s.Name) || works(p.seen[s.Name])) {
			return ""
		}
	}
	if change, _ := p.rescueChange(); len(change.Grow) > 0 {
		return ""
	}
	return name
}

// AwaitsRebuild returns the server that is being rebuilt while no other could be the acker, or "".
func (p *Assessment) AwaitsRebuild() string {
	name := ""
	for _, s := range p.Chain.Servers {
		switch {
		case s.Standing == Quarantined && s.CloneMark != "":
			name = s.Name
		case p.Chain.AcksAtMaster() == 0, s.Name != p.master.Name && p.Up(s.Name) && s.Standing != Maintenance:
			return ""
		}
	}
	return name
}

// closedForClone reports whether the master is kept read-only until the clone of its only possible acker is done.
func (p *Assessment) closedForClone() bool {
	mf := p.masterFacts()
	return mf != nil && !mf.Open() && p.onlyAckerCloning(p.keepsUp) != ""
}

// cloneBlocked matches a deadlock: the clone of the only possible acker waits for the master's commits, which wait for that acker.
func cloneBlocked(p *Assessment) (ruleMatch, bool) {
	if mf := p.masterFacts(); mf == nil || !mf.Open() || p.Stalled() < stallTimeout {
		return ruleMatch{}, false
	}
	name := p.onlyAckerCloning(func(acker *serverState) bool { return p.Stalled() < reconnectAfter || p.receivesLargeTx(acker) })
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("the clone of %s waits for commits at %s, which wait for %s: "+
		"clients are cut off, and the master is read-only until the clone is done", name, p.master.Name, name)}, name != ""
}
