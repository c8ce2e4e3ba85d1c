package take

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// tableReader is the pipeline that turns key ranges of tables into stored chunks. One session for each worker reads rows; other
// goroutines hash, compress and store them. A fixed number of buffers passes between the two.
type tableReader struct {
	request     Request
	point       snapshot.Point // the server's consistent read view
	tables      []snapshot.Table
	prefix      string        // of the keys of the objects that are written
	chunkSize   int           // the target size of a chunk, in bytes
	compressors int           // the number of goroutines that compress and store chunks
	free        chan []byte   // the unused buffers
	limiter     *rate.Limiter // limits the bytes read per second; may be nil

	mu       sync.Mutex
	chunks   [][][]snapshot.Chunk // indexed by table, plan piece and position in the piece
	unsent   []int                // ranges that the server has not sent to the end, by table
	left     []int                // ranges whose last chunk is not stored, by table
	unstored []int                // chunks that were read and are not stored, by table
	tallies  []*tally             // of the tables that are being stored whole
	progress snapshot.Progress
	began    time.Time
}

const (
	maxChunkBytes = 16 << 20
	// maxChunks limits the number of chunks in a snapshot, because each takes memory until the catalog is written. From 64 GB of data on, the
	// chunks get larger instead.
	maxChunks = 1 << 16
	// rangeBytes is the target size of a key range. It is small, so that no worker is left reading long after the others are done.
	rangeBytes = 24 << 20
	maxRanges  = 256
)

// newTableReader returns the pipeline that stores the tables of schema, read from the read view point, for the snapshot with that ID.
func newTableReader(r Request, id string, point snapshot.Point, schema snapshot.Schema) *tableReader {
	d := &tableReader{
		request: r, point: point, tables: schema.Tables, prefix: snapshot.DataPrefix(r.Product, id),
		compressors: min(r.Workers, runtime.GOMAXPROCS(0)),
		chunks:      make([][][]snapshot.Chunk, len(schema.Tables)), left: make([]int, len(schema.Tables)),
		unstored: make([]int, len(schema.Tables)), tallies: make([]*tally, len(schema.Tables)),
		unsent: make([]int, len(schema.Tables)), began: time.Now(),
	}
	if r.BytesPerSecond > 0 { // a short burst, so that an idle time is not made up for at full speed
		d.limiter = rate.NewLimiter(rate.Limit(r.BytesPerSecond), int(max(1, r.BytesPerSecond/10)))
	}
	d.progress = snapshot.Progress{ID: id, Tables: len(schema.Tables)}
	for _, t := range schema.Tables {
		d.progress.Estimate += point.Estimate(t)
	}
	d.chunkSize = int(min(max(snapshot.ChunkBytes, d.progress.Estimate/maxChunks), maxChunkBytes))
	d.free = make(chan []byte, r.Workers+2*d.compressors)
	for range cap(d.free) {
		d.free <- nil
	}
	return d
}

// readJob is one key range of a table for a worker to read. table and piece are the indexes of the table, and of the range in its plan.
type readJob struct {
	table, piece int
	read         snapshot.Range
}

// pendingChunk is a chunk that was read and not yet stored.
type pendingChunk struct {
	readJob
	place int            // the chunk's position in its key range
	last  bool           // true for the last chunk of its key range
	chunk snapshot.Chunk // Sum, Ref and After are not set yet
	plain []byte
}

// run carries the plans out, and returns the snapshot's catalog. deltas takes the rows that comparisons find.
func (d *tableReader) run(ctx context.Context, plans []tablePlan, deltas *snapshot.Packer) (catalog snapshot.Catalog, err error) {
	if err := d.store(ctx, plans, "p"); err != nil {
		return catalog, err
	}
	if slices.ContainsFunc(plans, func(p tablePlan) bool { return p.Compare != nil }) {
		if err := d.compare(ctx, plans, deltas); err != nil {
			return catalog, err
		}
		if err := d.store(ctx, plans, "q"); err != nil {
			return catalog, err
		}
	}
	catalog.Tables = make([]snapshot.TableData, len(plans))
	for i, plan := range plans {
		catalog.Tables[i] = snapshot.TableData{TableID: d.tables[i].ID(), Chunks: assembleChunks(d.tables[i], plan, d.chunks[i]),
			Deltas: plan.Deltas, Sketch: plan.Sketch, ReadAt: plan.ReadAt}
	}
	return catalog, nil
}

// store reads and stores the ranges of the plans that are not begun and need no comparison. The names of its packs begin with letter.
func (d *tableReader) store(ctx context.Context, plans []tablePlan, letter string) error {
	all, ctx := errgroup.WithContext(ctx)
	jobs := make(chan readJob)
	read := make(chan pendingChunk)
	all.Go(func() error {
		defer close(jobs)
		return d.dispatch(ctx, plans, jobs)
	})
	var readers sync.WaitGroup
	for worker := range d.request.Workers {
		readers.Add(1)
		all.Go(func() error {
			defer readers.Done()
			for j := range jobs {
				if err := d.readRange(ctx, worker, j, read); err != nil {
					return err
				}
				if err := d.finishRange(ctx, j.table); err != nil {
					return err
				}
			}
			return nil
		})
	}
	all.Go(func() error {
		readers.Wait()
		close(read)
		return nil
	})
	for i := range d.compressors {
		packer := snapshot.NewPacker(d.request.Store, d.request.Codec, fmt.Sprintf("%s%s%d-", d.prefix, letter, i))
		all.Go(func() error { return d.storeChunks(ctx, packer, plans, read) })
	}
	return all.Wait()
}

// inReadingOrder returns the indexes of the wanted tables. Non-InnoDB tables go first, because they keep the applier waiting. Then come the
// largest tables, so that none is left to a single worker at the end.
func (d *tableReader) inReadingOrder(wanted func(table int) bool) (order []int) {
	for i := range d.tables {
		if wanted(i) {
			order = append(order, i)
		}
	}
	late := func(t snapshot.Table) int {
		if t.Engine == "InnoDB" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(late(d.tables[a])-late(d.tables[b]), cmp.Compare(d.point.Estimate(d.tables[b]), d.point.Estimate(d.tables[a])))
	})
	return order
}

// rangesOf splits a table into ranges of about rangeBytes.
func (d *tableReader) rangesOf(ctx context.Context, t snapshot.Table) ([]snapshot.Range, error) {
	return d.point.Ranges(ctx, t, int(min(d.point.Estimate(t)/rangeBytes+1, maxRanges)))
}

// dispatch sends the ranges to the workers.
func (d *tableReader) dispatch(ctx context.Context, plans []tablePlan, jobs chan<- readJob) error {
	isDue := func(i int) bool { return d.chunks[i] == nil && plans[i].Compare == nil }
	for i, plan := range plans {
		if isDue(i) && !plan.reads() {
			if err := d.startTable(ctx, i, plan); err != nil { // the server may change it from now on
				return err
			}
		}
	}
	for _, i := range d.inReadingOrder(isDue) {
		plan := &plans[i]
		if plan.Method == snapshot.ByWhole {
			ranges, err := d.rangesOf(ctx, d.tables[i])
			if err != nil {
				return err
			}
			for _, r := range ranges {
				plan.Pieces = append(plan.Pieces, planPiece{Read: &r})
			}
		}
		if err := d.startTable(ctx, i, *plan); err != nil {
			return err
		}
		for k, p := range plan.Pieces {
			if p.Read == nil {
				continue
			}
			select {
			case jobs <- readJob{table: i, piece: k, read: *p.Read}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// startTable records how many ranges of a table will be read, and lets the server change the table again if there are none.
func (d *tableReader) startTable(ctx context.Context, table int, plan tablePlan) error {
	reads := plan.rangesToRead()
	d.mu.Lock()
	d.chunks[table], d.left[table], d.unsent[table] = make([][]snapshot.Chunk, len(plan.Pieces)), reads, reads
	if reads == 0 {
		d.progress.Done++
	}
	d.mu.Unlock()
	if reads > 0 {
		return nil
	}
	return d.point.Done(ctx, d.tables[table])
}

// finishRange records that the server has sent a whole range, and after the table's last range lets the server change it again.
func (d *tableReader) finishRange(ctx context.Context, table int) error {
	d.mu.Lock()
	d.unsent[table]--
	last := d.unsent[table] == 0
	d.mu.Unlock()
	if !last {
		return nil
	}
	return d.point.Done(ctx, d.tables[table])
}

// readRange reads one key range and splits its rows into chunks. Each chunk but the last ends at the key of its last row, so that it can
// be read again by itself.
func (d *tableReader) readRange(ctx context.Context, worker int, j readJob, out chan<- pendingChunk) error {
	t := d.tables[j.table]
	next := pendingChunk{readJob: j}
	var last int // bytes of the last row
	send := func(upto snapshot.RowKey) error {
		next.chunk.Upto = upto
		d.mu.Lock()
		d.unstored[j.table]++
		d.mu.Unlock()
		select {
		case out <- next:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		raw := next.chunk.Raw
		next = pendingChunk{readJob: j, place: next.place + 1}
		return throttle(ctx, d.limiter, int(raw))
	}
	err := d.point.Read(ctx, worker, t, j.read, func(row []byte) error {
		if len(next.plain) >= d.chunkSize { // only now is it known not to be the range's last
			var upto snapshot.RowKey
			if t.Seekable() {
				var err error
				if upto, err = t.KeyOf(next.plain[len(next.plain)-last:]); err != nil {
					return err
				}
			}
			if err := send(upto); err != nil {
				return err
			}
		}
		if next.plain == nil {
			var err error
			if next.plain, err = d.acquireBuffer(ctx); err != nil {
				return err
			}
		}
		next.plain = snapshot.AppendRow(next.plain, row)
		next.chunk.Rows++
		next.chunk.Raw += int64(len(row))
		last = len(row)
		return nil
	})
	if err != nil {
		return err
	}
	next.last = true
	return send(j.read.Upto)
}

// acquireBuffer waits for a buffer to be free.
func (d *tableReader) acquireBuffer(ctx context.Context) ([]byte, error) {
	select {
	case b := <-d.free:
		if b == nil {
			b = make([]byte, 0, d.chunkSize+d.chunkSize/8)
		}
		return b, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// storeChunks hashes, compresses and stores chunks.
func (d *tableReader) storeChunks(ctx context.Context, packer *snapshot.Packer, plans []tablePlan, in <-chan pendingChunk) error {
	defer packer.Close()
	for f := range in {
		plan := &plans[f.table]
		read := d.tallyOf(f, plan)
		if f.chunk.Rows > 0 {
			sum, err := read.add(f.plain)
			if err != nil {
				return err
			}
			f.chunk.Sum = sum
			if f.chunk.Ref, err = packer.Add(ctx, f.plain); err != nil {
				return fmt.Errorf("store rows of %s: %w", d.tables[f.table].ID(), err)
			}
			if cap(f.plain) > 4*d.chunkSize {
				d.free <- nil // it was grown by a row of many megabytes
			} else {
				d.free <- f.plain[:0]
			}
		}
		if d.recordChunk(f) && read.sketch != nil {
			sketch, err := read.storeSketch(ctx, packer)
			if err != nil {
				return fmt.Errorf("store rows of %s: %w", d.tables[f.table].ID(), err)
			}
			plan.Sketch, f.chunk.Bytes = sketch, f.chunk.Bytes+sketch.Cells.Bytes
		}
		d.recordProgress(f.chunk)
	}
	if err := packer.Flush(ctx); err != nil {
		return fmt.Errorf("store rows: %w", err)
	}
	return nil
}

// tallyOf returns the tally of a chunk's table. It has a sketch only if the whole table is read.
func (d *tableReader) tallyOf(f pendingChunk, plan *tablePlan) *tally {
	// The server's estimate lags behind a table that has just been filled, and a sketch can only shrink.
	const minEstimate = 64 << 20
	d.mu.Lock()
	defer d.mu.Unlock()
	if t := &d.tables[f.table]; d.tallies[f.table] == nil {
		bytes := max(d.point.Estimate(*t), minEstimate)
		if plan.Method != snapshot.ByWhole {
			bytes = 0
		} else if len(plan.Pieces) == 1 && f.place == 0 && f.last {
			bytes = f.chunk.Raw
		}
		d.tallies[f.table] = newTally(t, bytes, bytes)
	}
	return d.tallies[f.table]
}

// recordChunk records a stored chunk, and reports whether its table is now complete.
func (d *tableReader) recordChunk(f pendingChunk) (complete bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	places := d.chunks[f.table][f.piece]
	for len(places) <= f.place {
		places = append(places, snapshot.Chunk{})
	}
	places[f.place] = f.chunk
	d.chunks[f.table][f.piece] = places
	if d.unstored[f.table]--; f.last {
		d.left[f.table]--
	}
	if complete = d.left[f.table]+d.unstored[f.table] == 0; complete {
		d.tallies[f.table] = nil
		d.progress.Done++
	}
	return complete
}

// recordProgress counts rows that were read, and reports the progress.
func (d *tableReader) recordProgress(read snapshot.Chunk) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := &d.progress
	p.Rows, p.Bytes, p.Stored = p.Rows+read.Rows, p.Bytes+read.Raw, p.Stored+read.Bytes
	if d.request.Progress != nil {
		now := *p
		now.Elapsed = time.Since(d.began)
		d.request.Progress(now)
	}
}

// throttle waits until the limiter allows n bytes, which may be more than its burst. A nil limiter allows all.
func throttle(ctx context.Context, limiter *rate.Limiter, n int) error {
	for ; limiter != nil && n > 0; n -= limiter.Burst() {
		if err := limiter.WaitN(ctx, min(n, limiter.Burst())); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	return nil
}
