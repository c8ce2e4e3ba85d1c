package snapshot

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
)

// TableCheck computes a table's row count and hash with its deltas applied, and compares them with the manifest. The caller passes it the
// chunks that it reads anyway. Call ReadDeltas, then Count for any of the chunks, also concurrently, then Finish.
type TableCheck struct {
	table Table
	wires []Wire // the column types
	data  TableData
	want  TableSummary
	seeds [2]maphash.Seed // for the two halves of a key's hash

	// Rows are divided among the passes by their keyHash. There is only one pass unless the deltas have more than keysPerPass rows.
	pass, passes uint64
	// changed has the keys of the deltas' rows in this pass. A chunk's row with such a key is superseded, and is not counted.
	changed map[keyHash]struct{}

	mu      sync.Mutex
	have    TableSummary
	counted map[Ref]bool // in this pass
}

// keysPerPass is how many keys of changed rows a TableCheck holds at once. It bounds the memory to about 300 MB.
const keysPerPass = 7 << 20

// keyHash is a 128-bit hash of a row's key.
type keyHash [2]uint64

// PieceReader reads stored blocks of rows (pieces), and passes the decoded content of each to use, in order.
type PieceReader func(pieces []Chunk, use func(piece Chunk, plain []byte) error) error

// NewTableCheck returns a check that the stored rows of t, which data locates, have the row count and hash in want.
func NewTableCheck(t Table, data TableData, want TableSummary) *TableCheck {
	return &TableCheck{table: t, wires: t.Wires(), data: data, want: want, passes: data.Passes(),
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, counted: map[Ref]bool{}}
}

// Passes returns how often a check reads the table, which is once unless its deltas have very many rows.
func (t TableData) Passes() uint64 {
	rows := int64(0)
	for _, piece := range (TableData{Deltas: t.Deltas}).AllChunks() {
		rows += max(piece.Rows, 0)
	}
	return uint64(rows/keysPerPass) + 1
}

// ReadDeltas counts the rows of the deltas. It reads the newest first, so that it must remember only the keys.
func (c *TableCheck) ReadDeltas(read PieceReader) error {
	if len(c.data.Deltas) == 0 {
		return nil
	}
	if len(c.table.Key) == 0 {
		return fmt.Errorf("a delta of a table without a key: %w", ErrDamaged)
	}
	var pieces []Chunk
	deletes := map[Ref]bool{}
	for _, d := range slices.Backward(c.data.Deltas) {
		if d.Upserts != nil {
			pieces = append(pieces, *d.Upserts)
		}
		if d.Deletes != nil {
			pieces, deletes[d.Deletes.Ref] = append(pieces, *d.Deletes), true
		}
	}
	c.changed = map[keyHash]struct{}{}
	keys := c.table.KeyTable()
	return read(pieces, func(piece Chunk, plain []byte) error {
		layout, gone := c.table, deletes[piece.Ref]
		if gone {
			layout = keys
		}
		return c.addPiece(piece, plain, layout.Wires(), layout.Key, func(key keyHash) bool {
			_, later := c.changed[key]
			c.changed[key] = struct{}{}
			return !later && !gone
		})
	})
}

// Count verifies a chunk, and counts those of its rows that no delta changes. A chunk that is passed again counts once.
func (c *TableCheck) Count(chunk Chunk, plain []byte) error {
	c.mu.Lock()
	again := c.counted[chunk.Ref]
	c.counted[chunk.Ref] = true
	c.mu.Unlock()
	if again {
		return chunk.CheckRows(plain)
	}
	if len(c.data.Deltas) == 0 {
		return c.addPiece(chunk, plain, c.wires, nil, nil)
	}
	return c.addPiece(chunk, plain, c.wires, c.table.Key, func(key keyHash) bool {
		_, changed := c.changed[key]
		return !changed
	})
}

// Finish reads the chunks that were not passed to Count, and returns the table's row count. The error wraps ErrDamaged if the table differs
// from the manifest, unless only the manifest is wrong: see Corrected.
func (c *TableCheck) Finish(read PieceReader) (rows int64, err error) {
	defer func() { c.changed = nil }()
	var left []Chunk
	listed := map[Ref]bool{}
	for _, chunk := range c.data.Chunks {
		if listed[chunk.Ref] {
			return 0, fmt.Errorf("%s is in its catalog twice: %w", chunk.Ref, ErrDamaged)
		}
		switch listed[chunk.Ref] = true; {
		case c.counted[chunk.Ref]:
		case len(c.data.Deltas) == 0: // all of its rows count
			c.have.addTotals(TableSummary{Rows: chunk.Rows, Bytes: chunk.Raw, Sum: chunk.Sum})
		default:
			left = append(left, chunk)
		}
	}
	err = read(left, c.Count)
	for c.pass++; c.pass < c.passes && err == nil; c.pass++ {
		clear(c.counted)
		if err = c.ReadDeltas(read); err == nil {
			err = read(c.data.Chunks, c.Count)
		}
	}
	_, corrected := c.Corrected()
	if err == nil && !corrected && (c.have.Rows != c.want.Rows || c.have.Bytes != c.want.Bytes || c.have.Sum != c.want.Sum) {
		err = fmt.Errorf("it has %d rows of %d bytes with the sum %s, and is to have %d of %d with %s: %w",
			c.have.Rows, c.have.Bytes, c.have.Sum, c.want.Rows, c.want.Bytes, c.want.Sum, ErrDamaged)
	}
	return c.have.Rows, err
}

// Corrected returns the totals of the stored rows after Finish, and whether they replace the manifest's.
//
// A manifest's totals take each before image for the stored row. If a row was changed without the binary log they are wrong, while a
// delta still has the right row. That is the only explanation if no piece is missing, repeated or out of place.
func (c *TableCheck) Corrected() (totals TableSummary, corrected bool) {
	totals = c.want
	totals.Rows, totals.Bytes, totals.Sum = c.have.Rows, c.have.Bytes, c.have.Sum
	differs := c.have.Sum != c.want.Sum && len(c.data.Deltas) > 0
	return totals, differs && c.data.predictedSum() == c.want.Sum && c.data.inWrittenOrder()
}

// addPiece verifies a stored block of rows, whose decoded content is plain. It adds a row to the totals if the row belongs to this pass and
// counts accepts its key. Without key columns it adds all rows.
func (c *TableCheck) addPiece(piece Chunk, plain []byte, wires []Wire, keyColumns []int, counts func(keyHash) bool) error {
	var have TableSummary
	var fields [][]byte
	var key []byte
	err := piece.eachRow(plain, func(row []byte, sum Sum) (err error) {
		if fields, err = SplitRow(row, wires, fields); err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if len(keyColumns) > 0 {
			if key, err = appendKey(key[:0], fields, keyColumns); err != nil {
				return err
			}
			hash := keyHash{maphash.Bytes(c.seeds[0], key), maphash.Bytes(c.seeds[1], key)}
			if hash[0]%c.passes != c.pass || !counts(hash) {
				return nil
			}
		}
		have.addTotals(TableSummary{Rows: 1, Bytes: int64(len(row)), Sum: sum})
		return nil
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.have.addTotals(have)
	return err
}

func (s *TableSummary) addTotals(more TableSummary) {
	s.Rows += more.Rows
	s.Bytes += more.Bytes
	s.Sum.Join(more.Sum)
}

// CheckRows verifies the number, size and sum of the rows in a piece's plain content. The error wraps ErrDamaged.
func (c Chunk) CheckRows(plain []byte) error {
	return c.eachRow(plain, func([]byte, Sum) error { return nil })
}

// eachRow verifies the number, size and hash of the rows in the chunk's decoded content, and passes each row and its hash to yield.
func (c Chunk) eachRow(plain []byte, yield func(row []byte, sum Sum) error) error {
	var have TableSummary
	err := EachRow(plain, func(row []byte) error {
		sum := HashRow(row)
		have.addTotals(TableSummary{Rows: 1, Bytes: int64(len(row)), Sum: sum})
		return yield(row, sum)
	})
	if err == nil && (have.Rows != c.Rows || have.Bytes != c.Raw || have.Sum != c.Sum) {
		err = fmt.Errorf("%d rows of %d bytes with the sum %s, and it is to have %d of %d with %s: %w",
			have.Rows, have.Bytes, have.Sum, c.Rows, c.Raw, c.Sum, ErrDamaged)
	}
	return err
}

// appendKey appends an unambiguous encoding of a row's key columns to key. places has their indexes in fields, the row's values.
func appendKey(key []byte, fields [][]byte, places []int) ([]byte, error) {
	for _, place := range places {
		if fields[place] == nil {
			return nil, fmt.Errorf("a key without a value: %w", ErrDamaged)
		}
		key = append(binary.AppendUvarint(key, uint64(len(fields[place]))), fields[place]...)
	}
	return key, nil
}
