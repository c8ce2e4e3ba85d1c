package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// drift is how a server of an old site is unlike the others, without a trace in the GTIDs.
type drift struct {
	// oldRows tells the rows from before the GTIDs apart. It is 0 for those of the first master.
	oldRows int
	// copied is true if a clone brought those rows, and it has not been the master since.
	copied bool
	// lacksRows is true while a comparison's finding about it stands. inheritsLack is true if it was cloned from such a server.
	lacksRows, inheritsLack bool
	// ownTable is true if it has a table that was made without the binary log, and that no comparison has seen.
	ownTable bool
	// variables has its time zone. It is nil in a world without drift.
	variables topology.Variables
	// cnfZone is the time zone of its my.cnf, and assignedIn the run of mysqld that was last given another.
	cnfZone    string
	assignedIn int
}

func (d *drift) zone() string {
	v, _ := d.variables.Named(topology.VarTimeZone)
	return v.Value
}

// readMyCnf is a part of each start.
func (d *drift) readMyCnf() {
	if d.cnfZone != "" {
		d.variables = inZone(d.cnfZone)
	}
}

func inZone(zone string) topology.Variables {
	return topology.Variables{{Name: topology.VarTimeZone, Value: zone, Likeness: topology.Everywhere}}
}

// drawDrift gives one world in five replicas that are uncompared or unlike, and marks the uncompared ones in the chain. It has dice of
// its own, so that those of the other worlds fall as they did.
func (w *World) drawDrift(chain topology.Chain) {
	dice := rand.New(rand.NewPCG(w.seed, 0x6472696674+uint64(w.site)))
	if drawn := dice.IntN(5) == 0 && !w.opts.NoDrift && w.opts.Scenario == "" && !w.opts.Trial; !drawn && !w.opts.Drift {
		return
	}
	w.drifts = true
	for i, s := range w.servers {
		s.cnfZone = "+00:00"
		s.readMyCnf()
		if i == 0 {
			continue
		}
		chain.Servers[i].Uncompared = dice.IntN(2) == 0
		if chain.Servers[i].Uncompared && dice.IntN(3) == 0 && w.pair == nil { // nothing compares the rows of two sites
			s.oldRows = s.id
		}
		if dice.IntN(4) == 0 {
			s.cnfZone = "+09:00"
			s.readMyCnf()
		}
		s.ownTable = dice.IntN(4) == 0
	}
	w.after(time.Duration(dice.Int64N(int64(20*time.Second))), w.compare)
}

// hasOtherRows says that a server has other old rows than the first master. That is a fault: a comparison bars it.
func (w *World) hasOtherRows() bool {
	return slices.ContainsFunc(w.servers, func(s *server) bool { return s.oldRows != 0 })
}

// isForeign says that failoverd leaves the server alone, for it has old rows and never got a transaction of the chain.
func (w *World) isForeign(name string) bool {
	if !w.drifts {
		return false
	}
	seen := w.seenByLeader()
	return seen != nil && seen.Foreign(name)
}

// checkEqual is called when a promotion opens s in place of old: a planned one goes only to an equal server, and any other says what is
// unknown, and first copies the settings that the leader knew. A stop is planned too, but need not keep what my.cnf has given up.
func (w *World) checkEqual(s, old *server, open *promote.Progress) {
	plan := open.Plan
	planned := plan.Kind == promote.Switchover && plan.Purpose != promote.RecordsMove
	atStop := plan.Actor != "operator" && plan.Rolling == 0
	copied := !slices.ContainsFunc(open.Notes, func(n promote.Note) bool { return n.Failed })
	restarted := stepAt(plan.Steps, promote.Alike, s.info.Name) >= 0 && s.assignedIn != s.boot
	givenUp := atStop && old.zone() != old.cnfZone
	unlike := s.zone() != old.zone() && !givenUp
	lacksFormer := slices.ContainsFunc(plan.After.Last.Former, func(was topology.FormerValue) bool { // old may have started anew since
		return was.Server == plan.From && was.Value != s.zone()
	})
	s.copied = false
	switch {
	case !w.drifts || old.info.Name != plan.From:
	case planned && (unlike || s.oldRows != old.oldRows):
		w.fail("a planned change went to %s, which is not equal to %s", s.info.Name, plan.From)
	case s.oldRows != old.oldRows && plan.Unproved == "" && plan.Loss == nil:
		w.fail("%s was opened with other rows than %s, and nothing says that the loss is unknown", s.info.Name, plan.From)
	case plan.Kind == promote.Failover && copied && !restarted && lacksFormer:
		w.fail("%s was opened without the settings of %s", s.info.Name, plan.From)
	}
}

// checkNothingOwn is called when a clone erases the data of a replica.
func (w *World) checkNothingOwn(s *server) {
	switch {
	case !w.drifts || s == w.masterNow() || s.clone.toldOfOwn:
	case s.ownTable && !s.clone.donor.ownTable && !w.masterNow().ownTable:
		w.fail("the data of %s was dropped with a table that the master lacks, and nobody was told", s.info.Name)
	case s.oldRows != s.clone.masterRows && !s.clone.ordered && !s.blank && !s.copied:
		w.fail("the data of %s was dropped with rows that the master lacks, and nobody was asked", s.info.Name)
	}
}

// Variables implements reach.Server.
func (c *control) Variables(context.Context) (topology.Variables, error) { return c.s.variables, nil }

// Assign implements reach.Server.
func (c *control) Assign(ctx context.Context, all []topology.Assignment) error {
	return c.change(ctx, "assign", func(r *request) {
		if all[0].Persist {
			c.s.w.fail("%s was told to persist %s, which would win over its my.cnf", c.s.info.Name, all[0].Name)
		}
		c.s.variables = inZone(all[0].Value)
		c.s.variables[0].Unsaved = all[0].Value != c.s.cnfZone
		c.s.assignedIn = c.s.boot
		c.s.idle = nil
		r.reply(nil)
	})
}

// Tables implements reach.Server.
func (c *control) Tables(ctx context.Context) (tables []string, err error) {
	if !c.s.ownTable {
		return nil, nil
	}
	err = c.call(ctx, "list tables", probe.StatusProbeTimeout, func(r *request) {
		tables = []string{"`reports`.`daily`"}
		r.reply(nil)
	})
	return tables, err
}

// Redefined implements reach.Server. No simulated transaction makes or drops a table.
func (c *control) Redefined(context.Context, gtidset.Set) (topology.Redefined, error) {
	return topology.Redefined{}, nil
}

// shopDatabase is what the servers of a world with drift have.
var shopDatabase = []string{"shop"}
