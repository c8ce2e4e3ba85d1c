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
	tables map[snapshot.TableID]snapshot.Table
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
	tables := map[snapshot.TableID]snapshot.Table{}
	for _, t := range stored.job.Schema.Tables {
		tables[t.ID()] = t
	}
	return Contents{Job: stored.job, choice: c, stored: stored, tables: tables}, err
}

// Notes says what the snapshot does not hold exactly.
func (c Contents) Notes() []snapshot.Note { return c.stored.notes }

// Rows returns iterators that download and verify the rows of a table when they are called. Base fails at its end unless the
// table, after its deltas, has the count and sum of the manifest.
func (c Contents) Rows(ctx context.Context, id snapshot.TableID) TableRows {
	stored, data := c.stored.rowsOf(c.choice.From.Store, c.choice.codec, c.tables[id]), c.stored.data[id]
	rows := TableRows{Count: c.stored.summaries[id].Rows, Base: func(yield func(row []byte) error) error {
		if err := stored.chunks(ctx, data.Chunks)(yield); err != nil {
			return err
		}
		return stored.verify(ctx)
	}}
	side := func(piece *snapshot.Chunk) Rows {
		if piece == nil {
			return func(func(row []byte) error) error { return nil }
		}
		return stored.delta(ctx, piece)
	}
	for _, d := range data.Deltas {
		rows.Deltas = append(rows.Deltas, DeltaRows{Deletes: side(d.Deletes), Upserts: side(d.Upserts)})
	}
	return rows
}
