package restore

import (
	"context"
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
}

// rowsOf returns a reader of table t's rows in the snapshot, which verifies them against the manifest.
func (m metadata) rowsOf(store object.Store, codec *snapshot.Codec, t snapshot.Table) *storedRows {
	return &storedRows{store: store, codec: codec, check: snapshot.NewTableCheck(t, m.data[t.ID()], m.summaries[t.ID()])}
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
	err := s.readDeltas(ctx)
	if err == nil {
		_, err = s.check.Finish(s.reader(ctx))
	}
	return err
}

// readDeltas passes the table's deltas (changed rows) to the row count and hash check, on the first call only.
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
