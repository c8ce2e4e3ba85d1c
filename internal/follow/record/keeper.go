package record

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// Job is the input of a DNS sync: the zone, the published config, and the DNS names of each product.
type Job struct {
	Zone     Zone
	Document *publish.Document
	Products map[string]Names
	TTL      time.Duration // 0 for DefaultTTL
	Lookup   LookupFunc
}

// Syncer keeps the records of one DNS zone up to date. It remembers what it has compared, so changed products go first and an interrupted
// sync resumes where it stopped. The zero value is ready to use. It is not safe for concurrent use.
type Syncer struct {
	compared map[string]lastComparison // by product
	// A round compares every product once. unchecked has the products that the current round has not reached.
	unchecked  map[string]bool
	roundBegan time.Time
	version    uint64 // the config version of the last Sync
}

// lastComparison records a product's last comparison with its DNS records: the config entry used, and whether the update failed.
type lastComparison struct {
	with   publish.Product
	failed bool
}

// minRoundInterval is the least time between two full comparisons while new configs arrive. A repair publishes several in a second.
const minRoundInterval = 10 * time.Second

// Sync updates the DNS records of all products, or only compares them if dry is set. It returns one line for each changed record. A
// failing product does not block the others.
func (k *Syncer) Sync(ctx context.Context, job Job, dry bool) (changes []string, err error) {
	if dry {
		k = &Syncer{}
	}
	v := k.newRun(job, dry)
	if len(k.unchecked) == 0 && (k.version == job.Document.Version || time.Since(k.roundBegan) >= minRoundInterval) {
		k.roundBegan = time.Now()
		for name := range job.Products {
			k.unchecked[name] = true
		}
	}
	k.version = job.Document.Version
	var changed, unchecked, failed []string
	for _, name := range slices.Sorted(maps.Keys(job.Products)) {
		switch last, known := k.compared[name]; {
		case known && !last.with.Equal(job.Document.Products[name]):
			changed = append(changed, name)
		case k.unchecked[name] || !known:
			unchecked = append(unchecked, name)
		case last.failed:
			failed = append(failed, name)
		}
	}
	return v.run(ctx, changed, unchecked, failed)
}

// Move updates the DNS records of the named products only. It skips those that the job does not have.
func (k *Syncer) Move(ctx context.Context, job Job, products []string) (changes []string, err error) {
	ours := slices.DeleteFunc(slices.Clone(products), func(name string) bool { return job.Products[name] == Names{} })
	return k.newRun(job, false).run(ctx, ours)
}

// newRun returns the state for one sync of job, which reports each finished product back to k. If dry is set, the sync only compares.
func (k *Syncer) newRun(job Job, dry bool) *syncRun {
	if k.compared == nil {
		k.compared, k.unchecked = map[string]lastComparison{}, map[string]bool{}
	}
	job.TTL = cmp.Or(job.TTL, DefaultTTL)
	return &syncRun{Job: job, dry: dry, failures: Failures{}, done: func(product string, failed bool) {
		k.compared[product] = lastComparison{job.Document.Products[product], failed}
		delete(k.unchecked, product)
	}}
}
