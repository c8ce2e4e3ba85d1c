package take

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/sketch"
)

// maxDifferingRows bounds the memory for one table's difference, to about 250 MB.
const maxDifferingRows = 2 << 20

// difference has the keys of the rows that differ between store and server. Each value is the XOR of the short hashes of both versions.
type difference map[string]uint64

func (d difference) toggle(m sketch.Mark) {
	key := string(m.Key)
	if d[key] ^= m.Hash; d[key] == 0 {
		delete(d, key)
	}
}

// changedKeys has the hashes of the keys that earlier snapshots have changed since the sketch was made. Once it is full, every key counts.
type changedKeys map[uint64]bool

var keySeed = maphash.MakeSeed()

func (c changedKeys) add(key []byte) {
	if len(c) < maxDifferingRows {
		c[maphash.Bytes(keySeed, key)] = true
	}
}

func (c changedKeys) hasAnyOf(d difference) bool {
	for key := range d {
		if len(c) == maxDifferingRows || c[maphash.String(keySeed, key)] {
			return true
		}
	}
	return false
}

// storeDifference returns the table's stored data with deltas that lead to the rows that were read. found is false if the sketches do not
// tell the difference. They are never trusted: the deltas must account for the table's row count and hash. kept has some of
// the rows that were read.
func (c *comparer) storeDifference(ctx context.Context, parent *ParentTable, read *tally, kept []byte) (
	data snapshot.TableData, found bool, err error) {
	earlier := changedKeys{}
	differing, unlogged, err := c.findDifference(ctx, parent, read, earlier)
	if snapshot.IsDamage(err) {
		return data, false, nil
	} else if err != nil || len(differing) == 0 {
		return data, false, err
	}
	p := &patch{comparer: c, table: read.table, keys: read.table.KeyTable(), data: parent.stored.Data, totals: parent.stored.Summary}
	if err := p.storeUpserts(ctx, differing, earlier, kept, read.totals.Rows); err != nil {
		return data, false, err
	}
	for _, key := range slices.Sorted(maps.Keys(differing)) {
		if err := p.add(ctx, []byte(key), nil, differing[key]); err != nil {
			return data, false, err
		}
	}
	if err := p.flush(ctx); err != nil || p.totals.Rows != read.totals.Rows || p.totals.Sum.Short() != read.totals.Sum.Short() {
		return data, false, err
	}
	data = p.data
	data.Deltas = slices.Concat(data.Deltas, p.deleting, p.upserting)
	// Each delta has the short hashes of what it replaces, so none can go missing unnoticed. The last takes the remaining bits.
	p.totals.Sum.Subtract(read.totals.Sum)
	data.Deltas[len(data.Deltas)-1].Replaces.Join(p.totals.Sum)
	c.packing.Lock()
	defer c.packing.Unlock()
	data.Sketch, err = withMarks(ctx, c.packer, parent.Data.Sketch, unlogged)
	return data, true, err
}

// findDifference compares the stored sketch with that of the rows that were read. What the binary log has told is in the former already,
// so the cells need room only for the rest, whose marks are unlogged. differing is empty if there is too much. It fills earlier.
func (c *comparer) findDifference(ctx context.Context, parent *ParentTable, read *tally, earlier changedKeys) (differing difference,
	unlogged []byte, err error) {
	r, changes := c.request, parent.Data.Sketch.Changes
	cells, err := snapshot.Read(ctx, r.Store, r.Codec, parent.Data.Sketch.Cells)
	if err != nil {
		return nil, nil, err
	}
	stored, err := sketch.Parse(cells)
	if err != nil {
		return nil, nil, snapshot.ErrDamaged
	}
	var mu sync.Mutex
	differing = difference{}
	err = snapshot.ReadPieces(ctx, r.Store, changes, func(i int, marks []byte, err error) error {
		if err == nil {
			marks, err = r.Codec.Open(marks)
		}
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		return sketch.EachMark(marks, func(m sketch.Mark) {
			if stored.Toggle(m); i < len(parent.stored.Data.Sketch.Changes) {
				earlier.add(m.Key)
			} else if len(differing) < maxDifferingRows {
				differing.toggle(m)
			}
		})
	})
	if err != nil || len(differing) >= maxDifferingRows {
		return nil, nil, err
	}
	marks, complete := stored.Difference(read.sketch)
	if !complete {
		return nil, nil, nil
	}
	for _, m := range marks {
		differing.toggle(m)
		unlogged = sketch.AppendMark(unlogged, m)
	}
	return differing, unlogged, nil
}

// patch stores the deltas of one table's difference: first all upserts, then all deletes.
type patch struct {
	*comparer
	table *snapshot.Table
	keys  snapshot.Table
	data  snapshot.TableData
	// totals are those of the stored rows with the deltas so far. Only Rows and the short hash are exact.
	totals snapshot.TableSummary

	piece               deltaBuffer
	isUpsert            bool
	deleting, upserting []snapshot.Delta
}

// storeUpserts stores the differing rows that the server has, and leaves the others in differing. It reads those again that kept lacks.
// rows is how many the table has.
func (p *patch) storeUpserts(ctx context.Context, differing difference, earlier changedKeys, kept []byte, rows int64) error {
	var mu sync.Mutex
	keys := NewKeyEncoder(p.table)
	store := func(plain []byte) error {
		mu.Lock()
		defer mu.Unlock()
		return snapshot.EachRow(plain, func(row []byte) error {
			key, err := keys.Of(row)
			both, differs := differing[string(key)]
			if err != nil || !differs {
				return err
			}
			delete(differing, string(key))
			return p.add(ctx, key, row, both^snapshot.HashRow(row).Short())
		})
	}
	err := store(kept)
	// If the count fits, all the others are gone. But a row that was deleted without the log, and inserted again with it, is counted twice.
	if err == nil && (p.totals.Rows-rows != int64(len(differing)) || earlier.hasAnyOf(differing)) {
		err = p.scan(ctx, p.table, p.rangesWith(differing), store)
	}
	if err != nil {
		return err
	}
	return p.flush(ctx)
}

// rangesWith returns key ranges that hold all differing rows.
func (p *patch) rangesWith(differing difference) (ranges []snapshot.Range) {
	var dirty []int
	for key := range differing {
		if dirty = append(dirty, p.chunkOf([]byte(key))); dirty[len(dirty)-1] < 0 {
			return []snapshot.Range{{}}
		}
	}
	slices.Sort(dirty)
	for _, at := range slices.Compact(dirty) {
		ranges = append(ranges, snapshot.Range{After: p.data.Chunks[at].After, Upto: p.data.Chunks[at].Upto})
	}
	return ranges
}

// chunkOf returns the index of the chunk in whose range a key is, or -1 if that is not known.
func (p *patch) chunkOf(key []byte) int {
	if p.table.Seekable() {
		if seek, err := p.keys.KeyOf(key); err == nil {
			return chunkIndexOf(p.data.Chunks, seek)
		}
	}
	return -1
}

// add records that the stored row with the short hash was, or none if that is 0, gives way to now, or to none if that is nil.
func (p *patch) add(ctx context.Context, key, now []byte, was uint64) error {
	if was != 0 {
		p.totals.Rows--
		p.totals.Sum.Subtract(snapshot.Sum{was})
	}
	if p.isUpsert = now != nil; p.isUpsert {
		p.totals.Rows++
		p.totals.Sum.Add(now)
	}
	if p.piece.add(ChangedRow{Key: key, Now: now, at: p.chunkOf(key), was: snapshot.Sum{was}}); len(p.piece.plain) < deltaBytes {
		return nil
	}
	return p.flush(ctx)
}

func (p *patch) flush(ctx context.Context) error {
	if p.piece.chunk.Rows == 0 {
		return nil
	}
	packer, deltas := p.packer, &p.deleting
	if p.isUpsert {
		packer, deltas = p.upserts, &p.upserting
	}
	p.packing.Lock()
	defer p.packing.Unlock()
	delta, err := p.piece.write(ctx, packer, p.isUpsert)
	*deltas, p.piece = append(*deltas, delta), deltaBuffer{plain: p.piece.plain[:0]}
	return err
}
