package watcher

import (
	"context"
	"io"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// EndAbandonedThrottles removes commit throttles that a lost leader has left, while no new one can be elected. It restores the operator's
// own setting, and is the only change that a watcher makes without leading. It runs until ctx ends. hearsLeader reports whether this
// watcher is in contact with a leader.
func (w *Watcher) EndAbandonedThrottles(ctx context.Context, hearsLeader func() bool) {
	var watches map[string]*topology.ThrottleWatch // by address; nil before the first leader, when the journal may be old
	for retry.Sleep(ctx, probe.StatusProbeInterval) {
		if hearsLeader() {
			watches = map[string]*topology.ThrottleWatch{}
		} else if watches != nil {
			w.endAbandonedOnce(ctx, watches)
		}
	}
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
