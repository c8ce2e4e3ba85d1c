package watcher

import (
	"context"
	"io"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// RestoreWithoutLeader ends the commit throttles and the skipped syncs that a lost leader has left, while no new one can be elected. It
// restores the operator's own settings, and is the only change that a watcher makes without leading. It runs until ctx ends. hearsLeader
// reports whether this watcher is in contact with a leader.
func (w *Watcher) RestoreWithoutLeader(ctx context.Context, hearsLeader func() bool) {
	var watches map[string]*topology.ThrottleWatch // by address; nil before the first leader, when the journal may be old
	var heardAt time.Time
	for retry.Sleep(ctx, probe.StatusProbeInterval) {
		if hearsLeader() {
			watches, heardAt = map[string]*topology.ThrottleWatch{}, time.Now()
		} else if watches != nil {
			w.endAbandonedOnce(ctx, watches)
			if time.Since(heardAt) >= topology.AbandonedAfter {
				w.restoreAbandonedSyncs(ctx)
			}
		}
	}
}

// restoreAbandonedSyncs makes each relaxed server sync its commits again. The journal keeps it as relaxed until there is a leader.
func (w *Watcher) restoreAbandonedSyncs(ctx context.Context) {
	for product, p := range w.State().Products {
		for _, s := range p.Chain.Servers {
			if s.Relaxed == "" {
				continue
			}
			seen := w.View(ctx, product, false).Sightings[s.Name]
			if seen.Contact != topology.Answered || seen.Facts == nil || !s.RelaxedIn(*seen.Facts) || seen.Facts.SyncsCommits() {
				continue
			}
			if err := w.restoreSyncs(ctx, s); err != nil && ctx.Err() == nil {
				w.log.Warn("syncs are still skipped", "product", product, "server", s.Name, "error", err)
			}
		}
	}
}

func (w *Watcher) restoreSyncs(ctx context.Context, s topology.Server) error {
	server := w.cfg.Open(s, nil)
	if c, ok := server.(io.Closer); ok {
		defer c.Close()
	}
	if err := server.SetSyncs(ctx, true); err != nil {
		return err
	}
	w.log.Warn("syncs no longer skipped", "server", s.Name, "why", "there is no leader")
	return nil
}

// endAbandonedOnce checks each master once, and removes a commit throttle that a lost leader has left. watches tracks each master's commit
// delay between calls, by address.
func (w *Watcher) endAbandonedOnce(ctx context.Context, watches map[string]*topology.ThrottleWatch) {
	for product, p := range w.State().Products {
		master, _ := p.Chain.At(topology.Master)
		seen := w.View(ctx, product, false).Sightings[master.Name]
		if seen.Contact != topology.Answered || seen.Facts == nil {
			continue
		}
		watch := watches[master.Addr()]
		if watch == nil {
			watch = &topology.ThrottleWatch{Own: master.CommitDelay}
			watches[master.Addr()] = watch
		}
		if !watch.Abandoned(seen.Facts.CommitDelay, time.Now()) {
			continue
		}
		if err := w.endThrottle(ctx, master, watch); err != nil && ctx.Err() == nil {
			w.log.Warn("commits are still delayed", "product", product, "server", master.Name, "error", err)
		}
	}
}

// endThrottle removes a commit throttle that a lost leader has left at the master. watch has the commit delay seen so far, and the one to
// restore. The setting is read again first, because an operator may have changed it.
func (w *Watcher) endThrottle(ctx context.Context, master topology.Server, watch *topology.ThrottleWatch) error {
	server := w.cfg.Open(master, nil)
	if c, ok := server.(io.Closer); ok {
		defer c.Close()
	}
	facts, err := server.Status(ctx)
	if err != nil || !watch.Abandoned(facts.CommitDelay, time.Now()) {
		return err
	}
	if err := server.SetCommitDelay(ctx, watch.Own); err != nil {
		return err
	}
	w.log.Warn("commits no longer delayed", "server", master.Name, "why", "there is no leader")
	return nil
}
