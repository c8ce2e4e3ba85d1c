package take

import (
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// tablePlan says which parts of a table a snapshot reuses and which it reads. Without pieces, the table is read in full.
type tablePlan struct {
	Method snapshot.TableMethod
	Why    string
	// Pieces lists the chunks to reuse and the key ranges to read, in key order.
	Pieces []planPiece
	Deltas []snapshot.Delta
	// Total is the table's row count, size and hash. It is set if the chunks alone do not give them, because of deltas.
	Total *snapshot.TableSummary
	// Sketch and ReadAt go into the catalog.
	Sketch *snapshot.Sketch
	ReadAt time.Time
	// Compare is the stored table with which all rows are compared first, or nil. The outcome replaces the plan.
	Compare *ParentTable
}

// keeping returns the plan with data that is stored already, and has these totals.
func (p tablePlan) keeping(data snapshot.TableData, totals snapshot.TableSummary) tablePlan {
	p.Pieces, p.Deltas, p.Total, p.Sketch, p.ReadAt = []planPiece{{Keep: data.Chunks}}, data.Deltas, &totals, data.Sketch, data.ReadAt
	return p
}

// reads reports whether the plan has rows to read and store.
func (p tablePlan) reads() bool { return len(p.Pieces) == 0 || p.rangesToRead() > 0 }

// rangesToRead counts the ranges that are read.
func (p tablePlan) rangesToRead() (n int) {
	for _, piece := range p.Pieces {
		if piece.Read != nil {
			n++
		}
	}
	return n
}

// planPiece is one part of a tablePlan: either chunks to reuse from an earlier snapshot, or a key range to read.
type planPiece struct {
	Keep []snapshot.Chunk
	Read *snapshot.Range
}

// assembleChunks returns a table's reused and newly read chunks in key order. It drops empty chunks, and extends a neighbour over their
// range so that no gap remains. read has the new chunks of each piece of the plan.
func assembleChunks(t snapshot.Table, plan tablePlan, read [][]snapshot.Chunk) []snapshot.Chunk {
	var out []snapshot.Chunk
	var after snapshot.RowKey
	for i, p := range plan.Pieces {
		chunks := p.Keep
		if p.Read != nil {
			chunks = read[i]
		}
		for _, c := range chunks {
			switch {
			case c.Rows > 0:
				c.After = after
				out = append(out, c)
			case len(out) > 0:
				out[len(out)-1].Upto = c.Upto
			default:
				continue // the first that has rows begins at the beginning
			}
			after = c.Upto
		}
	}
	if !t.Seekable() {
		for i := range out {
			out[i].After, out[i].Upto = nil, nil
		}
	}
	return out
}
