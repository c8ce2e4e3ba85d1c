package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher"
)

// Result is what became of one seed.
type Result struct {
	Seed     uint64
	Scenario string
	// Failure is the first broken promise, empty when all were kept.
	Failure string
	// Hash stands for the whole trace: equal seeds have equal hashes.
	Hash  uint64
	Trace string
	Stats Stats
}

// settleWithin is how long a chain may take to be healthy after the last fault ended. Repairs that failed pause for up
// to 30 s.
const settleWithin = 75 * time.Second

// rebuildWithin is what rebuilding takes on top of that, one server after the other.
const rebuildWithin = 120 * time.Second

// Run plays one seed.
func Run(seed uint64, opts Options) Result {
	if opts.Mode == Sites {
		return runSites(seed, opts)
	}
	w := newWorld(seed, opts)
	w.setUpLoad(seed)
	w.build()
	w.setUpRewind(seed)
	sc := w.scenario(seed)
	w.say("seed %d, %s: %s", seed, w.policyName, sc.name)
	sc.name += " / " + w.policyName
	defer w.stop()
	sc.play(w)
	if opts.Mode == Liveness {
		if w.failure == "" {
			w.breakForEver(sc)
			w.requireProgress()
		}
	} else {
		w.finish(sc)
		if opts.Trial && w.failure == "" {
			w.holdStatus(sc)
		}
	}
	w.stats.Events, w.stats.Simulated, w.stats.Twice = w.ran, w.now+w.leapt, b2i(w.stats.Losses > 1)
	r := Result{Seed: seed, Scenario: sc.name, Failure: w.failure, Hash: w.hash, Stats: w.stats}
	if w.text != nil {
		r.Trace = w.text.String()
	}
	return r
}

// build makes a chain that is well and a trio that knows it.
func (w *World) build() {
	chain := w.chain()
	w.drawDrift(chain)
	if strings.Contains(w.opts.Scenario, upgradeChore) {
		for _, s := range w.servers {
			s.older = true
		}
	} else if strings.Contains(w.opts.Scenario, wayBackChore) {
		w.servers[len(w.servers)-1].older = true
	}
	w.newSyntax = map[int32]bool{}
	w.oracle = oracle{openings: map[uint64]int{}, plans: map[uint64]bool{}, standing: map[string]topology.Standing{}}
	w.store = &store{w: w}
	w.raft = &raft{w: w, state: journal.New(), voting: true}
	for i := range 3 {
		w.watchers = append(w.watchers, newSimWatcher(w, i))
	}
	d := render(chain)
	d.version = 1
	processes := map[string]topology.ServerFindings{}
	for _, s := range w.servers {
		processes[s.info.Name] = topology.ServerFindings{Process: s.process(), Unsynced: w.unsynced}
	}
	first := []journal.Command{
		{At: began, Actor: "test", Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}},
		{At: began, Actor: "test", Mode: &journal.SetMode{Product: Product, Mode: topology.Auto}},
		{At: began, UUIDs: &journal.SetUUIDs{Product: Product, UUIDs: map[string]string{"a": uuids[0], "b": uuids[1], "c": uuids[2],
			"d": uuids[3], "e": uuids[4], "f": uuids[5]}}},
		{At: began, Found: &journal.SetFindings{Product: Product, Epoch: 1, Servers: processes}},
		{At: began, Publish: &journal.Head{Version: 1, Body: d.encode()}},
	}
	for i, c := range first {
		if err := w.raft.state.ApplyCommand(uint64(i+1), c); err != nil {
			panic(fmt.Sprintf("sim: %v", err))
		}
		w.raft.log = append(w.raft.log, c)
	}
	w.store.head, w.store.last = d, d
	if w.site == 0 { // a standby is connected when it has its role
		w.connectChain(w.product().Chain)
	}
	w.oracle.master = w.servers[0]
	for _, x := range w.watchers {
		x.start()
	}
	w.raft.voting = false
	w.raft.elect()
	for _, f := range []*follower{{w: w, node: webNode, doc: d}, {w: w, node: webNode, doc: d}, {w: w, node: oldNode, doc: d, zombie: true}} {
		w.followers = append(w.followers, f)
		f.poll()
		c := newClient(f, w.between(60*time.Millisecond, 250*time.Millisecond), w.between(800*time.Millisecond, 3*time.Second))
		w.clients = append(w.clients, c)
		c.run()
	}
}

// finish ends all faults and waits until the chain is healthy.
func (w *World) finish(sc *scenario) {
	if w.failure != "" {
		return
	}
	w.say("all faults are mended")
	sc.mend(w)
	healed := w.now
	for w.failure == "" {
		w.run(w.now + 250*time.Millisecond)
		well, why := w.atRest()
		if well && (w.probeWrite() || !w.canAcknowledge()) && w.staysAtRest() {
			w.checkEnd()
			return
		}
		w.tidyUp()
		if bound := w.settles(); w.now-healed > bound {
			if well {
				why = "the master acknowledges nothing"
			}
			w.fail("not well %s after the last fault was mended: %s", bound, why)
		}
	}
}

// settles is how long the chain may take to be well.
func (w *World) settles() time.Duration {
	if w.oracle.quarantines {
		return settleWithin + rebuildWithin
	}
	return settleWithin
}

// tidyUp is what people do in the end: they end maintenance, and ask for rebuilds.
func (w *World) tidyUp() {
	w.letAct()
	w.endHeldLogins()
	if w.now-w.tidied < 20*time.Second || w.product().Open != nil {
		return
	}
	w.tidied = w.now
	w.settle()
	w.bringBack()
	w.consent()
	w.replaceStoppedMaster()
	if w.stats.Consents > 0 || w.awaitsComparison() || w.doomed != 0 { // without the lost servers, a doubted one may be needed
		w.compare()
	}
	switch asked := w.asks(topology.RuleServerQuarantined); {
	case w.asks(topology.RuleMasterBelowHighWater) && w.now-w.oracle.promotedAt > 5*time.Second &&
		!slices.ContainsFunc(w.servers, func(s *server) bool { return s.doomed || !s.up() }):
		// All servers are back, and what none of them has was never acknowledged: a person accepts its loss.
		w.operate("failover", func(c topology.Case) (*promote.Plan, error) {
			return promote.ForFailover(c, "", "operator", "test", true)
		})
	case w.product().Chain.Policy.Rebuild == topology.RebuildNever:
	case asked || w.product().Chain.Policy.Rebuild == topology.RebuildAsk:
		w.rebuild(asked)
	}
}

// asks says that an alert with this name asks a person for something.
func (w *World) asks(rule topology.RuleName) bool {
	p := w.seenByLeader()
	return p != nil && slices.ContainsFunc(p.Alerts(), func(v topology.Verdict) bool { return v.Rule == rule })
}

// staysAtRest lets everything arrive that is on its way, the store and the web
// servers catch up, and says whether no plan was at work meanwhile, and no server
// started: it may hold what nobody has seen yet.
func (w *World) staysAtRest() bool {
	changes, starts := w.oracle.changes, w.starts
	w.quiet = true
	w.run(w.now + 2*time.Second) // each server is looked at once a second, and the leader hears of it later
	for until := w.now + 2*time.Second; w.now < until && !w.allKnow(); {
		w.run(w.now + 100*time.Millisecond)
	}
	well, _ := w.atRest()
	if well && w.oracle.changes == changes && w.starts == starts {
		return true
	}
	w.endQuiet()
	return false
}

// allKnow says whether the store and every web server have the newest document.
func (w *World) allKnow() bool {
	d := w.doc(w.raft.state.Head)
	for _, f := range w.followers {
		if !f.zombie && f.doc != d {
			return false
		}
	}
	return w.store.head == d
}

// probeWrite says whether the master acknowledges a write within a second.
func (w *World) probeWrite() bool {
	got := Pending
	w.begin(webNode, w.byName(w.product().Chain.Master()), 2*time.Second, func(o Outcome) { got = o })
	for until := w.now + time.Second; w.failure == "" && got == Pending && w.next(until); {
	}
	return got == Acked
}

// run plays events up to a time, or to the first broken promise.
func (w *World) run(until time.Duration) {
	for w.failure == "" && w.next(until) {
	}
}

// stop ends all processes.
func (w *World) stop() {
	for _, p := range w.stories {
		p.kill()
	}
	for _, x := range w.watchers {
		killAll(append(x.calls, x.proc))
	}
}

// tell keeps what a controller says.
func (w *World) tell(x *simWatcher, e watcher.Event) {
	w.note(e.Phrase, x.id, len(e.Fields), 0)
	if w.text != nil {
		w.explain("%s%s: %s %v", strings.Repeat("far ", w.site), x.name, e.Phrase, e.Fields)
	}
}

// endQuiet lets the clients write again.
func (w *World) endQuiet() {
	w.quiet = false
	for _, c := range w.clients {
		if c.ended {
			c.ended = false
			c.run()
		}
	}
}
