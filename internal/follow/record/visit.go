package record

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// syncRun is the state of one sync: it compares products with their records in a DNS zone, and writes the differences.
type syncRun struct {
	Job
	dry bool
	// done is called for each product that has succeeded or finally failed.
	done func(product string, failed bool)

	left     int // the number of products that are not done
	changes  []string
	failures Failures
}

// maxAttempts limits how often an update is replanned after concurrent changes to the same records.
const maxAttempts = 5

// busyBackoff is the backoff for a throttled request. It is short, because a new writer may be waiting for the request.
var busyBackoff = retry.Backoff{First: 50 * time.Millisecond, Max: 400 * time.Millisecond}

// run updates the groups of products in order. It stops if the zone is unavailable.
func (v *syncRun) run(ctx context.Context, groups ...[]string) (changes []string, err error) {
	v.left = len(slices.Concat(groups...))
	for _, products := range groups {
		if err := v.update(ctx, products); err != nil {
			return v.changes, errors.Join(fmt.Errorf("%w; %d of %d products wait for the next try", err, v.left, len(v.Products)),
				v.failures.Err())
		}
	}
	return v.changes, v.failures.Err()
}

// update compares and updates the products' records. It writes a product with a new epoch at once, and the others after all products are
// read.
func (v *syncRun) update(ctx context.Context, products []string) error {
	var later []Update
	err := v.compare(ctx, products, func(updates []Update) error {
		var now []Update
		for _, u := range updates {
			if u.urgent {
				now = append(now, u)
			} else {
				later = append(later, u)
			}
		}
		return v.write(ctx, now, maxAttempts)
	})
	if err != nil {
		return err
	}
	return v.write(ctx, later, maxAttempts)
}

// compare reads the products' records once. After each request it calls found with the updates that are known to be needed.
func (v *syncRun) compare(ctx context.Context, products []string, found func([]Update) error) error {
	var names []string
	lastNameOf := map[string]string{} // a product can be judged when its last name is read
	for _, product := range products {
		if _, published := v.Document.Products[product]; !published {
			v.finish(product, fmt.Errorf("it is not published, and its records stay; there are: %.300s",
				strings.Join(slices.Sorted(maps.Keys(v.Document.Products)), ", ")))
			continue
		}
		own := v.Products[product].all()
		names, lastNameOf[slices.MaxFunc(own, compareNames)] = append(names, own...), product
	}
	slices.SortFunc(names, compareNames)
	read := map[string]Entry{}
	for len(names) > 0 {
		var entries []Entry
		if err := retryWhileBusy(ctx, func() (err error) { entries, err = v.Zone.Read(ctx, names); return err }); err != nil {
			return err
		}
		var ready []string
		for i, entry := range entries {
			read[names[i]] = entry
			if product, last := lastNameOf[names[i]]; last {
				ready = append(ready, product)
			}
		}
		names = names[len(entries):]
		known := Resolve(ctx, v.hostsToResolve(ready), v.Lookup)
		if ctx.Err() != nil { // the addresses are missing for that reason alone
			return ctx.Err()
		}
		if err := found(v.plan(ready, read, known)); err != nil {
			return err
		}
	}
	return nil
}

// compareNames orders DNS names by their reversed labels, as Route 53 lists them.
func compareNames(a, b string) int { return strings.Compare(SortKey(a), SortKey(b)) }

// hostsToResolve returns the host names whose IP addresses the products' records need.
func (v *syncRun) hostsToResolve(products []string) (hosts []string) {
	for _, product := range products {
		for _, l := range mappingsOf(v.Document.Products[product], v.Products[product]) {
			hosts = append(hosts, l.hostsToResolve()...)
		}
	}
	return hosts
}

// plan returns the updates that the products need, and marks those that need none as finished. read has the current records by DNS name,
// and known the resolved host names.
func (v *syncRun) plan(products []string, read map[string]Entry, known Addresses) (updates []Update) {
	for _, product := range products {
		if u, err := v.updateFor(product, read, known); u != nil {
			updates = append(updates, *u)
		} else {
			v.finish(product, err)
		}
	}
	return updates
}

// updateFor returns the Update that one product needs, or nil. A host that does not resolve is recorded as a failure and left out. read has
// the current records by DNS name, and known the resolved host names.
func (v *syncRun) updateFor(product string, read map[string]Entry, known Addresses) (*Update, error) {
	p, n := v.Document.Products[product], v.Products[product]
	var have, want []Set
	for _, name := range n.all() {
		if read[name].Err != nil {
			return nil, read[name].Err
		}
		have = append(have, read[name].Sets...)
	}
	delete(v.failures, product)
	for _, l := range mappingsOf(p, n) {
		sets, err := l.recordSets(v.TTL, known)
		v.fail(product, err)
		want = append(want, sets...)
	}
	return planUpdate(product, n, have, want, v.Document, v.TTL)
}

// write sends the updates to the zone, in batches within its size limit. tries limits the attempts after concurrent changes.
func (v *syncRun) write(ctx context.Context, updates []Update, tries int) error {
	for len(updates) > 0 {
		n := v.Zone.Limit().countFitting(updates)
		if err := v.writeBatch(ctx, updates[:n], tries); err != nil {
			return err
		}
		updates = updates[n:]
	}
	return nil
}

// writeBatch sends the updates to the zone in one atomic request. tries limits the attempts after concurrent changes.
func (v *syncRun) writeBatch(ctx context.Context, batch []Update, tries int) error {
	if !v.dry {
		err := retryWhileBusy(ctx, func() error { return v.Zone.Change(ctx, batch) })
		if refusal, refused := errors.AsType[Refusal](err); refused {
			return v.retryRefused(ctx, batch, refusal, tries)
		}
		if err != nil {
			return err
		}
	}
	for _, u := range batch {
		v.changes = append(v.changes, u.changes...)
		v.finish(u.product, nil)
	}
	return nil
}

// retryRefused rereads the products of a refused batch and retries. If their records have changed, another follower was faster. Otherwise
// the zone rejects one of the updates, and bisecting the batch finds it. tries limits the attempts after concurrent changes.
func (v *syncRun) retryRefused(ctx context.Context, batch []Update, refusal Refusal, tries int) error {
	var products []string
	for _, u := range batch {
		products = append(products, u.product)
	}
	var again []Update
	if err := v.compare(ctx, products, func(found []Update) error { again = append(again, found...); return nil }); err != nil {
		return err
	}
	switch {
	case tries > 1 && !slices.EqualFunc(again, batch, Update.equal):
		return v.write(ctx, again, tries-1)
	case len(again) > 1:
		if err := v.write(ctx, again[:len(again)/2], tries); err != nil {
			return err
		}
		return v.write(ctx, again[len(again)/2:], tries)
	case len(again) == 1:
		v.finish(again[0].product, refusal)
	}
	return nil
}

// fail adds err, unless it is nil, to the product's errors. The product is not marked as done.
func (v *syncRun) fail(product string, err error) {
	if err != nil {
		v.failures[product] = errors.Join(v.failures[product], err)
	}
}

// finish marks a product as done for this sync, and as failed if err is not nil.
func (v *syncRun) finish(product string, err error) {
	v.fail(product, err)
	v.left--
	v.done(product, v.failures[product] != nil)
}

// retryWhileBusy repeats a request with backoff while it returns ErrBusy, until ctx ends.
func retryWhileBusy(ctx context.Context, request func() error) error {
	for pause := busyBackoff.First; ; pause = busyBackoff.Next(pause) {
		if err := request(); !errors.Is(err, ErrBusy) || !retry.Sleep(ctx, retry.Jitter(pause)) {
			return err
		}
	}
}
