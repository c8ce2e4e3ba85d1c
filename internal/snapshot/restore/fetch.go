package restore

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// fetchAhead is the number of chunks that are downloaded while an earlier one is being loaded.
const fetchAhead = 2

// eachChunk calls use with the decoded content of each chunk, in order, after verify has accepted it. It downloads and verifies
// the next chunks meanwhile.
func eachChunk(ctx context.Context, store object.Store, codec *snapshot.Codec, chunks []snapshot.Chunk,
	verify func(snapshot.Chunk, []byte) error, use func(plain []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type fetched struct {
		plain []byte
		err   error
	}
	ahead := make(chan fetched, fetchAhead-1)
	go func() {
		defer close(ahead)
		for _, c := range chunks {
			plain, err := snapshot.Read(ctx, store, codec, c.Ref)
			if err == nil {
				if err = verify(c, plain); err != nil {
					err = fmt.Errorf("chunk at byte %d of %s: %w", c.Offset, c.Key, err)
				}
			}
			select {
			case ahead <- fetched{plain, err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	defer func() {
		cancel()
		for range ahead { // waits for the download goroutine to end
		}
	}()
	for range chunks {
		select {
		case f, more := <-ahead:
			if !more { // the download stopped because ctx ended
				return context.Cause(ctx)
			}
			if f.err != nil {
				return f.err
			}
			if err := use(f.plain); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
