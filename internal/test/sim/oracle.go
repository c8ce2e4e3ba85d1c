package sim

import (
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// oracle watches the promises of a world from the outside, with full knowledge.
type oracle struct {
	destroyed *server // the acker that lost its disk, with what it had acknowledged
	acked     vec     // every acknowledged transaction
	master    *server // the server that was opened last by failoverd
	openings  map[uint64]int
	given     vec // the latest number that each server gave
	plans     map[uint64]bool
	standing  map[string]topology.Standing
	hands     bool          // a person opened a server
	changes   int           // of plans, in the journal
	changedAt time.Duration // of the latest
	// failedOver says that the latest promotion was a failover. promotedAt is when, which is below 0 after a leap.
	failedOver  bool
	promotedAt  time.Duration
	epoch       uint64
	vain        uint64 // the latest plan that nothing can come of
	quarantines bool   // a server was quarantined
	rolledBack  []txn  // what a server took back before it started, and no other has
	lowered     int    // how often the master was told to wait for fewer
	strays      bool   // a person wrote to a replica, or clients to a master without its data
	// unordered says that nobody could tell errant rows from others: a person moved the master, or no watcher knew what it had.
	unordered bool
	// doubtedMaster says that an older update may have overwritten a row of the master: a person agreed to a doubted server, or a new
	// master got it over its old link.
	doubtedMaster bool
	// unwaited are the commits that were acknowledged without waiting. knowsBypass says that the watchers have had the time to see that.
	unwaited    vec
	knowsBypass bool
	// harmless says that nothing in the run is a reason to promote.
	harmless bool
	// handsOver says that nothing in the run is a reason to stop without a hand-over.
	handsOver bool
	// oneFault is World.alone, also among servers with other rows.
	oneFault bool
	// stopped is the master that was stopped without a hand-over, if the leader knows that.
	stopped stoppedMaster
}

func (w *World) product() *journal.Product { return w.raft.state.Products[Product] }

// acknowledged is called when a server tells a client that its commit is safe. It
// returns whether that is a promise that failoverd has to keep.
func (w *World) acknowledged(s *server, t txn) bool {
	w.note("acked", s.id, int(t.origin), int(t.n))
	if w.pair != nil {
		w.pair.acknowledged(s, t)
	}
	if s.byHand || s.blank || w.raft == nil || !w.protected() {
		return false // a person opened it, it lost its disk, or loss is accepted
	}
	if s.unwaited {
		w.oracle.unwaited.add(t)
		return false
	}
	o := &w.oracle
	o.acked.add(t)
	w.checkCopies(s, t)
	if m := o.master; m != nil && m != s && !m.executed.has(t) {
		w.fail("%s acknowledged %s:%d after %s was opened, which does not have it", s.info.Name, uuids[t.origin][:2], t.n, m.info.Name)
	}
	return true
}

// protected says whether the policy promises that acknowledged writes survive.
func (w *World) protected() bool {
	return w.product().Chain.InForce().Durability == topology.SemiSync
}

// checkCopies: an acknowledged write is on so many committed ackers as the journal
// says, and the master waits for no fewer.
func (w *World) checkCopies(s *server, t txn) {
	p := w.product()
	chain := &p.Chain
	if open := p.Open; open != nil && open.Plan.After != nil && !open.Undoing && open.Plan.Target == s.info.Name &&
		chain.Epoch < open.Plan.Epoch {
		chain = open.Plan.After
	}
	if chain.Master() != s.info.Name {
		return // it was the master, and its ackers were others
	}
	if chain.Alone() || s.stranger {
		return
	}
	need := chain.AcksNeeded()
	if !s.sourceSync || s.acks < need {
		w.fail("%s acknowledged %s:%d waiting for %d servers, the journal says %d", s.info.Name, uuids[t.origin][:2], t.n, s.acks, need)
	}
	have := 0
	for _, acker := range chain.Ackers {
		if a := w.byName(acker); a != s && a.had(t) {
			have++
		}
	}
	if have < need {
		w.fail("%s acknowledged %s:%d, which %d of the ackers {%s} have, %d should", s.info.Name, uuids[t.origin][:2], t.n, have,
			strings.Join(chain.Ackers, ","), need)
	}
}

// effect is called when a server carries out a statement of a watcher.
func (w *World) effect(c *control, op string) {
	if c.watcher == nil {
		return
	}
	if len(w.oracle.plans) == 0 {
		w.fail("%s at %s without any committed plan", op, c.s.info.Name)
	}
}

// connected is called when a replica connected to its source.
func (w *World) connected(c *conn) {
	w.note("connected", c.replica.id, c.source.id, b2i(c.armed))
	if c.armed && c.source.w != w {
		w.fail("%s offers acknowledgements to %s of the peer", c.replica.info.Name, c.source.info.Name)
	}
	w.checkAckers()
}

// checkAckers: the committed acker set covers every server that can acknowledge for the master.
func (w *World) checkAckers() {
	if w.raft == nil || w.raft.state == nil {
		return
	}
	p := w.product()
	if p == nil {
		return
	}
	w.checkAckersOf(p.Chain)
	if open := p.Open; open != nil && open.Plan.After != nil && !open.Undoing && p.Chain.Epoch < open.Plan.Epoch &&
		w.oracle.master == w.byName(open.Plan.Target) {
		w.checkAckersOf(*open.Plan.After) // opened, and not yet recorded
	}
}

func (w *World) checkAckersOf(chain topology.Chain) {
	master := w.byName(chain.Master())
	for _, c := range master.conns {
		if c.armed && c.open && !chain.IsAcker(c.replica.info.Name) && chain.InForce().Durability == topology.SemiSync {
			w.fail("%s can acknowledge for %s and is not in the acker set {%s}", c.replica.info.Name, master.info.Name,
				strings.Join(chain.Ackers, ","))
		}
	}
}

func (w *World) beforeCommit(journal.Command) {}

// committed is called for each command that the journal took or refused.
func (w *World) committed(c journal.Command, err error) {
	w.note("committed "+kindOf(c), len(w.raft.log), b2i(err != nil), 0)
	if c.HighWater == nil {
		w.disturb()
	}
	if err != nil {
		w.say("refused: %v", err)
		return
	}
	if p := w.product(); p.Chain.Epoch > w.oracle.epoch {
		w.oracle.epoch = p.Chain.Epoch
		w.oracle.failedOver, w.oracle.promotedAt = p.Chain.Last != nil && p.Chain.Last.Kind == string(promote.Failover), 0
		if w.oracle.failedOver {
			w.oracle.promotedAt = w.now
			if ago := w.wallClock().Sub(p.Chain.Last.At); ago > time.Minute && !w.skewed { // hours passed before this was recorded
				w.oracle.promotedAt = w.now - ago
			}
		}
	}
	if w.pair != nil {
		w.pair.committed(w, c)
	}
	w.countChange(c)
	switch {
	case c.Accept != nil:
		w.stats.Plans++
		w.oracle.plans[w.raft.state.Plans] = true
		w.explain("plan %d: %s epoch %d because %s: %v", w.raft.state.Plans, c.Accept.Kind, c.Accept.Epoch, c.Accept.Why, c.Accept.Steps)
		w.checkFailover(c.Accept)
		w.checkLowering(c.Accept)
	case c.Publish != nil:
		d := w.doc(*c.Publish)
		w.note("published "+d.writer+" "+d.readers, int(d.version), int(d.epoch), 0)
		for _, f := range w.followers {
			f.hear(d)
		}
		if x := w.raft.leader; x != nil {
			x.storeSoon()
		}
	case c.Done != nil && !c.Done.Note.Failed:
		if strings.HasPrefix(c.Done.Note.Step, string(promote.Ackers)) {
			w.checkSet()
		}
		w.checkStanding()
		// the plan found it open
		if s := w.masterNow(); s.byHand && strings.HasPrefix(c.Done.Note.Step, string(promote.Writable)+" "+s.info.Name) {
			w.taken(s)
		}
	}
	w.checkAckers()
}

// checkSet: N−W+1 of the new acker set hold every acknowledged write, whichever
// they are, but for what the high-water mark keeps a server from being promoted without.
func (w *World) checkSet() {
	chain := w.product().Chain
	have, need := 0, chain.AcksNeeded()
	for _, acker := range chain.Ackers {
		a := w.byName(acker)
		info, _ := chain.Server(acker)
		held := a.logged.union(vecOf(chain.HighWater))
		if a.link != nil {
			held = held.union(a.link.received)
		}
		if w.unsynced && !w.vouches(info) {
			held = held.union(a.forgot)
		}
		if held.contains(w.oracle.acked) || a == w.oracle.destroyed && a.blank {
			have++
		}
	}
	if w.protected() && have < need {
		w.fail("%d of the ackers {%s} hold what was acknowledged, %d should", have, strings.Join(chain.Ackers, ","), need)
	}
}

// countChange counts the changes of plans, but for those that nothing can come of.
func (w *World) countChange(c journal.Command) {
	switch {
	case c.Accept == nil && c.Done == nil && c.Abort == nil && c.Supersede == nil:
	case c.Accept != nil && w.inVain(c.Accept):
		w.oracle.vain = w.raft.state.Plans
	case c.Accept == nil && w.oracle.vain == w.raft.state.Plans:
	default:
		w.oracle.changes++
		w.oracle.changedAt = w.now
	}
}

// inVain says that a repair is about what stays broken.
func (w *World) inVain(plan *promote.Plan) bool {
	if !w.mended || plan.Kind.Promotes() {
		return false
	}
	if w.store.away && plan.Kind == promote.Rebuild {
		return true
	}
	for _, s := range plan.Steps {
		if server := w.byName(s.Server); server != nil && server.doomed {
			return true
		}
	}
	return false
}

// checkStanding: a server that just came in holds nothing that the master will never have.
func (w *World) checkStanding() {
	p := w.product()
	master := w.byName(p.Chain.Master())
	chain := master.logged
	if master.link != nil {
		chain = chain.union(master.link.received) // it executes that before its old link goes
	}
	if w.standby() { // a server may be early
		chain = chain.union(w.far.logged()).union(vecOf(p.Chain.Site.Shared))
	}
	for _, info := range p.Chain.Servers {
		was, known := w.oracle.standing[info.Name]
		// a person may write behind the back of any proof, and a master without its disk is no measure
		if known && was != topology.In && info.Standing == topology.In && !w.oracle.hands && !master.blank {
			if s := w.byName(info.Name); !s.strayedLately() && !chain.union(s.harmlessEnd(chain)).contains(s.executed) {
				w.fail("%s came back into rotation with errant transactions: %v, master %v", info.Name, s.executed, master.logged)
			}
		}
		if known && was != topology.Quarantined && info.Standing == topology.Quarantined &&
			(p.Open == nil || p.Open.Plan.Rule != topology.RuleServerLeftBehind) {
			w.checkQuarantine(w.byName(info.Name), master)
		}
		w.oracle.standing[info.Name] = info.Standing
		w.oracle.quarantines = w.oracle.quarantines || info.Standing == topology.Quarantined
	}
}

// stored is called when the object store takes a document.
func (w *World) stored(d doc) {
	if d.version <= w.store.head.version || d.epoch < w.store.head.epoch {
		w.fail("the store went back from %v to %v", w.store.head, d)
	}
	w.note("stored", int(d.version), int(d.epoch), 0)
}

func kindOf(c journal.Command) string {
	switch {
	case c.Accept != nil:
		return "accept " + string(c.Accept.Kind)
	case c.Done != nil:
		return "done"
	case c.Abort != nil:
		return "abort"
	case c.Supersede != nil:
		return "supersede"
	case c.HighWater != nil:
		return "high-water"
	case c.Publish != nil:
		return "publish"
	}
	return "other"
}

// checkQuarantine: no server is quarantined for transactions without rows or definitions, unless another server has
// something else under their GTIDs, or the server lost its disk.
func (w *World) checkQuarantine(s, master *server) {
	errant := s.logged.gtids(master.logged)
	if s.blank || w.standby() || errant.OfServer(uuids[s.origin]).Empty() ||
		!s.logged.gtids(master.logged.union(s.harmlessEnd(master.logged))).Empty() {
		return
	}
	for _, other := range w.servers {
		if !other.data.agrees(&s.data) {
			return
		}
	}
	w.fail("%s is quarantined for %s, which has no content", s.info.Name, errant)
}
