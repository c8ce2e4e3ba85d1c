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
	Lookup   Lookup
}

// Keeper keeps the records of one DNS zone up to date. It remembers what it has compared, so changed products go first and an interrupted
// sync resumes where it stopped. The zero value is ready to use. It is not safe for concurrent use.
type Keeper struct {
	compared map[string]comparison // by product
	// A round compares every product once. unchecked has those that the present round has not reached.
	unchecked  map[string]bool
	roundBegan time.Time
	version    uint64 // of the document of the last Sync
}

// comparison is the published product that its DNS records were last compared with, and whether their update failed.
type comparison struct {
	with   publish.Product
	failed bool
}

// roundsApart is the least time between two full comparisons while new configs arrive. A repair publishes several in a second.
const roundsApart = 10 * time.Second

// Sync updates the DNS records of all products, or only compares them if dry is set. It returns one line for each changed record. A
// failing product does not block the others.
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

// Move updates the DNS records of the named products only. It skips those that the job does not have.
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
