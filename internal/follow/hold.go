package follow

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/publish"
)

// Holder is a proxy or a Sink that can keep a product's clients waiting during an announced switchover.
type Holder interface {
	// Hold blocks new client work on the product's writer in d, and returns when the running transactions have ended or ctx ends. The hold
	// lasts until release is called, also if Hold returns an error; release is nil only if nothing is held. Release comes after the new config
	// was applied, or when the switchover was withdrawn or took too long. Hold may run concurrently with a config update and with holds of
	// other products.
	Hold(ctx context.Context, d *publish.Document, product string) (release func(context.Context) error, err error)
}

// releaseTimeout limits how long a proxy or Sink may take to resume the clients that it paused for a switchover.
const releaseTimeout = 2 * time.Second

// holdSet starts and releases the holds of all Holders. A product has one hold at a time.
type holdSet struct {
	holders map[string]Holder // by the target's name
	applied *appliedConfigs   // tells which config each target uses
	logger  hclog.Logger

	mu     sync.Mutex
	latest map[string]*hold // by product
}

// hold is the pause of one product's client connections for one announced switchover.
type hold struct {
	end   context.CancelFunc // ends the pause
	ready chan struct{}      // closed when no Holder waits for running work any more
	over  chan struct{}      // closed when all Holders have released
}

// apply ends the product's current hold and, unless the announcement is withdrawn, starts a new one. It does not block. The returned
// channel is closed when the switchover no longer needs to wait for this web server.
func (h *holdSet) apply(ctx context.Context, a wire.Announcement) (ready <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.latest[a.Product]
	if before != nil {
		before.end()
	}
	drainEnds := time.Now().Add(min(time.Duration(a.DrainMs)*time.Millisecond, wire.HoldLimit))
	ctx, end := context.WithTimeout(ctx, min(time.Duration(a.HoldMs)*time.Millisecond, wire.HoldLimit))
	next := &hold{end: end, ready: make(chan struct{}), over: make(chan struct{})}
	h.latest[a.Product] = next
	go func() {
		defer close(next.over)
		defer end()
		if before != nil {
			<-before.over
		}
		var draining, holding sync.WaitGroup
		for target, holder := range h.holders {
			if head := h.applied.headOf(target); !a.Withdrawn && head != nil && predatesSwitchover(a, head.Document) {
				draining.Add(1)
				holding.Go(func() { h.runHolder(ctx, target, holder, head.Document, a, drainEnds, draining.Done) })
			}
		}
		draining.Wait()
		close(next.ready)
		holding.Wait()
	}()
	return next.ready
}

// predatesSwitchover reports whether d is from before the announced switchover: its writer is the outgoing master or an earlier one.
func predatesSwitchover(a wire.Announcement, d *publish.Document) bool {
	p, published := d.Products[a.Product]
	return published && p.Epoch <= a.Epoch
}

// runHolder pauses one target's clients for the switchover a, until the target has the new master's config or ctx ends. d is the target's
// current config. It waits for open transactions until drainEnds at most, and then calls drained.
func (h *holdSet) runHolder(ctx context.Context, target string, holder Holder, d *publish.Document, a wire.Announcement,
	drainEnds time.Time,
	drained func()) {
	logger, began := h.logger.With("target", target, "product", a.Product), time.Now()
	held, moved := context.WithCancel(ctx)
	defer moved()
	go func() {
		h.applied.await(held, target, func(d *publish.Document) bool { return !predatesSwitchover(a, d) })
		moved()
	}()
	draining, cancel := context.WithDeadline(held, drainEnds)
	release, err := holder.Hold(draining, d, a.Product)
	cancel()
	drained()
	if err != nil {
		logger.Warn("not idle before the switchover: clients may see errors", "error", err)
	}
	if release == nil {
		return
	}
	idleAfter := time.Since(began)
	<-held.Done()
	releasing, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if err := release(releasing); err != nil {
		logger.Error("held connections not released", "error", err)
		return
	}
	logger.Info("connections held for a switchover", "drained", idleAfter.Round(time.Millisecond), "held",
		time.Since(began).Round(time.Millisecond), "moved", !predatesSwitchover(a, h.applied.headOf(target).Document))
}

// wait blocks until all holds are released. A hold ends at the latest with the context that started it.
func (h *holdSet) wait() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, one := range h.latest {
		<-one.over
	}
}
