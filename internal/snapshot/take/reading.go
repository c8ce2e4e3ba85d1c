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

// tablePlan says which parts of a table a snapshot reuses and which it reads. Without pieces, the table is read in full.
type tablePlan struct {
	Method snapshot.TableMethod
	Why    string
	// Pieces lists the chunks to reuse and the key ranges to read, in key order.
	Pieces []planPiece
	Deltas []snapshot.Delta
	// Total is the table's row count, size and hash. It is set if the chunks alone do not give them, because of deltas.
	Total *snapshot.TableSummary
}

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
	left     []int                // ranges that are not read to the end, by table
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

// run reads and stores the ranges that the plans name, and returns the snapshot's catalog.
func (d *tableReader) run(ctx context.Context, plans []tablePlan) (snapshot.Catalog, error) {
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
		packer := snapshot.NewPacker(d.request.Store, d.request.Codec, fmt.Sprintf("%sp%d-", d.prefix, i))
		all.Go(func() error { return d.storeChunks(ctx, packer, read) })
	}
	if err := all.Wait(); err != nil {
		return snapshot.Catalog{}, err
	}
	catalog := snapshot.Catalog{Tables: make([]snapshot.TableData, len(plans))}
	for i, plan := range plans {
		catalog.Tables[i] = snapshot.TableData{TableID: d.tables[i].ID(), Chunks: assembleChunks(d.tables[i], plan, d.chunks[i]),
			Deltas: plan.Deltas}
	}
	return catalog, nil
}

// dispatch sends the ranges to the workers. Non-InnoDB tables go first, because they keep the applier waiting. Then come the largest
// tables, so that none is left to a single worker at the end.
func (d *tableReader) dispatch(ctx context.Context, plans []tablePlan, jobs chan<- readJob) error {
	var order []int
	for i, plan := range plans {
		if plan.Method == snapshot.ByWhole || plan.rangesToRead() > 0 {
			order = append(order, i)
		} else if err := d.startTable(ctx, i, plan); err != nil { // the server may change it from now on
			return err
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
	for _, i := range order {
		plan := &plans[i]
		if plan.Method == snapshot.ByWhole {
			n := min(d.point.Estimate(d.tables[i])/rangeBytes+1, maxRanges)
			ranges, err := d.point.Ranges(ctx, d.tables[i], int(n))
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
func (d *tableReader) storeChunks(ctx context.Context, packer *snapshot.Packer, in <-chan pendingChunk) error {
	defer packer.Close()
	for f := range in {
		var stored int64
		if f.chunk.Rows > 0 {
			sum, err := sumRows(f.plain)
			if err != nil {
				return err
			}
			f.chunk.Sum = sum
			if f.chunk.Ref, err = packer.Add(ctx, f.plain); err != nil {
				return fmt.Errorf("store rows of %s: %w", d.tables[f.table].ID(), err)
			}
			stored = f.chunk.Ref.Bytes
			if cap(f.plain) > 4*d.chunkSize {
				d.free <- nil // it was grown by a row of many megabytes
			} else {
				d.free <- f.plain[:0]
			}
		}
		d.recordChunk(f, stored)
	}
	if err := packer.Flush(ctx); err != nil {
		return fmt.Errorf("store rows: %w", err)
	}
	return nil
}

// recordChunk records a stored chunk, whose stored size is bytes, and reports the progress.
func (d *tableReader) recordChunk(f pendingChunk, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	places := d.chunks[f.table][f.piece]
	for len(places) <= f.place {
		places = append(places, snapshot.Chunk{})
	}
	places[f.place] = f.chunk
	d.chunks[f.table][f.piece] = places
	p := &d.progress
	p.Rows += f.chunk.Rows
	p.Bytes += f.chunk.Raw
	p.Stored += bytes
	if f.last {
		if d.left[f.table]--; d.left[f.table] == 0 {
			p.Done++
		}
	}
	if d.request.Progress != nil {
		now := *p
		now.Elapsed = time.Since(d.began)
		d.request.Progress(now)
	}
}

// sumRows returns the content hash of the rows in a decoded chunk.
func sumRows(plain []byte) (snapshot.Sum, error) {
	var sum snapshot.Sum
	err := snapshot.EachRow(plain, func(row []byte) error {
		sum.Add(row)
		return nil
	})
	return sum, err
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

// throttle waits until the limiter allows n bytes, which may be more than its burst. A nil limiter allows all.
func throttle(ctx context.Context, limiter *rate.Limiter, n int) error {
	for ; limiter != nil && n > 0; n -= limiter.Burst() {
		if err := limiter.WaitN(ctx, min(n, limiter.Burst())); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	return nil
}
