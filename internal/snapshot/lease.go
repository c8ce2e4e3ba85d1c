package snapshot

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
)

// Lease is an object in the store that marks backups as in use, so that a sweep leaves them. It stays valid while it is rewritten
// regularly, so the lease of a dead process soon expires. Its age is by the store's clock: no two machines' clocks are compared. A nil
// Lease protects nothing.
//
// Readers and writers first store a lease, and then look for the snapshot. Pruning first removes the snapshot's manifest, and then looks
// for leases. So at least one of them notices the other.
type Lease struct {
	store object.Store
	key   string
	body  []byte
	end   context.CancelFunc // stops the renewals
	done  chan struct{}

	mu      sync.Mutex
	renewed time.Time // the last renewal, by this machine's clock
}

const (
	// leaseTTL is how long a lease stays valid without renewal, by the store's clock.
	leaseTTL        = 15 * time.Minute
	leaseRenewEvery = 2 * time.Minute
	// leaseTimeout limits one request to renew or release a lease.
	leaseTimeout = 30 * time.Second
	// leasePollEvery is how often a process that waits for another's lease asks again.
	leasePollEvery = time.Second
)

// The kinds of leases, which are stored markers that a process is working in the store.
const (
	leaseReader = "readers" // held by a reader of one snapshot, whose ID follows in the key
	leaseWriter = "writers" // held by a writer whose new backup refers to existing objects
	leaseSweep  = "sweeps"  // held while garbage is removed
)

// ErrBusy means that another process is working in the store. Try again later.
var ErrBusy = errors.New("the store is in use")

// LeaseSnapshot takes a lease that keeps a snapshot from being pruned until End, even if its retention ends. what labels the lease. The
// error is object.ErrNotFound if the snapshot is gone. After any other, such as a denied write, the caller may go on without a lease.
func LeaseSnapshot(ctx context.Context, store object.Store, product, id, what string) (*Lease, error) {
	l, err := takeLease(ctx, store, leaseKey(product, leaseReader, id), what)
	if err != nil {
		return nil, err
	}
	// It is looked for after the lease is there: a sweep removes the manifest first, and
	// looks for leases after that.
	if _, err := store.GetRange(ctx, ManifestKey(product, id), 0, 1); err != nil {
		l.End()
		return nil, err
	}
	return l, nil
}

// LeaseAll takes a lease that protects all objects of a product from a sweep until End. A process needs it before it refers to existing
// objects, which may look like garbage. It waits for a running sweep, and returns ErrBusy if ctx ends first. what labels the lease.
func LeaseAll(ctx context.Context, store object.Store, product, what string) (*Lease, error) {
	l, err := takeLease(ctx, store, leaseKey(product, leaseWriter), what)
	if err != nil {
		return nil, err
	}
	if err := l.awaitSweeps(ctx, product); err != nil {
		l.End()
		return nil, err
	}
	return l, nil
}

// awaitSweeps returns when no sweep is running. A sweep looks for this lease after it has written its own, so at least one of the two sees
// the other.
func (l *Lease) awaitSweeps(ctx context.Context, product string) error {
	busy := false
	for {
		others, err := liveLeases(ctx, l.store, product, l.key)
		switch {
		case err == nil && len(others[leaseSweep]) == 0:
			return nil
		case err != nil && ctx.Err() == nil:
			return err
		}
		busy = busy || err == nil
		if !retry.Sleep(ctx, leasePollEvery) {
			if busy {
				return fmt.Errorf("a clean-up of the store is running: %w", ErrBusy)
			}
			return ctx.Err()
		}
	}
}

// leaseKey returns a new, random object key for a lease. path is the kind of lease and, for a reader, the snapshot ID.
func leaseKey(product string, path ...string) string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails (documentation of crypto/rand)
	return fmt.Sprintf("%sleases/%s/%x.json", Prefix(product), strings.Join(path, "/"), random)
}

// takeLease writes a lease under key, with the label what, and keeps renewing it until End.
func takeLease(ctx context.Context, store object.Store, key, what string) (*Lease, error) {
	host, _ := os.Hostname() // it is for persons only
	body, err := json.Marshal(map[string]any{"what": what, "host": host, "pid": os.Getpid()})
	if err != nil {
		return nil, err
	}
	l := &Lease{store: store, key: key, body: body, done: make(chan struct{})}
	if err := l.renew(ctx); err != nil {
		return nil, fmt.Errorf("take a lease: %w", err)
	}
	ctx, l.end = context.WithCancel(context.WithoutCancel(ctx))
	go l.renewLoop(ctx)
	return l, nil
}

// renewLoop renews the lease until End. A failed renewal is retried before the lease expires.
func (l *Lease) renewLoop(ctx context.Context) {
	defer close(l.done)
	tick := time.NewTicker(leaseRenewEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			_ = l.renew(ctx)
		}
	}
}

// renew rewrites the lease. Its age counts from before the call, because the store cannot have dated it earlier.
func (l *Lease) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	began := time.Now()
	if _, err := l.store.Put(ctx, l.key, l.body, object.Always); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewed = began
	return nil
}

// isValid reports whether the lease is valid, with half of its lifetime as a margin.
func (l *Lease) isValid() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.renewed) < leaseTTL/2
}

// End releases the lease. If its object cannot be deleted, it expires by itself.
func (l *Lease) End() {
	if l == nil {
		return
	}
	l.end()
	<-l.done
	ctx, cancel := context.WithTimeout(context.Background(), leaseTimeout)
	defer cancel()
	_ = l.store.Delete(ctx, l.key)
}

// liveLeases returns the valid leases of other processes, as a map from the kind of lease to the rest of each key. ours is the key of a
// lease that the caller just wrote; its timestamp gives the store's current time.
func liveLeases(ctx context.Context, store object.Store, product, ours string) (map[string][]string, error) {
	entries, err := store.List(ctx, Prefix(product)+"leases/")
	if err != nil {
		return nil, err
	}
	now, err := modifiedAt(entries, ours)
	if err != nil {
		return nil, err
	}
	return liveLeasesIn(entries, product, ours, now), nil
}

// modifiedAt returns when the object with that key was written, by the store's clock.
func modifiedAt(entries []object.Entry, key string) (time.Time, error) {
	for _, e := range entries {
		if e.Key == key {
			return e.Modified, nil
		}
	}
	return time.Time{}, fmt.Errorf("the store does not list %s, which was just written", key)
}

// liveLeasesIn returns the unexpired leases in a listing, by kind, except the one with the key ours.
func liveLeasesIn(entries []object.Entry, product, ours string, now time.Time) map[string][]string {
	live := map[string][]string{}
	for _, e := range entries {
		rest, isLease := strings.CutPrefix(e.Key, Prefix(product)+"leases/")
		kind, name, _ := strings.Cut(rest, "/")
		if isLease && e.Key != ours && now.Sub(e.Modified) < leaseTTL {
			live[kind] = append(live[kind], name)
		}
	}
	return live
}

// leasedSnapshots returns the IDs of the snapshots that a reader is using. live maps each kind of lease to the key suffixes of valid ones.
func leasedSnapshots(live map[string][]string) map[string]bool {
	ids := map[string]bool{}
	for _, name := range live[leaseReader] {
		id, _, _ := strings.Cut(name, "/")
		ids[id] = true
	}
	return ids
}
