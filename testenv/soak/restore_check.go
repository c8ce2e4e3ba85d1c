package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

const (
	// settleAtMost is how long the recovery point may stand still in a healthy chain. No snapshot is sure to be scheduled that soon.
	settleAtMost = 90 * time.Second
	// reportTravel is more than a report of the dump service takes to the leader.
	reportTravel = time.Second
)

// Restores counts the restores that were held against the ledger.
type Restores struct {
	// ToEnd, ToMoment and ToMaster succeeded: the last kind became the master of a new chain.
	ToEnd, ToMoment, ToMaster int
	// Earlier counts those among them that chose an earlier timeline.
	Earlier int
	// Refused were refused by right.
	Refused int
}

// Add adds the counts of other.
func (n *Restores) Add(other Restores) {
	*n = Restores{n.ToEnd + other.ToEnd, n.ToMoment + other.ToMoment, n.ToMaster + other.ToMaster, n.Earlier + other.Earlier,
		n.Refused + other.Refused}
}

func (n Restores) String() string {
	return fmt.Sprintf("%d restores checked (%d to the end, %d to a moment, %d as masters; %d of earlier timelines), %d rightly refused",
		n.ToEnd+n.ToMoment+n.ToMaster, n.ToEnd, n.ToMoment, n.ToMaster, n.Earlier, n.Refused)
}

// startBackups starts the dump service, and a server that restores are checked in. It waits for the first snapshot.
func (d *deployment) startBackups(ctx context.Context) (err error) {
	if err := d.writeThrough(ctx, d.stage.Chain.At(master), pagesSQL); err != nil {
		return err
	}
	if err := d.stage.StartDump(ctx, "every: 5m", "ship: {every: 1s}"); err != nil {
		return err
	}
	d.readers, err = testenv.NewChain(ctx, d.stage.site.Chain(readerOptions()))
	if err != nil {
		return err
	}
	copies, err := d.stage.AwaitCopies(ctx, "the first snapshot", recoverAtMost, func(c api.Copies) bool { return c.Newest != nil })
	if err != nil {
		return err
	}
	d.era().gaps = []span{{to: copies.Newest.Point}}
	return nil
}

// settle waits until status reports a recovery point after a moment, in every store.
func (d *deployment) settle(ctx context.Context, moment time.Time) error {
	return testenv.Poll(ctx, settleAtMost, func(ctx context.Context) error {
		_ = testenv.Pause(ctx, 200*time.Millisecond) // the next call sees the end of ctx
		asked := time.Now()
		p, err := d.status(ctx)
		if err != nil || p.Backups == nil || p.Backups.Newest == nil || len(p.Backups.Stores) == 0 {
			return errors.Join(errors.New("status knows no backup"), err)
		}
		copies, point := p.Backups, asked
		for _, store := range copies.Stores {
			reached := asked.Add(-time.Duration(store.ShippedMs+copies.SilentMs)*time.Millisecond - reportTravel)
			if store.ShippedMs < 0 || reached.Before(moment) {
				return fmt.Errorf("%+v; waiting: %q, failing: %q", store, copies.Waiting, copies.Failing)
			}
			if reached.Before(point) {
				point = reached
			}
		}
		if r := copies.Restorable; r != nil && len(r.Windows) > 0 { // the stores learn of idle time only at intervals
			if to := r.Windows[len(r.Windows)-1].To; to.Before(moment) {
				return fmt.Errorf("a restore reaches only %s", to)
			} else if to.Before(point) {
				point = to
			}
		}
		d.era().promised = point
		return nil
	})
}

// purgedAtDump returns the transactions that the dump slave has outside its binary log. Only they can leave a gap in the backups.
func (d *deployment) purgedAtDump(ctx context.Context) ([]string, error) {
	return column(ctx, d.stage.Chain.At(dump), "SELECT @@GLOBAL.gtid_purged")
}

// beginBackups notes from which state a gap of this round would begin.
func (r *round) beginBackups(ctx context.Context) (err error) {
	if err = r.settle(ctx, time.Now().Add(-noticed)); err == nil {
		r.purged, err = r.purgedAtDump(ctx)
	}
	return err
}

// checkBackups restores the end, a moment of this round and a moment of any timeline, and holds each against the ledger.
func (r *round) checkBackups(ctx context.Context) {
	now := r.era()
	before := now.promised
	if err := r.settle(ctx, time.Now()); err != nil {
		r.findf(backupsComeBack, "the chain is healthy, and the recovery point stands still: %v", err)
		return
	}
	timeline := now.timeline
	end := r.checkRestore(ctx, wish{era: now})
	if timeline != 0 && now.timeline != timeline { // what it had shipped just before is withdrawn too
		now.gaps = append(now.gaps, span{before.Add(-2 * noticed), end.Point})
	}
	if purged, err := r.purgedAtDump(ctx); err != nil {
		r.findf(backupsComeBack, "status says healthy, but the dump slave cannot be asked: %v", err)
	} else if !slices.Equal(purged, r.purged) {
		now.gaps = append(now.gaps, span{before, end.Point})
	}
	r.checkRestore(ctx, wish{era: now, moment: r.between(r.began, now.promised)})
	r.checkRestore(ctx, r.anyWish())
}

// between draws a moment.
func (r *round) between(from, to time.Time) time.Time {
	return from.Add(time.Duration(r.chance.Float64() * float64(to.Sub(from)))).Truncate(time.Microsecond)
}

// anyWish draws an era that a restore can name, and a moment of its history up to its recovery point.
func (r *round) anyWish() wish {
	e := oneOf(r.chance, r.eras...)
	for _, later := range r.eras[slices.Index(r.eras, e):] {
		if later.timeline == e.timeline { // it has continued the timeline
			e = later
		}
	}
	if e.timeline == 0 {
		e = r.era()
	}
	moment := r.between(r.eras[0].began, e.promised)
	return wish{era: e, named: e != r.era() || e.inFork(moment), moment: moment}
}

func (r *round) checkRestore(ctx context.Context, w wish) restored {
	got, err := r.restoreInto(ctx, r.readers.Servers[0], w)
	switch {
	case errors.Is(err, errRefused) && !w.moment.IsZero() && w.era.inGap(w.moment):
		r.Restores.Refused++
		return got
	case errors.Is(err, errRefused) && !w.named && w.era.inFork(w.moment):
		r.Restores.Refused++
		w.named = true
		return r.checkRestore(ctx, w)
	case err != nil:
		r.findf(backupsComeBack, "%s fails, and the recovery point was %s: %v", w, w.era.promised.Format(clock), err)
		return got
	case w.moment.IsZero():
		r.Restores.ToEnd++
	default:
		r.Restores.ToMoment++
	}
	history := w.era.writes(r.load.writer.Writes())
	if w.era == r.era() { // the master knows what became of the writes without an answer
		ids, err := ledger.IDs(ctx, r.inSeat(master).DB())
		if err != nil {
			r.findf(backupsComeBack, "status says healthy, but the master cannot be read: %v", err)
			return got
		}
		history = w.era.writes(r.load.writer.Writes()).Among(ids)
	}
	r.judgeRestored(w, history, got)
	return got
}

// judgeRestored holds a restore against a history, and learns the number of its timeline.
func (r *round) judgeRestored(w wish, history ledger.Writes, got restored) {
	reach := w.reach()
	for _, finding := range ledger.JudgeRestore(history, reach.from, reach.to, got.ids) {
		r.findf(backupsComeBack, "%s %s", w, finding)
	}
	switch {
	case w.named && w.era != r.era():
		r.Restores.Earlier++
	case w.named:
	case got.Timeline == 0:
		r.findf(backupsComeBack, "%s names no timeline", w)
	case w.moment.IsZero() || w.era.timeline == 0:
		w.era.timeline = got.Timeline
	}
}
