package follow

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

// configSource waits for the next published config. *source.Source implements it.
type configSource interface {
	Next(ctx context.Context, after *publish.Head) (*publish.Head, error)
}

// sinkUpdater applies each new config to one Sink, such as HAProxy or DNS, and resyncs it periodically.
type sinkUpdater struct {
	*target
	sink    Sink
	configs configSource
	logger  hclog.Logger

	visited *publish.Head // the config of the last sync, successful or not
	urgent  []string      // products whose new writer the sink may not have yet, newest first
}

// run syncs the sink for each new config, and periodically without one, until ctx ends. A sync in progress is completed first.
func (t *sinkUpdater) run(ctx context.Context) {
	var backoff time.Duration
	var failed *publish.Head // the config of the last failure that was told, nil after a success
	var told time.Time
	head, err := t.configs.Next(ctx, nil)
	for err == nil {
		if head, err = t.debounce(ctx, t.configs, head); err != nil {
			return
		}
		began, pause := time.Now(), t.resyncInterval()
		changes, failure := t.update(ctx, head)
		head = t.visited
		if failure == nil || failed != head {
			backoff, failed = 0, nil
		}
		if failure != nil {
			// The other products are compared as often as ever, and a program that was away is told soon after it is back.
			backoff = retry.Backoff{First: retryMin, Max: min(resyncInterval, pause)}.Next(backoff)
			pause = backoff
		}
		if failed == nil || len(changes) > 0 || time.Since(told) >= resyncInterval {
			if failure = t.recordResult(head, time.Since(began), changes, failure, t.logger); failure != nil {
				t.logger.Warn("config not applied", "version", head.Document.Version, "retry", pause, "error", failure)
				failed, told = head, time.Now()
			}
		}
		head, err = nextWithin(ctx, t.configs, head, pause)
	}
}

// update syncs the Sink to the config head. If a later config changes a writer meanwhile, it syncs to that config instead. Afterwards
// t.visited is the config that it used.
func (t *sinkUpdater) update(ctx context.Context, head *publish.Head) (changes []string, err error) {
	mover, can := t.sink.(Mover)
	if !can {
		t.visited = head
		defer t.running.recordWriters(t.name(), head)
		return t.sync(ctx, t.sink, head)
	}
	for {
		changes = append(changes, t.moveWriters(ctx, mover, head)...)
		more, newer, err := t.syncAll(ctx, head)
		changes = append(changes, more...)
		if newer == nil {
			t.urgent = nil
			t.running.recordWriters(t.name(), head)
			return changes, err
		}
		head = newer
	}
}

// moveWriters applies only the writers that changed since the last sync. Failures are left to the full sync that follows.
func (t *sinkUpdater) moveWriters(ctx context.Context, mover Mover, head *publish.Head) (changes []string) {
	if t.visited != nil {
		moved := movedWriters(t.visited.Document, head.Document)
		t.urgent = append(moved, slices.DeleteFunc(t.urgent, func(name string) bool { return slices.Contains(moved, name) })...)
	}
	t.visited = head
	if len(t.urgent) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout())
	defer cancel()
	changes, err := mover.Move(ctx, head.Document, t.urgent)
	if err != nil {
		t.logger.Debug("writers not moved at the first try", "products", t.urgent, "error", err)
		return changes
	}
	t.urgent = nil
	t.running.recordWriters(t.name(), head)
	return changes
}

// syncAll syncs all products to head. A config that changes a writer interrupts it, and is returned as newer.
func (t *sinkUpdater) syncAll(ctx context.Context, head *publish.Head) (changes []string, newer *publish.Head, err error) {
	comparing, giveWay := context.WithTimeout(context.WithoutCancel(ctx), t.timeout())
	watching, stop := context.WithCancel(ctx)
	found := make(chan *publish.Head, 1)
	go func() {
		defer close(found)
		for next, err := t.configs.Next(watching, head); err == nil; next, err = t.configs.Next(watching, next) {
			if len(movedWriters(head.Document, next.Document)) > 0 {
				found <- next
				giveWay()
				return
			}
		}
	}()
	changes, err = t.sink.Sync(comparing, head.Document, false)
	giveWay()
	stop()
	if newer = <-found; err == nil { // it was done in time
		newer = nil
	}
	return changes, newer, err
}

// movedWriters returns the products of next that are new, or have another writer or epoch than in last.
func movedWriters(last, next *publish.Document) (products []string) {
	for name, now := range next.Products {
		before, known := last.Products[name]
		if !known || before.Epoch != now.Epoch || (before.Writer == nil) != (now.Writer == nil) || now.Writer != nil &&
			*before.Writer != *now.Writer {
			products = append(products, name)
		}
	}
	slices.Sort(products)
	return products
}
