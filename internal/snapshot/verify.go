package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/failoverd/failoverd/internal/object"
)

// VerifyReport is the result of verifying a snapshot in one store.
type VerifyReport struct {
	ID string
	// Deep is true if the data was also decoded, and every row counted.
	Deep bool
	// Pieces and Bytes count the stored data that was read. Rows counts the rows that were checked.
	Pieces int
	Bytes  int64
	Rows   int64
	// Damages lists the damaged or missing parts, in no particular order.
	Damages []Damage
}

// Damage describes one damaged or missing part of a snapshot.
type Damage struct {
	// Table is the affected table, or zero if the damage is not in a table.
	Table TableID
	// Place locates the damaged bytes. It is zero if the damage concerns a whole table.
	Place Ref
	What  string
}

func (d Damage) String() string {
	var where []string
	if d.Table != (TableID{}) {
		where = append(where, "table "+d.Table.String())
	}
	if d.Place != (Ref{}) {
		where = append(where, d.Place.String())
	}
	return strings.Join(append(where, d.What), ": ")
}

// Verify reads all data of a snapshot and checks its SHA-256. If deep is set, it also decodes the data, and checks the row count and
// content hash of every piece and of every table after its deltas. The error is ErrDamaged if the report lists damage; any other error
// means that the check is incomplete.
func Verify(ctx context.Context, store object.Store, codec *Codec, m Manifest, deep bool) (VerifyReport, error) {
	v := verifier{codec: codec, report: VerifyReport{ID: m.ID, Deep: deep}}
	schema, err := LoadSchema(ctx, store, codec, m)
	if err = v.recordMetadata(m.Schema, "schema", err); err != nil {
		return v.report, err
	}
	catalog, err := LoadCatalog(ctx, store, codec, m)
	if err = v.recordMetadata(m.Catalog, "catalog", err); err != nil {
		return v.report, err
	}
	if deep && m.Logical() {
		err = v.verifyRows(ctx, store, m, schema, catalog)
	} else {
		err = v.verifyChecksums(ctx, store, catalog)
	}
	if err == nil && len(v.report.Damages) > 0 {
		err = fmt.Errorf("snapshot %s: %d things are not as they were written, the first: %s: %w",
			m.ID, len(v.report.Damages), v.report.Damages[0], ErrDamaged)
	}
	return v.report, err
}

// verifier holds the state of one call of Verify.
type verifier struct {
	codec *Codec

	mu     sync.Mutex
	report VerifyReport
}

// recordMetadata records err, the result of reading the schema or the catalog (as name says) at ref. It returns nil if err reports damage,
// and otherwise err.
func (v *verifier) recordMetadata(ref Ref, name string, err error) error {
	if err == nil {
		v.report.Pieces++
		v.report.Bytes += ref.Bytes
		return nil
	}
	if !IsDamage(err) {
		return err
	}
	v.addDamage(Damage{Place: ref, What: fmt.Sprintf("%s: %v", name, err)})
	return nil
}

// IsDamage reports whether an error says that a part of a backup is damaged or missing.
func IsDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, object.ErrNotFound)
}

func (v *verifier) addDamage(d Damage) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.report.Damages = append(v.report.Damages, d)
}

// tableChunk is a chunk to verify, and the table that it belongs to.
type tableChunk struct {
	table *verifiedTable
	chunk Chunk
}

// verifiedTable is a table whose pieces are read. Its check is nil unless rows are counted.
type verifiedTable struct {
	id    TableID
	check *TableCheck
	// spoiled is true if a piece of the table could not be read, so that its totals mean nothing.
	spoiled atomic.Bool
}

// verifyChecksums verifies the checksum of every piece, and counts no rows. A deep verification of a physical backup also decodes them.
func (v *verifier) verifyChecksums(ctx context.Context, store object.Store, catalog Catalog) error {
	var parts []tableChunk
	for _, t := range catalog.Tables {
		for _, c := range t.AllChunks() {
			parts = append(parts, tableChunk{table: &verifiedTable{id: t.TableID}, chunk: c})
		}
	}
	return v.readChunks(ctx, store, parts, func(p tableChunk, plain []byte) error { return p.chunk.CheckFileBytes(plain) })
}

// verifyRows verifies the row count and hash of every table. It reads the deltas first, since they say which rows of the chunks count.
func (v *verifier) verifyRows(ctx context.Context, store object.Store, m Manifest, schema Schema, catalog Catalog) error {
	tables := make(map[TableID]Table, len(schema.Tables))
	for _, t := range schema.Tables {
		tables[t.ID()] = t
	}
	summaries := m.Summaries()
	var checked []*verifiedTable
	var chunks []tableChunk
	for _, data := range catalog.Tables {
		table, known := tables[data.TableID]
		if !known {
			v.addDamage(Damage{Table: data.TableID, What: "it is not in the schema"})
			continue
		}
		t := &verifiedTable{id: data.TableID, check: NewTableCheck(table, data, summaries[data.TableID])}
		checked = append(checked, t)
		if err := v.recordTableError(t, t.check.ReadDeltas(v.reader(ctx, store, t))); err != nil {
			return err
		}
		if what := describeRangeGap(table, data.Chunks); what != "" {
			v.addDamage(Damage{Table: data.TableID, What: what})
		}
		for _, c := range data.Chunks {
			chunks = append(chunks, tableChunk{table: t, chunk: c})
		}
		if len(data.Deltas) > 0 { // its changed keys leave the memory before those of the next table come
			if err := v.finishTables(ctx, store, checked, chunks); err != nil {
				return err
			}
			checked, chunks = nil, nil
		}
	}
	return v.finishTables(ctx, store, checked, chunks)
}

// finishTables reads the chunks of tables whose deltas were read, and compares their totals.
func (v *verifier) finishTables(ctx context.Context, store object.Store, checked []*verifiedTable, chunks []tableChunk) error {
	if err := v.readChunks(ctx, store, chunks, func(p tableChunk,
		plain []byte) error {
		return p.table.check.Count(p.chunk, plain)
	}); err != nil {
		return err
	}
	for _, t := range checked {
		if t.spoiled.Load() {
			continue
		}
		rows, err := t.check.Finish(v.reader(ctx, store, t))
		if err := v.recordTableError(t, err); err != nil {
			return err
		}
		v.report.Rows += rows
	}
	return nil
}

// recordTableError records err as damage to a whole table, and returns nil. An error that does not report damage is returned instead.
func (v *verifier) recordTableError(t *verifiedTable, err error) error {
	if !IsDamage(err) {
		return err
	}
	if !t.spoiled.Swap(true) {
		v.addDamage(Damage{Table: t.id, What: err.Error()})
	}
	return nil
}

// reader returns a PieceReader that reads a table's pieces in order. It records damaged pieces, and goes on.
func (v *verifier) reader(ctx context.Context, store object.Store, t *verifiedTable) PieceReader {
	return func(pieces []Chunk, use func(Chunk, []byte) error) error {
		for _, piece := range pieces {
			if err := v.readChunks(ctx, store, []tableChunk{{t, piece}},
				func(p tableChunk, plain []byte) error { return use(p.chunk, plain) }); err != nil {
				return err
			}
		}
		return nil
	}
}

func chunkOrZero(c *Chunk) Chunk {
	if c == nil {
		return Chunk{}
	}
	return *c
}

// readChunks reads the chunks and records damaged ones. In a deep verification it calls use with the content of each intact one.
func (v *verifier) readChunks(ctx context.Context, store object.Store, parts []tableChunk,
	use func(p tableChunk, plain []byte) error) error {
	refs := make([]Ref, len(parts))
	for i, p := range parts {
		refs[i] = p.chunk.Ref
	}
	return ReadPieces(ctx, store, refs, func(i int, sealed []byte, err error) error {
		p := parts[i]
		v.mu.Lock()
		v.report.Pieces++
		v.report.Bytes += int64(len(sealed))
		v.mu.Unlock()
		if err == nil && v.report.Deep {
			var plain []byte
			if plain, err = v.codec.Open(sealed); err == nil {
				err = use(p, plain)
			}
		}
		if err == nil {
			return nil
		}
		p.table.spoiled.Store(true)
		if !IsDamage(err) {
			return fmt.Errorf("table %s: %s: %w", p.table.id, p.chunk.Ref, err)
		}
		v.addDamage(Damage{Table: p.table.id, Place: p.chunk.Ref, What: err.Error()})
		return nil
	})
}

// describeRangeGap describes where the key ranges of a table's chunks leave a gap or overlap, or returns "".
func describeRangeGap(t Table, chunks []Chunk) string {
	if !t.Seekable() || len(chunks) == 0 {
		return ""
	}
	if chunks[0].After != nil || chunks[len(chunks)-1].Upto != nil {
		return "its chunks do not reach from the least to the greatest key"
	}
	for i := range chunks[1:] {
		if chunks[i].Upto == nil || !slices.Equal(chunks[i].Upto, chunks[i+1].After) {
			return fmt.Sprintf("chunk %d does not begin where chunk %d ends", i+1, i)
		}
	}
	return ""
}
