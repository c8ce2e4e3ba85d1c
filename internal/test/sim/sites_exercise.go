package sim

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
)

// exercise opens the standby for tests, with or without the link. Production keeps its role, and a switch works afterwards.
func (p *pair) exercise() {
	w := p.atRest()
	before, fenced := p.counts.Exercises, p.counts.Fenced
	p.test(w)
	if p.counts.Exercises == before && p.faults == 0 {
		w.fail("an exercise without a fault has opened no master")
	}
	if p.settle(); w.far.standby() || p.counts.Fenced > fenced {
		w.fail("an exercise has cost production its role")
	}
	p.switchWhenWell()
}

// exerciseInAmbush has faults at both sites, during the plan, the tests or the rejoin.
func (p *pair) exerciseInAmbush() {
	w := p.atRest()
	w.ambushes = append(w.ambushes, ambush{w.points + 1 + w.rng.IntN(30), func(*simWatcher) { w.later(p.fault) }})
	w.after(w.between(0, 8*time.Second), p.fault)
	p.test(w)
	p.request(w, promote.Request{Verb: promote.VerbPeerRejoin})
	p.wait(6*time.Second, 6*time.Second)
}

// exerciseWithoutItsMaster ends the exercise by a failover. The master returns later, with its test data.
func (p *pair) exerciseWithoutItsMaster() {
	w := p.atRest()
	p.test(w)
	p.breakFor(w, faultNamed("master killed").begin)
	p.request(w, promote.Request{Verb: promote.VerbFailover, AcceptLoss: true})
}

// test begins an exercise at w, and writes there for some seconds.
func (p *pair) test(w *World) {
	if w.chance(2) {
		p.cutFor(w.between(time.Second, 6*time.Second))
		p.wait(0, 2*time.Second)
	}
	p.request(w, promote.Request{Verb: promote.VerbPeerExercise})
	for range 8 {
		p.wait(500*time.Millisecond, 700*time.Millisecond)
		if master, next := w.masterNow(), int32(len(w.writes)+1); master.tests && !master.closed {
			if master.stray(); len(w.writes) == int(next) {
				p.tested = append(p.tested, next)
			}
		}
		p.checkTestData(w.masterNow())
	}
}

// checkTestData: no server but this one has the rows of a test.
func (p *pair) checkTestData(but *server) {
	for _, s := range slices.Concat(p.sites[0].servers, p.sites[1].servers) {
		if s != but && slices.ContainsFunc(s.data.order, func(t txn) bool { return slices.Contains(p.tested, t.write) }) {
			s.w.fail("%s has test data", s.info.Name)
		}
	}
}
