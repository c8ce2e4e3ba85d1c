package webservers

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

// promotion is a published change of master. Tracker keeps it in order to measure how fast the web servers switch to the new master.
type promotion struct {
	product string
	epoch   uint64
	at      time.Time // when this watcher published it
}

const (
	// rolloutTimeout is how long the web servers have to switch to a new master before the history names those that did not.
	rolloutTimeout = time.Minute
	// allReportedAfter is how long a new leader waits until every web server has reported to it.
	allReportedAfter = 2 * wire.ReportInterval
	// rolloutCheckInterval is how often the leader checks whether all web servers have switched.
	rolloutCheckInterval = time.Second
)

// webServerSwitch says whether and when one web server switched to the new master.
type webServerSwitch struct {
	label    string        // the web server's display name
	switched bool          // true if it uses the new master
	after    time.Duration // the time from the promotion until the web server used the new master
}

// rollout summarizes how fast the web servers switched to the new master. final is true once all did, or after rolloutTimeout.
func (p promotion) rollout(switches []webServerSwitch, now time.Time) (rollout journal.Moved, final bool) {
	rollout = journal.Moved{Product: p.product, Epoch: p.epoch, Known: len(switches)}
	var took []time.Duration
	for _, a := range switches {
		if a.switched {
			took = append(took, a.after)
		} else {
			rollout.Missing = append(rollout.Missing, a.label)
		}
	}
	slices.Sort(took)
	slices.Sort(rollout.Missing)
	rollout.Moved = len(took)
	rollout.Missing = rollout.Missing[:min(len(rollout.Missing), journal.MaxMissingNames)]
	within := func(percent int) int64 {
		n := (len(switches)*percent + 99) / 100
		if n == 0 || n > len(took) {
			return 0
		}
		return max(1, took[n-1].Milliseconds())
	}
	rollout.HalfMs, rollout.MostMs, rollout.AllMs = within(50), within(95), within(100)
	return rollout, len(took) == len(switches) || now.Sub(p.at) >= rolloutTimeout
}

// webServerSwitches returns whether and when each web server switched to the master that p promoted. The caller must hold w.mu.
func (w *Tracker) webServerSwitches(p promotion) []webServerSwitch {
	var out []webServerSwitch
	for who, r := range w.states {
		if r.report == nil || r.stopped || p.at.Sub(r.reportedAt) > followerSilenceTimeout || !follows(r.report.Products, p.product) {
			continue
		}
		one := webServerSwitch{label: followerStatus(who, *r, nil, r.reportedAt).Label(), switched: r.report.Epochs[p.product] >= p.epoch}
		if ms, known := r.report.MovedMs[p.product]; known {
			one.after = max(0, msBefore(r.reportedAt, ms).Sub(p.at))
		} else if one.switched {
			continue // it was started after the promotion
		}
		out = append(out, one)
	}
	return out
}

// finishedRollouts returns how fast the web servers switched to each new master. It covers a promotion once all web servers have switched,
// or rolloutTimeout has passed.
func (w *Tracker) finishedRollouts(now time.Time) []journal.Moved {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordNewVersion(now)
	w.forgetPromotions(now)
	w.dropSilent(now)
	var out []journal.Moved
	for _, p := range w.promotions {
		if result, final := p.rollout(w.webServerSwitches(p), now); final {
			out = append(out, result)
		}
	}
	return out
}

// forgetPromotions drops the promotions that are older than twice rolloutTimeout.
func (w *Tracker) forgetPromotions(now time.Time) {
	w.promotions = slices.DeleteFunc(w.promotions, func(p promotion) bool { return now.Sub(p.at) > 2*rolloutTimeout })
}

// markRecorded stops tracking a promotion. Call it after m, the summary of how fast web servers switched, was written to the history.
func (w *Tracker) markRecorded(m journal.Moved) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.promotions = slices.DeleteFunc(w.promotions, func(p promotion) bool { return p.product == m.Product && p.epoch == m.Epoch })
}

// RecordRollouts is the leader's loop that writes to the history how fast web servers switched to each new master. It runs until term ends.
func (w *Tracker) RecordRollouts(term context.Context) {
	defer w.SetLeading(false, time.Time{})
	for term.Err() == nil {
		if now := w.runner.Clock.Now(); w.SetLeading(true, now) >= allReportedAfter {
			w.commitRollouts(term, now)
		}
		w.runner.Clock.Await(term, rolloutCheckInterval, func() (bool, <-chan struct{}) { return false, nil })
	}
}

// commitRollouts writes to the history how fast the web servers switched to each new master, once that is known.
func (w *Tracker) commitRollouts(ctx context.Context, now time.Time) {
	for _, m := range w.finishedRollouts(now) {
		if m.Known > 0 {
			_, err := w.runner.Watcher.Propose(ctx, journal.Command{At: now, Actor: "failoverd", Moved: &m})
			if errors.Is(err, api.ErrNoQuorum) || errors.Is(err, api.ErrNotLeader) || errors.Is(err, api.ErrUnknownOutcome) {
				return // a later try, or the next leader, records it
			}
		}
		w.markRecorded(m)
	}
}
