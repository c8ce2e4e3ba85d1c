package record

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// Job is a zone and what it should have.
type Job struct {
	Zone     Zone
	Document *publish.Document
	Products map[string]Names
	TTL      time.Duration // 0 for DefaultTTL
	Lookup   Lookup
}

// Keeper keeps the records of one zone up to date. It remembers what it has compared, so changed products go first, and a comparison
// that was cut short goes on where it stopped. The zero value is ready. Its methods must not be called at the same time.
type Keeper struct {
	compared map[string]comparison // by product
	// A round compares every product once. unchecked has those that the present round has not reached.
	unchecked  map[string]bool
	roundBegan time.Time
	version    uint64 // of the document of the last Sync
}

// comparison is what a product's records were last compared with.
type comparison struct {
	with   publish.Product
	failed bool
}

// roundsApart is the least time between two rounds while new documents arrive. A repair publishes several in a second.
const roundsApart = 10 * time.Second

// Sync brings the records of all products up to date, or only looks when dry is true. It says what it changed, a line a record. What
// fails for one product does not keep the others back.
func (k *Keeper) Sync(ctx context.Context, job Job, dry bool) (changes []string, err error) {
	if dry {
		k = &Keeper{}
	}
	v := k.begin(job, dry)
	if len(k.unchecked) == 0 && (k.version == job.Document.Version || time.Since(k.roundBegan) >= roundsApart) {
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

// Move is Sync for some products. It skips those that the job does not have.
func (k *Keeper) Move(ctx context.Context, job Job, products []string) (changes []string, err error) {
	ours := slices.DeleteFunc(slices.Clone(products), func(name string) bool { return job.Products[name] == Names{} })
	return k.begin(job, false).run(ctx, ours)
}

func (k *Keeper) begin(job Job, dry bool) *visit {
	if k.compared == nil {
		k.compared, k.unchecked = map[string]comparison{}, map[string]bool{}
	}
	job.TTL = cmp.Or(job.TTL, DefaultTTL)
	return &visit{Job: job, dry: dry, failures: Failures{}, done: func(product string, failed bool) {
		k.compared[product] = comparison{job.Document.Products[product], failed}
		delete(k.unchecked, product)
	}}
}
