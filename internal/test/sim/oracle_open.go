package sim

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// opened is called when failoverd opened a server for writes.
func (w *World) opened(s *server) {
	if w.raft == nil {
		return
	}
	o := &w.oracle
	name := s.info.Name
	if s.hollow {
		w.fail("%s was opened, whose data a clone took away", name)
	}
	if s.tests = w.product().Chain.Site.InExercise() && s == w.masterNow(); s.tests {
		w.pair.counts.Exercises++
		return
	}
	if w.pair != nil {
		w.pair.opens(s)
	}
	w.checkDurable(s)
	w.checkUnwaited(s)
	w.acceptLoss(s)
	if !s.executed.contains(o.acked) {
		w.fail("%s was opened without acknowledged writes: it has %v of %v", name, s.executed, o.acked)
	}
	p := w.product()
	open := p.Open
	switch {
	case open == nil:
		w.fail("%s was opened without an open plan", name)
		return
	case stepAt(open.Steps(), promote.Writable, name) < 0:
		w.fail("%s was opened, but the open plan is %s of %s", name, open.Plan.Kind, open.Plan.Target)
		return
	}
	if at := stepAt(open.Steps(), promote.Writable, name); open.Next < at {
		w.fail("%s was opened, and the journal's plan is still at step %d (%s) of %v", name, open.Next, open.Steps()[open.Next], open.Steps())
	}
	if open.Plan.Kind == promote.Failover {
		w.revokedAndDrained(s, p)
	}
	if old := o.master; old != nil && old != s && old.alive && !old.closed && !old.blank && open.Plan.Kind == promote.Switchover {
		w.fail("%s was opened in a switchover while %s was open", name, old.info.Name)
	}
	if old := o.master; old != s && open.Plan.Kind.Promotes() && !open.Undoing {
		o.openings[open.Plan.Epoch]++
		if n := o.openings[open.Plan.Epoch]; n > 1 {
			w.fail("epoch %d was opened %d times", open.Plan.Epoch, n)
		}
		if o.harmless && open.Plan.Kind == promote.Failover {
			w.fail("%s was promoted because of a harmless fault: %s", name, open.Plan.Why)
		}
		w.checkEqual(s, old, open)
		w.stats.Promotions++
	}
	o.master = s
}

// taken is called when the journal takes a server for the master that a person had
// opened: by the same measure as one that failoverd opens.
func (w *World) taken(s *server) {
	o, p := &w.oracle, w.product()
	s.byHand, s.unchecked = false, true
	if o.master == s {
		return // it was the master before that person closed it
	}
	if !s.executed.contains(o.acked) {
		w.fail("%s was taken for the master without acknowledged writes: it has %v of %v", s.info.Name, s.executed, o.acked)
	}
	if o.openings[p.Chain.Epoch]++; o.openings[p.Chain.Epoch] > 1 {
		w.fail("epoch %d was opened %d times", p.Chain.Epoch, o.openings[p.Chain.Epoch])
	}
	if old := o.master; w.protected() && !old.closed {
		able := 0
		for _, other := range w.servers {
			able += b2i(other != old && other.canAckFor(old))
		}
		if able >= max(1, old.acks) {
			w.fail("%s was taken for the master while %d servers could acknowledge for %s", s.info.Name, able, old.info.Name)
		}
	}
	o.master = s
}

// stepAt is the place of a step in a plan, -1 when it is not there.
func stepAt(steps []promote.Step, goal promote.Goal, name string) int {
	return slices.IndexFunc(steps, func(s promote.Step) bool { return s.Goal == goal && s.Server == name })
}

// revokedAndDrained checks what must hold when a failover opens a server.
func (w *World) revokedAndDrained(s *server, p *journal.Product) {
	old := w.byName(p.Open.Plan.From)
	if w.protected() {
		able := 0
		for _, other := range w.servers {
			if other != old && other.canAckFor(old) {
				able++
			}
		}
		// Of N ackers, N−W+1 have to be stopped: then fewer than W are left.
		if need := max(1, p.Chain.AcksNeeded()); able >= need && !old.closed {
			w.fail("%s was opened while %d servers could acknowledge for %s, which waits for %d", s.info.Name, able, old.info.Name, need)
		}
	}
	if l := s.link; l != nil && l.unapplied() != (vec{}) && !l.ioOn { // what came back to the server that gave it is skipped
		w.fail("%s was opened with %d transactions in its relay log", s.info.Name, len(l.relay)-l.applied)
	}
}

// canAckFor says whether the server acknowledges what another commits, now or once
// its link is back. The right to do so does not survive a restart.
func (s *server) canAckFor(source *server) bool {
	l := s.link
	switch {
	case !s.alive || l == nil || l.source != source || !l.ioOn:
		return false
	case l.conn != nil:
		return l.conn.armed
	}
	return s.replicaSync
}

// checkFailover is called when a failover is accepted. A master that is silent is
// left alone for a while after the last one; one that is dead for certain is not.
func (w *World) checkFailover(plan *promote.Plan) {
	if plan.Kind != promote.Failover {
		return
	}
	w.checkHeirOfFailover(plan)
	o := &w.oracle
	if chain := w.product().Chain; chain.Mark().Empty() && chain.Opened.Empty() && plan.Committed.Empty() {
		o.unordered = true
	}
	if plan.Loss != nil && len(plan.Loss.Stakes) > 0 {
		w.stats.Consents++
		first := plan.Loss.Stakes[0]
		o.doubtedMaster = o.doubtedMaster || first.Server == plan.Target && first.Doubt != ""
	}
	if o.harmless || o.handsOver {
		w.fail("failover at a harmless fault: %s", plan.Why)
	}
	hold := w.product().Chain.Policy.HoldDown.Std()
	if o.failedOver && w.now-o.promotedAt < hold && plan.Rule == topology.RuleMasterSilent && !w.skewed {
		w.fail("a silent master was given up %s after the last failover: %s", (w.now - o.promotedAt).Round(time.Millisecond), plan.Why)
	}
}

// mostLowerings is how often a rescue may lower what the master waits for, in the
// minutes that a world takes: each costs a stall.
const mostLowerings = 5

// checkLowering: the number of acknowledgements that the master waits for must not go up and down while an acker answers
// and acknowledges nothing.
func (w *World) checkLowering(plan *promote.Plan) {
	need := w.product().Chain.AcksNeeded()
	if plan.Rule != topology.RuleAckersLost ||
		!slices.ContainsFunc(plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Acks && s.Need < need }) {
		return
	}
	if w.oracle.lowered++; w.oracle.lowered > mostLowerings {
		w.fail("the master was told %d times to wait for fewer: %s", w.oracle.lowered, plan.Why)
	}
}

// given is called when a server numbers a transaction. After a clone it may use a number again whose transaction no
// longer exists. That is wrong for a transaction with content. A person who opens the server, or writes to it
// while it is closed, does not check this: what comes of that shows in the data. Nor does a server that boots open, as none
// may: its clients write before the numbers of what it took back are used up.
func (w *World) given(s *server, t txn) {
	if w.raft == nil {
		return
	}
	if t.n <= w.oracle.given[t.origin] && (s.clone != nil || s.rewound && !s.bootsOpen) && t.write != noContent && !s.byHand &&
		!s.unchecked && s.strayed != w.now {
		w.fail("%s gave %s:%d a second time", s.info.Name, uuids[t.origin][:2], t.n)
	}
	w.oracle.given[t.origin] = max(w.oracle.given[t.origin], t.n)
}

// unused is called when a copy replaces a server's data. Numbers of transactions that changed nothing and exist nowhere
// else may be used again: a closed server logs FLUSH until the moment in which its data is dropped, and those cannot be
// taken out of use.
func (w *World) unused(s *server) {
	last := w.oracle.given[s.origin]
	for own := s.data.writes[s.origin]; last > 0 && int(last) <= len(own) && own[last-1] == noContent; last-- {
		if slices.ContainsFunc(w.servers, func(o *server) bool { return o != s && o.holds(txn{origin: int8(s.origin), n: last}) }) {
			break
		}
	}
	w.oracle.given[s.origin] = last
}

// droppedData is called when a clone takes the data of a server away.
func (w *World) droppedData(s *server) {
	w.note("data dropped", s.id, 0, 0)
	held := s.logged
	if s.link != nil {
		held = held.union(s.link.received)
	}
	if w.oracle.hands || s.strayed >= s.clone.begun { // writes between the order and this moment cannot be saved
		held[s.origin] = min(held[s.origin], s.clone.own)
	}
	master := w.masterNow()
	if s == master && !w.product().Chain.HasRole(topology.SiteFenced) {
		w.fail("the data of master %s was dropped", s.info.Name)
		return
	}
	if s.hollow {
		return // an earlier copy took its data, and what it received since then its source has
	}
	w.checkNothingOwn(s)
	if !s.clone.agreed {
		w.rarer(s, held, "the data of "+s.info.Name+" was dropped")
	}
	chain := master.logged
	if master.link != nil {
		chain = chain.union(master.link.received) // it executes that before its old link goes
	}
	if master.blank { // it lost its disk after the copy was ordered: the others are the chain
		for _, o := range w.servers {
			if o != s {
				chain = chain.union(o.logged)
			}
		}
	}
	if s == master {
		chain = vec{}
	}
	if w.standby() {
		chain = chain.union(w.far.logged())
	}
	errant := topology.WithoutBatons(held.gtids(chain)).Minus(w.saved[s.id]).Minus(s.kept).Minus(s.harmless(chain))
	if !errant.Empty() {
		w.fail("the data of %s was dropped with %s, which is nowhere else", s.info.Name, errant)
	}
}
