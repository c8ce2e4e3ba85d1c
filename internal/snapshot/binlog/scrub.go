package binlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// parallelScrubs is how many binary log segments are verified at once. One takes up to 16 MiB by default, twice that while decoded.
const parallelScrubs = 2

// Scrubbed is the result of verifying the binary log segments in one store.
type Scrubbed struct {
	// Read counts the segments whose checksums were verified. Sealed counts those that could not be: a release before 0.3.0 encrypted them,
	// and the private key is missing.
	Read, Sealed int
	// Last is the highest number of a segment in the store, by timeline.
	Last map[uint64]uint64
	// Damages has an error for each damaged segment, and for each run of missing segments.
	Damages []error
}

// Scrub verifies a store's binary log: it looks for missing segments, and checks the checksums of those for which due is true. An error
// means that the check is incomplete; damage is reported in the result.
func Scrub(ctx context.Context, store object.Store, codec *snapshot.Codec, product string, due func(SegmentID) bool) (Scrubbed, error) {
	ids, err := ListSegments(ctx, store, product)
	if err != nil {
		return Scrubbed{}, err
	}
	found := Scrubbed{Last: map[uint64]uint64{}}
	for _, id := range ids {
		last, follows := found.Last[id.Timeline]
		if follows && id.Seq > last+1 {
			found.Damages = append(found.Damages, fmt.Errorf("segments %d to %d of the binary log are missing before %s", last+1, id.Seq-1,
				id.Key(product)))
		}
		found.Last[id.Timeline] = max(last, id.Seq)
	}
	ids = slices.DeleteFunc(ids, func(id SegmentID) bool { return !due(id) })
	errs := make([]error, len(ids))
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(parallelScrubs)
	for i, id := range ids {
		group.Go(func() error {
			if _, errs[i] = GetHeader(reading, store, codec, product, id); isUnreadable(errs[i]) {
				return nil
			}
			return errs[i]
		})
	}
	if err := group.Wait(); err != nil {
		return found, err
	}
	for _, err := range errs {
		switch {
		case errors.Is(err, object.ErrNotFound): // it was listed, so it has expired meanwhile
		case errors.Is(err, snapshot.ErrNoIdentity):
			found.Sealed++
		case err != nil:
			found.Damages = append(found.Damages, err)
			fallthrough
		default:
			found.Read++
		}
	}
	return found, nil
}
