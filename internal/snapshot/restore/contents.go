package restore

import (
	"context"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Contents is a snapshot for a reader that is not a server, such as an export.
type Contents struct {
	Job    Job
	choice Choice
	stored metadata
}

// TableRows is a table's rows: those of Base, changed by each of Deltas in order. Count rows are there in the end.
type TableRows struct {
	Base   Rows
	Deltas []DeltaRows
	Count  int64
}

// DeltaRows are the keys of the rows that go, and then the rows that come or change.
type DeltaRows struct{ Deletes, Upserts Rows }

// Contents reads the definitions of the chosen snapshot, and where its rows are.
func (c Choice) Contents(ctx context.Context) (Contents, error) {
	stored, err := readMetadata(ctx, c.From.Store, c.codec, c.Manifest)
	return Contents{Job: stored.job, choice: c, stored: stored}, err
}

// Rows returns iterators that download and verify the rows of a table when they are called.
func (c Contents) Rows(ctx context.Context, id snapshot.TableID) TableRows {
	rowsOf := func(chunks ...*snapshot.Chunk) Rows {
		return func(yield func(row []byte) error) error {
			if len(chunks) == 0 || chunks[0] == nil {
				return nil
			}
			return eachChunk(ctx, c.choice.From.Store, c.choice.codec, chunks, func(plain []byte) error { return snapshot.EachRow(plain, yield) })
		}
	}
	data := c.stored.data[id]
	chunks := make([]*snapshot.Chunk, len(data.Chunks))
	for i := range chunks {
		chunks[i] = &data.Chunks[i]
	}
	rows := TableRows{Base: rowsOf(chunks...), Count: c.stored.summaries[id].Rows}
	for _, d := range data.Deltas {
		rows.Deltas = append(rows.Deltas, DeltaRows{Deletes: rowsOf(d.Deletes), Upserts: rowsOf(d.Upserts)})
	}
	return rows
}
