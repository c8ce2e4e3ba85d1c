package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// story is a fault that takes its time: code that waits between what it does.
type story struct {
	w *World
	p *proc
}

// story begins one. The faults are not over before it is.
func (w *World) story(tell func(*story)) {
	w.untold++
	w.stories = append(w.stories, w.spawn(nil, func(p *proc) {
		tell(&story{w, p})
		w.untold--
	}))
}

func (t *story) wait(d time.Duration) {
	ticket := t.p.ticket()
	t.w.afterNumber(d, t.p.wakes, ticket)
	t.p.pause()
}

// quietly waits while clients write little: nothing is expected to happen.
func (t *story) quietly(d time.Duration) {
	t.w.lull++
	t.wait(d)
	t.w.lull--
}

// leap lets hours pass in which nothing happens: only the clocks on the wall go on.
func (t *story) leap(d time.Duration) {
	w := t.w
	w.say("%s later", d.Round(time.Minute))
	w.leapt += d
	for _, x := range w.watchers {
		for _, g := range x.probers {
			g.aged += d // a silent server was silent all the time
		}
	}
	for _, s := range w.servers {
		if l := s.link; l != nil && s.delay > 0 && !l.awaits {
			l.applying = false // what was held back is due
			l.kick()
		}
	}
	w.oracle.promotedAt -= d
}

// adapt gives the chain the time that it needs to get used to a loss.
func (t *story) adapt() {
	t.quietly(6 * time.Second)
	t.leap(2 * time.Minute)
	t.quietly(15 * time.Second)
}

// breaks counts a failure, and lets everybody notice that it happened.
func (t *story) breaks(what string, do func()) {
	t.w.say("story: %s", what)
	do()
	t.w.linksChanged()
}

// served requires that the master acknowledges a write soon. With other faults at the same time this cannot be promised.
func (t *story) served(within time.Duration, since string) {
	w, began := t.w, t.w.now
	for w.now-began < within {
		got, s := Pending, w.masterNow()
		w.begin(webNode, s, time.Second, func(o Outcome) { got = o })
		for until := w.now + time.Second; got == Pending && w.now < until; {
			t.wait(50 * time.Millisecond)
		}
		if got == Acked && !s.blank {
			return
		}
		if w.product().Chain.Policy.Rebuild == topology.RebuildNever && !w.canAcknowledge() {
			return // all others are quarantined, and people are to rebuild them
		}
		if w.needsConsent() {
			w.consent()
		}
		if w.unapplied() || w.waitsForPerson() {
			return // what is in no other server's data may have been acknowledged: people decide
		}
		t.wait(200 * time.Millisecond)
	}
	if w.alone {
		w.fail("no write was acknowledged for %s after %s: %s", within, since, w.state())
	}
}

// unapplied says that a server received transactions that it cannot apply, and that no other server has.
func (w *World) unapplied() bool {
	for _, s := range w.servers {
		if s.badRow == "" || s.link == nil || !s.up() {
			continue
		}
		have := s.executed
		for _, o := range w.servers {
			if o.up() {
				have = have.union(o.executed)
			}
		}
		if !have.contains(s.link.received) {
			return true
		}
	}
	return false
}
