package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// driftedStops are the stops and deaths of a master whose replicas may not be equal to it. They need a world with drift.
var driftedStops = []fault{
	{"the master of a drifted chain is stopped for a while", false, stoppedForAWhile},
	{"all replicas lack rows, and the master goes", false, allLackRows},
	{"a new my.cnf is rolled out", false, rollOut},
}

// drawDriftedStop has one in three worlds with drift play such a fault in place of its first. Its dice spare the seeds of drift_test.go.
func (w *World) drawDriftedStop(seed uint64, drawn []fault) {
	dice := rand.New(rand.NewPCG(seed, 0x6472696673746f78))
	if w.drifts && dice.IntN(3) == 0 {
		drawn[0] = driftedStops[dice.IntN(len(driftedStops))]
	}
}

// allKnownEqual says that the journal has nothing against the data of any replica, and that all have one time zone.
func (w *World) allKnownEqual() bool {
	return !slices.ContainsFunc(w.product().Chain.Servers, func(info topology.Server) bool {
		return info.Uncompared || w.byName(info.Name).zone() != w.masterNow().zone()
	})
}

// stopAndStart stops a server through the drop-in, and starts it after a while. A reboot takes the watcher of that host along.
func (t *story) stopAndStart(s *server, away time.Duration, reboot bool) {
	w, stopped := t.w, false
	s.stopUnit(func() { stopped = true })
	for !stopped {
		t.wait(100 * time.Millisecond)
	}
	if reboot && !s.alive && s.id < len(w.watchers) {
		t.breaks("its host reboots", func() {
			s.gone = true
			w.watchers[s.id].crash()
		})
		w.after(away, w.watchers[s.id].start)
	}
	t.quietly(away)
	t.breaks(s.info.Name+" starts", s.start)
}

func stoppedForAWhile(w *World) func() {
	w.story(func(t *story) {
		m := w.masterNow()
		away := []time.Duration{time.Second, 8 * time.Second, 25 * time.Second}[w.rng.IntN(3)]
		t.stopAndStart(m, away, w.chance(2))
		paged := slices.ContainsFunc(w.raft.state.History, func(e journal.Entry) bool {
			return e.What == string(topology.Failover) && e.Result == journal.ResultSkipped
		})
		if w.alone && w.masterNow() == m && paged != (away > 15*time.Second) {
			w.fail("master %s was away for %s, and a skipped failover is recorded: %t", m.info.Name, away, paged)
		}
		t.served(soon, "the master was restarted")
	})
	return nil
}

// allLackRows: a comparison finds that all replicas lack rows. In the end a person puts them in, and compares again.
func allLackRows(w *World) func() {
	w.story(func(t *story) {
		if w.hasOtherRows() { // they would not be alike
			return
		}
		m := w.masterNow()
		if emptied := w.servers[1]; w.alone && emptied != m && w.chance(3) {
			t.replaceDuringComparison(emptied)
		} else {
			t.findLack(nil)
		}
		if w.chance(2) {
			t.stopAndStart(m, w.between(time.Second, 8*time.Second), w.chance(2))
		} else {
			t.breaks("the master dies", func() { m.kill(w.chance(2)) })
			t.quietly(w.between(4*time.Second, 8*time.Second))
			if w.chance(2) {
				w.consent()
				t.wait(3 * time.Second)
			}
			t.breaks("it is back", m.start)
		}
		t.served(soon, "the master came back")
		t.record(func(p *journal.Product, now time.Time) journal.Command { return comparison(p, now, nil) })
		for _, s := range w.servers {
			s.lacksRows, s.inheritsLack = false, false
		}
	})
	return nil
}

// replaceDuringComparison lets a replica miss the comparison, for it has lost its disk. Then it is cloned.
func (t *story) replaceDuringComparison(s *server) {
	t.breaks(s.info.Name+" loses its disk", func() { s.loseDisk(false) })
	t.w.oracle.destroyed = s
	t.findLack(s)
	t.breaks("it boots with an empty one", s.start)
	t.quietly(30 * time.Second)
}

// findLack records that all replicas lack rows, but for one that is away.
func (t *story) findLack(away *server) {
	var lacking []string
	t.record(func(p *journal.Product, now time.Time) journal.Command {
		lacking = nil
		for _, s := range p.Chain.Servers {
			if s.Seat != topology.Master && !s.Uncompared && t.w.byName(s.Name) != away {
				lacking = append(lacking, s.Name)
			}
		}
		return comparison(p, now, lacking)
	})
	for _, name := range lacking {
		t.w.byName(name).lacksRows = true
	}
}

// comparison returns the result that these replicas lack rows alike. It has nothing against the others.
func comparison(p *journal.Product, now time.Time, lacking []string) journal.Command {
	v := journal.Verification{Epoch: p.Chain.Epoch, Master: p.Chain.Master(), Began: now, Ended: now}
	missing := []journal.TableFinding{{Table: "`shop`.`orders`", Kind: journal.RowsMissing}}
	for _, name := range lacking {
		v.Replicas = append(v.Replicas, journal.ComparedReplica{Server: name, Result: journal.DataDiffersAlike, Findings: missing})
	}
	return journal.Command{Verified: &journal.SetVerification{Product: Product, Verification: v}}
}

// record has the leader commit a command, as one of its services does. It tries until that has worked.
func (t *story) record(command func(*journal.Product, time.Time) journal.Command) {
	w, done := t.w, false
	for !done && w.failure == "" {
		if x := w.raft.leader; x != nil && x.term != nil && !x.paused {
			c := command(w.product(), x.Now())
			c.At = x.Now()
			w.raft.propose(&proposal{x, x.termNo, c, func(err error) { done = done || err == nil }})
		}
		t.wait(500 * time.Millisecond)
	}
}

// rollOut writes another time zone into my.cnf everywhere, and restarts the servers in any order. The master may die instead.
func rollOut(w *World) func() {
	const zone = "+01:00"
	w.story(func(t *story) {
		for _, s := range w.servers {
			s.cnfZone = zone
		}
		for _, i := range w.rng.Perm(len(w.servers)) {
			t.record(w.givenUp)
			s := w.servers[i]
			if s == w.masterNow() && w.chance(2) {
				t.breaks("the master dies", func() { s.kill(false) })
				t.wait(3 * time.Second)
				t.breaks("it is back", s.start)
			} else {
				t.stopAndStart(s, time.Second, false)
			}
			t.quietly(6 * time.Second)
		}
		if m := w.masterNow(); w.oracle.oneFault && m.zone() != zone {
			w.fail("my.cnf says %s everywhere, all servers have restarted, and master %s has %s", zone, m.info.Name, m.zone())
		}
	})
	return nil
}

// givenUp is what settings.Service.WatchOptionFiles learns from the master's guard.
func (w *World) givenUp(p *journal.Product, _ time.Time) journal.Command {
	found, m := &journal.SetGivenUp{Product: Product}, w.byName(p.Chain.Master())
	g := topology.GivenUp{Server: m.info.Name, Name: topology.VarTimeZone, Value: m.zone(), Next: m.cnfZone}
	for _, s := range w.servers {
		if s.zone() == m.cnfZone {
			g.Ahead = append(g.Ahead, s.info.Name)
		}
	}
	if m.zone() != m.cnfZone {
		found.Values = []topology.GivenUp{g}
	}
	return journal.Command{GivenUp: found}
}

// stoppedMaster is a run of the master's mysqld that was stopped without a hand-over, and its replicas that were not equal then.
type stoppedMaster struct {
	server  *server
	started time.Duration
	unequal []string
}

// noteStop is called when a server's hand-over has ended. Beside other faults the leader may not have heard of it, or not know the zones.
func (w *World) noteStop(s *server) {
	chain, o := w.product().Chain, &w.oracle
	told := chain.Stop != nil && chain.Stop.Process == s.process()
	if !w.drifts || s != w.masterNow() || !(w.alone || told) {
		return
	}
	o.stopped = stoppedMaster{server: s, started: s.startedAt}
	for _, info := range chain.Servers {
		zone := w.byName(info.Name).zone()
		otherZone := zone != s.zone() && zone != s.cnfZone
		if info.Uncompared || (o.oneFault && otherZone) {
			o.stopped.unequal = append(o.stopped.unequal, info.Name)
		}
	}
}

// checkHeirOfFailover is called when a failover is accepted. Only a person promotes an unequal server after a stop, and one that is known
// to lack rows only with consent.
func (w *World) checkHeirOfFailover(plan *promote.Plan) {
	if plan.Rule == topology.RuleOperator {
		w.oracle.stopped = stoppedMaster{}
	}
	stopped := w.oracle.stopped
	stillAway := stopped.server == w.byName(plan.From) && stopped.server.startedAt == stopped.started
	if stillAway && slices.Contains(stopped.unequal, plan.Target) {
		w.fail("the stop of %s led to a failover to %s, which is not known to be equal", plan.From, plan.Target)
	}
	v := w.product().Verification
	if v == nil || v.Master != plan.From || plan.Loss != nil {
		return
	}
	heir := w.byName(plan.Target)
	for _, r := range v.Replicas {
		itself := r.Server == plan.Target && plan.Differs != "" && !heir.copied
		if r.Result == journal.DataDiffersAlike && (itself || heir.inheritsLack) {
			w.fail("%s is promoted without consent, although it is known to lack rows of %s", plan.Target, plan.From)
		}
	}
}

// replaceStoppedMaster is the person who is paged because a stopped master stays away.
func (w *World) replaceStoppedMaster() {
	if w.product().Chain.Stop != nil && w.masterNow().doomed {
		w.failOver()
	}
}
