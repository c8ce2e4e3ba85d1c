package warmth

import (
	"cmp"
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// pieceTime is what one statement should take, and so the longest that DDL waits for it.
	pieceTime     = 30 * time.Millisecond
	maxPiecePages = 128
	// maxBatchPages is the most that is read in a second: 32 MiB.
	maxBatchPages = 2048
	// maxFailures is how often in a row a piece may fail, as it does when it meets a lock.
	maxFailures = 3
)

// reader brings pages into a pool with one session, which rests for as long as it works. It reads each batch twice, or a full pool would
// not keep it.
type reader struct {
	pool Pool
	// await returns when nothing else needs the server. Its error ends the reading.
	await func() error
	busy  time.Duration

	batch      []func()
	batchPages int64
}

func (r *reader) run(ctx context.Context, piece Piece, rows int64) (next Piece, took time.Duration, err error) {
	if err := r.await(); err != nil {
		return nil, 0, err
	}
	began := time.Now()
	next, err = piece(ctx, rows)
	took = time.Since(began)
	r.busy += took
	retry.Sleep(ctx, took)
	return next, took, cmp.Or(err, ctx.Err())
}

func (r *reader) read(ctx context.Context, p portion) error {
	left, pages, failures := p.pages, int64(1), 0
	if p.whole {
		left += left / 2 // the estimate of the rows may be too low
	}
	for piece := p.First; piece != nil && left > 0; {
		this, rows := piece, max(1, (min(pages, left)*p.Rows+p.Pages/2)/max(p.Pages, 1))
		next, took, err := r.run(ctx, this, rows)
		if err != nil {
			if pages, failures = 1, failures+1; failures == maxFailures {
				return err
			}
			continue
		}
		r.batch = append(r.batch, func() { _, _, _ = r.run(ctx, this, rows) }) // the next comparison shows what is missing
		if r.batchPages += pages; r.batchPages >= min(maxBatchPages, r.pool.Pages/8) {
			r.repeatBatch(ctx)
		}
		piece, left, failures = next, left-pages, 0
		pages = max(1, min(2*pages, maxPiecePages, pages*int64(pieceTime)/int64(took+1)))
	}
	return nil
}

func (r *reader) repeatBatch(ctx context.Context) {
	if len(r.batch) > 0 && retry.Sleep(ctx, max(r.pool.OldTime, time.Second)) {
		for _, repeat := range r.batch {
			repeat()
		}
	}
	r.batch, r.batchPages = nil, 0
}
