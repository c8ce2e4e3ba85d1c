package take

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// deltaBytes is the target size, in bytes of rows, of one stored piece of an incremental snapshot's changed rows.
const deltaBytes = 1 << 20

// WriteDelta stores changed rows in pieces of about deltaBytes: first all deletes, then all upserts.
func WriteDelta(ctx context.Context, packer *snapshot.Packer, rows []ChangedRow) ([]snapshot.Delta, error) {
	var deltas []snapshot.Delta
	for _, isUpsert := range []bool{false, true} {
		piece := deltaBuffer{}
		for _, row := range rows {
			if (row.Now != nil) != isUpsert {
				continue
			}
			piece.add(row)
			if len(piece.plain) < deltaBytes {
				continue
			}
			delta, err := piece.write(ctx, packer, isUpsert)
			if err != nil {
				return nil, err
			}
			deltas, piece = append(deltas, delta), deltaBuffer{plain: piece.plain[:0]}
		}
		if piece.chunk.Rows > 0 {
			delta, err := piece.write(ctx, packer, isUpsert)
			if err != nil {
				return nil, err
			}
			deltas = append(deltas, delta)
		}
	}
	return deltas, nil
}

// deltaBuffer collects changed rows until they are written as one Delta.
type deltaBuffer struct {
	plain    []byte         // the encoded rows, uncompressed
	chunk    snapshot.Chunk // their count, size and hash
	touches  []int          // the indexes of the table's chunks that the rows fall in
	replaces snapshot.Sum   // the hash of the old rows that are deleted or overwritten
}

// add buffers the new value of a changed row, or only its key if the row was deleted.
func (p *deltaBuffer) add(row ChangedRow) {
	content := row.Now
	if content == nil {
		content = row.Key
	}
	p.plain = snapshot.AppendRow(p.plain, content)
	p.chunk.Rows++
	p.chunk.Raw += int64(len(content))
	p.chunk.Sum.Add(content)
	p.replaces.Join(row.was)
	if row.at >= 0 {
		p.touches = append(p.touches, row.at)
	}
}

// write stores the buffered rows as one Delta: as upserts if isUpsert is true, and otherwise as deletes.
func (p *deltaBuffer) write(ctx context.Context, packer *snapshot.Packer, isUpsert bool) (snapshot.Delta, error) {
	ref, err := packer.Add(ctx, p.plain)
	if err != nil {
		return snapshot.Delta{}, err
	}
	chunk := p.chunk // the caller fills p again
	chunk.Ref = ref
	delta := snapshot.Delta{Replaces: p.replaces, Touches: consecutiveRuns(p.touches)}
	if isUpsert {
		delta.Upserts = &chunk
	} else {
		delta.Deletes = &chunk
	}
	return delta, nil
}

// consecutiveRuns sorts the numbers in place, and returns each run of consecutive ones as its first and last.
func consecutiveRuns(numbers []int) (runs [][2]int) {
	slices.Sort(numbers)
	for _, n := range numbers {
		if last := len(runs) - 1; last >= 0 && n <= runs[last][1]+1 {
			runs[last][1] = n
		} else {
			runs = append(runs, [2]int{n, n})
		}
	}
	return runs
}
