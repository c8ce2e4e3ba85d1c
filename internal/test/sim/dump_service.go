package sim

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/topology"
)

// restoreFirm is how long a dump service goes on with a restore while it hears no leader.
const restoreFirm = 6 * time.Second

// dumpService is "failoverd backup run" as far as it restores a backup at the leader's order.
type dumpService struct {
	w      *World
	backup *server // as it was when the backup was taken
	order  *wire.Refill
	heard  time.Time
	told   wire.Refilling
	left   int // seconds of work
}

// Backups implements watcher.Environment.
func (x *simWatcher) Backups(product string) topology.Backups {
	return x.service.DumpServices.Backups(product, x.Now())
}

// Stopping implements watcher.Environment.
func (x *simWatcher) Stopping(product string) map[string]string {
	return x.service.Stops.Stopping(product)
}

// noDonor has a replica come back with an empty disk while all other hosts are lost. They return before, during or after
// its restore.
func noDonor(w *World) func() {
	chain := w.product().Chain
	at := slices.IndexFunc(w.servers, func(s *server) bool { return s != w.masterNow() && !chain.IsAcker(s.info.Name) })
	if at < 0 {
		return nil // nothing is promised when an acker's disk is lost with the master
	}
	empty := w.servers[at]
	d := &dumpService{w: w, backup: &server{executed: empty.executed, data: empty.data.of(empty.executed)}}
	for _, s := range w.servers {
		s.kill(true)
	}
	empty.loseDisk(false)
	d.run()
	w.story(func(t *story) {
		t.wait(w.between(time.Second, 5*time.Second))
		t.breaks(empty.info.Name+" boots with an empty disk", empty.start)
		for waited := time.Duration(0); !empty.up() && waited <= rewindWait; waited += time.Second {
			t.quietly(time.Second)
		}
		away := w.between(10*time.Second, time.Minute)
		t.quietly(away)
		info, _ := w.product().Chain.Server(empty.info.Name)
		owed := w.alone && away > 45*time.Second && chain.Policy.Rebuild == topology.RebuildAuto && d.backup.executed != vec{}
		if owed && (w.stats.Restores == 0 || info.Standing == topology.Quarantined) {
			w.fail("%s was not restored from the backup within %s: %s", info.Name, away, w.state())
		}
		t.repair()
	})
	return nil
}

// run works and reports, once a second.
func (d *dumpService) run() {
	w := d.w
	w.after(time.Second, d.run)
	d.work()
	told := d.told
	send(w, webNode, time.Second, func(ctx context.Context, x *simWatcher) (wire.Orders, error) {
		orders, err := x.service.ReportBackups(ctx, Product, wire.Report{Instance: "sim", Server: w.servers[0].info.Name, Newest: &wire.Copy{}})
		if orders.Refill != nil {
			w.checkRestoreOrder(*orders.Refill)
		}
		if err == nil && told.Server != "" {
			err = x.service.ReportRestore(Product, told)
		}
		return orders, err
	}, func(orders wire.Orders, err error) {
		if err == nil {
			d.order, d.heard = orders.Refill, w.wallClock()
		}
	})
}

func (d *dumpService) work() {
	w := d.w
	if d.told.Phase == "" {
		if !backup.RestoreDue(backup.RestoreTiming{Now: w.wallClock(), Request: d.order, Heard: d.heard, Previous: d.told}) {
			return
		}
		d.told, d.left = wire.Refilling{Server: d.order.Server, UUID: d.order.UUID, Phase: "load"}, 2+w.rng.IntN(15)
	}
	s := w.byName(d.told.Server)
	if d.order == nil || w.wallClock().Sub(d.heard) >= restoreFirm || !s.up() || uuids[s.origin] != d.told.UUID {
		d.told.Phase = ""
		return
	}
	w.checkRestore(s)
	if d.left--; d.left == 0 {
		w.note("restored", s.id, 0, 0)
		w.stats.Restores++
		s.install(d.backup)
		d.told.Phase, d.told.Restored = "", "the backup"
	}
}

// checkRestoreOrder: the journal has the order before the dump service does.
func (w *World) checkRestoreOrder(order wire.Refill) {
	if info, _ := w.product().Chain.Server(order.Server); info.Restoring == "" || info.Restoring != order.UUID {
		w.fail("the dump service is told to restore %s, and the journal has no such order", order.Server)
	}
}

// checkRestore: a backup is written only to a server that has no data, that nobody uses, and that no clone writes to.
func (w *World) checkRestore(s *server) {
	switch info, _ := w.product().Chain.Server(s.info.Name); {
	case !s.blank:
		w.fail("a backup is restored over the data of %s", info.Name)
	case info.Standing == topology.In:
		w.fail("a backup is restored into %s, which is in rotation", info.Name)
	case s.clone != nil && s.clone.state == topology.CloneInProgress:
		w.fail("%s is restored and cloned at once", info.Name)
	}
}
