package restore

import (
	"context"
	"fmt"
	"sync"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// storedRows reads one table's rows from a snapshot, for a server or an export, and counts and hashes them for verification.
type storedRows struct {
	store object.Store
	codec *snapshot.Codec
	check *snapshot.TableCheck

	deltasRead sync.Once
	deltasErr  error
	// totals are the table's row count and hash. verify corrects them if the snapshot took a before image for a row that was stored otherwise.
	totals              snapshot.TableSummary
	verified, corrected bool
	// displaced is how many stored rows the server lacks, because a delta's row has their unique key.
	displaced int64
}

// rowsOf returns a reader of table t's rows in the snapshot, which verifies them against the manifest.
func (m metadata) rowsOf(store object.Store, codec *snapshot.Codec, t snapshot.Table) *storedRows {
	return &storedRows{store: store, codec: codec, totals: m.summaries[t.ID()],
		check: snapshot.NewTableCheck(t, m.data[t.ID()], m.summaries[t.ID()])}
}

// chunks returns an iterator over the verified rows of some chunks. It may be called again, as when a statement is repeated.
func (s *storedRows) chunks(ctx context.Context, chunks []snapshot.Chunk) Rows {
	return func(yield func(row []byte) error) error {
		if err := s.readDeltas(ctx); err != nil {
			return err
		}
		return eachChunk(ctx, s.store, s.codec, chunks, s.check.Count, func(plain []byte) error { return snapshot.EachRow(plain, yield) })
	}
}

// delta returns an iterator over the verified rows of piece, an incremental snapshot's deletes or upserts. It returns nil for a nil piece.
func (s *storedRows) delta(ctx context.Context, piece *snapshot.Chunk) Rows {
	if piece == nil {
		return nil
	}
	return func(yield func(row []byte) error) error {
		return eachChunk(ctx, s.store, s.codec, []snapshot.Chunk{*piece}, snapshot.Chunk.CheckRows,
			func(plain []byte) error { return snapshot.EachRow(plain, yield) })
	}
}

// verify compares the table's row count and hash, after the deltas, with the manifest. Call it after all chunks are read.
func (s *storedRows) verify(ctx context.Context) error {
	if s.verified {
		return nil
	}
	err := s.readDeltas(ctx)
	if err == nil {
		_, err = s.check.Finish(s.reader(ctx))
	}
	if s.verified = err == nil; s.verified {
		s.totals, s.corrected = s.check.Corrected()
	}
	return err
}

// notes names the table if verify has corrected its totals.
func (s *storedRows) notes() []snapshot.Note {
	if !s.corrected {
		return nil
	}
	return []snapshot.Note{snapshot.UnloggedNote(s.totals.TableID,
		"It has the snapshot's stored rows, which are right where the log changed them")}
}

// checkCount compares the rows that the server counts in the table with the stored ones, after its deltas.
func (w *tableWork) checkCount(rows int64) error {
	switch want := w.rows.totals.Rows; {
	case rows == want:
		return nil
	case w.resumed:
		return fmt.Errorf("%w: it has %d rows, should have %d", ErrResumed, rows, want)
	case rows < want && !w.table.CollidesOnlyByKeyBytes():
		w.rows.displaced = want - rows
		return nil
	case rows < want:
		return fmt.Errorf("it has %d rows after the restore, and the snapshot recorded %d: %w", rows, want, snapshot.ErrDamaged)
	default:
		return fmt.Errorf("it has %d rows after the restore, and the snapshot recorded %d", rows, want)
	}
}

// correctTotals puts the totals of the stored rows into summaries and the report, where the manifest's are wrong. It names the tables
// that have lost rows to a unique key.
func (r *loader) correctTotals(ctx context.Context, summaries map[snapshot.TableID]snapshot.TableSummary) error {
	for _, w := range r.tables {
		if !w.hasDeltas {
			continue
		}
		if err := w.rows.verify(ctx); err != nil { // an earlier attempt may have finished the table
			return fmt.Errorf("table %s: %w", w.table.ID(), err)
		}
		if n := w.rows.displaced; n > 0 {
			r.report.Rows -= n
			r.report.addNotes([]snapshot.Note{snapshot.WrongRowsNote(w.table.ID(), fmt.Sprintf("table %s lacks %d of its stored rows, whose "+
				"unique keys later rows have taken. The source deleted or changed them without the binary log, as with sql_log_bin = 0. "+
				"If it deleted them, the table is right", w.table.ID(), n))})
		}
		if w.rows.corrected {
			summaries[w.table.ID()] = w.rows.totals
			r.report.corrected = append(r.report.corrected, w.rows.totals)
			r.report.Rows += w.rows.totals.Rows - w.summary.Rows
			r.report.addNotes(w.rows.notes())
		}
	}
	return nil
}

// readDeltas passes the table's deltas to the row count and hash check, on the first call only.
func (s *storedRows) readDeltas(ctx context.Context) error {
	s.deltasRead.Do(func() { s.deltasErr = s.check.ReadDeltas(s.reader(ctx)) })
	return s.deltasErr
}

// reader returns a function that downloads and decodes the table's stored blocks of rows, for the row count and hash check.
func (s *storedRows) reader(ctx context.Context) snapshot.PieceReader {
	return func(pieces []snapshot.Chunk, use func(snapshot.Chunk, []byte) error) error {
		return eachChunk(ctx, s.store, s.codec, pieces, use, func([]byte) error { return nil })
	}
}
