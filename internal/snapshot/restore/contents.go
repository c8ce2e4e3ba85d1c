package restore

import (
	"context"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Contents gives access to a snapshot's schema and rows without a MySQL server, as for an export.
type Contents struct {
	Job    Job // the snapshot's name, schema and GTIDs
	choice Choice
	part   Selection // the selected tables and databases; empty means all
	stored metadata  // where each table's rows are, with their count and hash
	tables map[snapshot.TableID]snapshot.Table
}

// TableRows is the rows of a table: Base, with each of Deltas applied in order.
type TableRows struct {
	Base   Rows
	Deltas []DeltaRows
	// Count returns the final number of rows, and Notes what an operator must know of them. Call them after Base.
	Count func() int64
	Notes func() []snapshot.Note
}

// DeltaRows is one set of changes to a table: the keys to delete, and then the rows to insert or replace.
type DeltaRows struct{ Deletes, Upserts Rows }

// Contents reads the definitions of the chosen snapshot, and where its rows are.
func (c Choice) Contents(ctx context.Context) (Contents, error) {
	stored, err := readMetadata(ctx, c.From.Store, c.codec, c.Manifest)
	stored.job.Schema.Settings = c.settings(stored.job.Schema.Settings)
	tables := map[snapshot.TableID]snapshot.Table{}
	for _, t := range stored.job.Schema.Tables {
		tables[t.ID()] = t
	}
	return Contents{Job: stored.job, choice: c, stored: stored, tables: tables}, err
}

// Notes returns the warnings about what the snapshot does not hold exactly.
func (c Contents) Notes() []snapshot.Note { return c.stored.notes }

// Rows returns iterators that download and verify the rows of a table when they are called. The Base iterator fails at its end unless the
// table, after its deltas, has the row count and hash in the manifest.
func (c Contents) Rows(ctx context.Context, id snapshot.TableID) TableRows {
	stored, data := c.stored.rowsOf(c.choice.From.Store, c.choice.codec, c.tables[id]), c.stored.data[id]
	rows := TableRows{Count: func() int64 { return stored.totals.Rows }, Notes: stored.notes}
	rows.Base = func(yield func(row []byte) error) error {
		if err := stored.chunks(ctx, data.Chunks)(yield); err != nil {
			return err
		}
		return stored.verify(ctx)
	}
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

// Compare compares the contents with a newer snapshot within the range of the chosen binary log, if there is one. It reports differences as
// a DiffersError, or as notes if the older snapshot was requested by name. defines searches the binary log for statements that explain a
// changed definition.
func (c Contents) Compare(ctx context.Context, defines Defines) ([]snapshot.Note, error) {
	var result Result
	err := c.choice.compareStored(ctx, defines, Options{part: c.part}, &result)
	return result.Report.Notes, err
}

// PlayLog passes the events of the chosen binary log to yield. It fails unless they end at the point that was asked for.
func (c Choice) PlayLog(ctx context.Context, yield func(binlog.Event) error) error {
	delivered, open := c.Manifest.GTIDs, gtidset.Set{}
	err := c.History.Play(ctx, c.Manifest.GTIDs, func(e binlog.Event) error {
		if e.Begins {
			open = e.GTID
		}
		if e.Ends {
			delivered = delivered.Union(open)
		}
		return yield(e)
	})
	if err != nil {
		return err
	}
	return c.checkPoint(delivered)
}
