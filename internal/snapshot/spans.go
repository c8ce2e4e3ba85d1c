package snapshot

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
)

const (
	// spanBytes is the target size of one read request.
	spanBytes = 8 << 20
	// parallelSpans is the number of read requests that run in parallel.
	parallelSpans = 4
)

// span is a byte range of one object that covers adjacent pieces, so that one request reads them. pieces has their indexes in the list of
// references that is being read.
type span struct {
	key           string
	offset, bytes int64
	pieces        []int
}

// groupIntoSpans merges adjacent references into byte ranges, so that few requests read them. Each is in exactly one span.
func groupIntoSpans(refs []Ref) []span {
	order := make([]int, len(refs))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(refs[a].Key, refs[b].Key), cmp.Compare(refs[a].Offset, refs[b].Offset), cmp.Compare(a, b))
	})
	var spans []span
	for _, i := range order {
		ref := refs[i]
		if last := len(spans) - 1; last >= 0 {
			s := &spans[last]
			end := s.offset + s.bytes
			if s.key == ref.Key && ref.Offset <= end && max(end, ref.Offset+ref.Bytes)-s.offset <= spanBytes {
				s.bytes = max(end, ref.Offset+ref.Bytes) - s.offset
				s.pieces = append(s.pieces, i)
				continue
			}
		}
		spans = append(spans, span{key: ref.Key, offset: ref.Offset, bytes: ref.Bytes, pieces: []int{i}})
	}
	return spans
}

// extract returns the bytes of ref from the span's body, which may be truncated. The error is ErrDamaged if their checksum differs.
func (s span) extract(body []byte, ref Ref) ([]byte, error) {
	from := min(ref.Offset-s.offset, int64(len(body)))
	sealed := body[from:min(from+ref.Bytes, int64(len(body)))]
	if ref.verify(sealed) != nil {
		return sealed, ErrDamaged
	}
	return sealed, nil
}

// ReadPieces reads refs, and calls use concurrently with the index and stored bytes of each. It passes ErrDamaged or object.ErrNotFound
// for a damaged or missing piece. Any other error of the store ends it.
func ReadPieces(ctx context.Context, store object.Store, refs []Ref, use func(i int, sealed []byte, err error) error) error {
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(parallelSpans)
	for _, s := range groupIntoSpans(refs) {
		if working.Err() != nil {
			break
		}
		group.Go(func() error {
			body, err := store.GetRange(object.Patiently(working), s.key, s.offset, s.bytes)
			if err != nil && !errors.Is(err, object.ErrNotFound) {
				return err
			}
			for _, i := range s.pieces {
				sealed, pieceErr := []byte(nil), object.ErrNotFound
				if err == nil {
					sealed, pieceErr = s.extract(body, refs[i])
				}
				if err := use(i, sealed, pieceErr); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
