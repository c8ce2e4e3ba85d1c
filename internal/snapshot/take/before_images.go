package take

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// maxComparedBytes limits the stored rows that one snapshot reads back to compare them with before images. Scattered changes touch
	// every chunk, and reading all of them would cost as much as a full snapshot.
	maxComparedBytes = 8 << 20
	// minPieceCost is the least that a piece counts for, because each may take a request.
	minPieceCost = 128 << 10
)

// imageCheck finds the tables whose stored rows are not those that the binary log changes, as after a repair with sql_log_bin = 0.
type imageCheck struct {
	request Request
	fullAt  time.Time
	left    int64 // of maxComparedBytes
	// unlocked returns the result of ChangeReader.LastRepairChance, and asks the server only once.
	unlocked func() (time.Time, error)
}

// newImageCheck returns the check for one snapshot. fullAt is when all tables were last read.
func newImageCheck(ctx context.Context, r Request, fullAt time.Time) *imageCheck {
	return &imageCheck{request: r, fullAt: fullAt, left: maxComparedBytes,
		unlocked: sync.OnceValues(func() (time.Time, error) { return r.Changes.LastRepairChance(ctx) })}
}

// whyRead returns why a table must be read in full although the binary log has its changed rows, or "". wrong is true if its stored
// rows are of no use.
//
// Where a comparison costs too much or proves too little, the server decides: nobody repairs a replica without switching
// super_read_only off, and where that is always off, the Performance Schema shows the write.
func (c *imageCheck) whyRead(ctx context.Context, parent *ParentTable, rows map[string]RowChange) (why string, wrong bool) {
	if len(rows) == 0 {
		return "", false
	}
	if pieces, cost, possible := parent.piecesWith(rows, c.left); possible {
		c.left -= cost
		switch same, err := c.sameAsStored(ctx, parent.Table, pieces, rows); {
		case err != nil:
			return fmt.Sprintf("its stored rows cannot be read: %v", err), true
		case !same:
			return "its stored rows are not those that the binary log changed", true
		case parent.Table.CollidesOnlyByKeyBytes():
			return "", false
		}
	}
	switch at, err := c.unlocked(); {
	case err != nil:
		return fmt.Sprintf("it is not known whether rows were changed without the binary log: %v", err), false
	case at.After(c.fullAt) && at.After(parent.readAt()) && at.After(parent.Data.ReadAt):
		return "since it was read, super_read_only was set, a client wrote or the server restarted, so rows may have been changed without " +
			"the binary log", false
	}
	return "", false
}

// readAt returns when the snapshot began that read the oldest of the table's chunks, or zero if that is not known.
func (p *ParentTable) readAt() time.Time {
	if len(p.Data.Chunks) > 0 {
		oldest := slices.MinFunc(p.Data.Chunks, func(a, b snapshot.Chunk) int { return strings.Compare(a.Key, b.Key) })
		return snapshot.ExactTimeOfID(path.Base(path.Dir(oldest.Key)))
	}
	return time.Time{}
}

// storedPiece is a chunk, or one side of a delta.
type storedPiece struct {
	snapshot.Chunk
	deletes bool // it has only keys
}

// piecesWith returns the pieces that may hold the changed rows, the oldest first, and what reading them costs. possible is false if that
// is more than limit, or if earlier changes of this snapshot are on top of them.
func (p *ParentTable) piecesWith(rows map[string]RowChange, limit int64) (pieces []storedPiece, cost int64, possible bool) {
	if p.settled.Method != "" {
		return nil, 0, false
	}
	add := func(c *snapshot.Chunk, deletes bool) {
		if c != nil {
			pieces, cost = append(pieces, storedPiece{*c, deletes}), cost+max(c.Raw, minPieceCost)
		}
	}
	chunks, touched := p.Data.Chunks, make([]bool, len(p.Data.Chunks))
	if p.Table.Seekable() && len(chunks) > 0 {
		keys := p.Table.KeyTable()
		for key := range rows {
			seek, err := keys.KeyOf([]byte(key))
			if err != nil || cost > limit {
				return nil, 0, false
			}
			if at := chunkIndexOf(chunks, seek); !touched[at] {
				touched[at] = true
				add(&chunks[at], false)
			}
		}
	} else {
		for at := range chunks {
			add(&chunks[at], false)
		}
	}
	overlaps := func(run [2]int) bool {
		return run[0] < 0 || run[1] < run[0] || run[1] >= len(touched) || slices.Contains(touched[run[0]:run[1]+1], true)
	}
	for _, d := range p.Data.Deltas {
		if len(d.Touches) == 0 || slices.ContainsFunc(d.Touches, overlaps) {
			add(d.Deletes, true)
			add(d.Upserts, false)
		}
	}
	return pieces, cost, cost <= limit
}

// sameAsStored reports whether each changed row is stored as its before image says: with the same values, or not at all if it was inserted.
func (c *imageCheck) sameAsStored(ctx context.Context, t snapshot.Table, pieces []storedPiece, rows map[string]RowChange) (bool, error) {
	type storedRow struct {
		piece int
		there bool
		sum   snapshot.Sum
	}
	var mu sync.Mutex
	newest := map[string]storedRow{}
	refs := make([]snapshot.Ref, len(pieces))
	for i, piece := range pieces {
		refs[i] = piece.Ref
	}
	err := snapshot.ReadPieces(ctx, c.request.Store, refs, func(i int, sealed []byte, err error) error {
		var plain []byte
		if err == nil {
			plain, err = c.request.Codec.Open(sealed)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", refs[i], err)
		}
		layout := t
		if pieces[i].deletes {
			layout = t.KeyTable()
		}
		keys := NewKeyEncoder(&layout)
		return snapshot.EachRow(plain, func(row []byte) error {
			key, err := keys.Of(row)
			if _, changed := rows[string(key)]; err != nil || !changed {
				return err
			}
			found := storedRow{piece: i, there: !pieces[i].deletes}
			if found.there {
				found.sum.Add(row)
			}
			mu.Lock()
			defer mu.Unlock()
			if i >= newest[string(key)].piece {
				newest[string(key)] = found
			}
			return nil
		})
	})
	for key, row := range rows {
		if stored := newest[key]; stored.there != row.Was || stored.sum != row.Sum {
			return false, err
		}
	}
	return true, err
}
