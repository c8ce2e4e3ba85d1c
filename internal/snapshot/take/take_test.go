package take

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// fakeSource is a server with a table of whole numbers and one without a key.
type fakeSource struct {
	rows    int // of the first table, with the keys 10, 20, …
	size    int // bytes of text in a row
	failAt  int // the row at which reading fails, 0 for none
	refused error

	mu     sync.Mutex
	closed int
	reads  map[string]int // by table
}

var errFake = errors.New("connection lost")

func (s *fakeSource) Open(context.Context, int) (snapshot.Point, error) {
	if s.refused != nil {
		return nil, s.refused
	}
	s.reads = map[string]int{}
	return s, nil
}

func (s *fakeSource) Done(context.Context, snapshot.Table) error { return nil }

func (s *fakeSource) About() snapshot.PointInfo {
	return snapshot.PointInfo{GTIDs: gtidset.Must("11111111-1111-1111-1111-111111111111:1-9"), UUID: "u", Version: "9.7.4",
		At:    time.Unix(1, 0),
		Stall: 20 * time.Millisecond, Warnings: []string{"a warning"}}
}

func (s *fakeSource) Schema(context.Context) (snapshot.Schema, error) {
	text := snapshot.Column{Name: "v", Wire: 253}
	return snapshot.Schema{Tables: []snapshot.Table{
		{Database: "shop", Name: "empty", Engine: "InnoDB", Columns: []snapshot.Column{{Name: "id", Wire: snapshot.WireLong}}, Key: []int{0}},
		{Database: "shop", Name: "numbered", Engine: "InnoDB", Columns: []snapshot.Column{{Name: "id", Wire: snapshot.WireLong}, text},
			Key: []int{0}},
		{Database: "shop", Name: "plain", Engine: "MyISAM", Columns: []snapshot.Column{text}},
	}}, nil
}

func (s *fakeSource) Estimate(t snapshot.Table) int64 {
	if t.Name == "numbered" {
		return int64(s.rows * s.size)
	}
	return 0
}

func (s *fakeSource) Slices(ctx context.Context, t snapshot.Table, n int) ([]snapshot.Range, error) {
	return s.Ranges(ctx, t, n)
}

func (s *fakeSource) Ranges(_ context.Context, t snapshot.Table, n int) ([]snapshot.Range, error) {
	if t.Name != "numbered" || n < 2 {
		return []snapshot.Range{{}}, nil
	}
	cut := snapshot.RowKey{strconv.Itoa(s.rows / 3 * 10)} // then nothing for a while
	far := snapshot.RowKey{strconv.Itoa(s.rows/3*10 + 5)}
	return []snapshot.Range{{Upto: cut}, {After: cut, Upto: far}, {After: far}}, nil
}

func (s *fakeSource) row(t snapshot.Table, i int, dst []byte) []byte {
	id := binary.LittleEndian.AppendUint32(nil, uint32(i*10))
	text := bytes.Repeat([]byte{'0' + byte(i%10)}, s.size)
	if t.Name == "plain" {
		return snapshot.JoinRow(dst, t.Wires(), [][]byte{text})
	}
	return snapshot.JoinRow(dst, t.Wires(), [][]byte{id, text})
}

func (s *fakeSource) Read(ctx context.Context, _ int, t snapshot.Table, r snapshot.Range, yield func(row []byte) error) error {
	s.mu.Lock()
	s.reads[t.Name]++
	s.mu.Unlock()
	rows := map[string]int{"numbered": s.rows, "plain": 3}[t.Name]
	var row []byte
	for i := 1; i <= rows; i++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if t.Name == "numbered" && (!above(i*10, r.After) || r.Upto != nil && above(i*10, r.Upto)) {
			continue
		}
		if i == s.failAt {
			return errFake
		}
		if row = s.row(t, i, row[:0]); yield(row) != nil {
			return yield(row)
		}
	}
	return nil
}

func above(n int, key snapshot.RowKey) bool {
	if key == nil {
		return true
	}
	bound, err := strconv.Atoi(key[0])
	return err == nil && n > bound
}

func (s *fakeSource) Close() error { s.closed++; return nil }

func request(t *testing.T, source snapshot.Source, store object.Store) Request {
	t.Helper()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	return Request{Source: source, Store: store, Codec: codec, Product: "shop", Epoch: 3, Server: "db4", Workers: 3}
}

func catalogOf(t *testing.T, r Request, m snapshot.Manifest) snapshot.Catalog {
	t.Helper()
	c, err := snapshot.LoadCatalog(t.Context(), r.Store, r.Codec, m)
	require.NoError(t, err)
	return c
}

func TestSnapshotStoresAllRowsAndManifest(t *testing.T) {
	source := &fakeSource{rows: 90_000, size: 100}
	store := objecttest.NewMemory()
	r := request(t, source, store)
	var last snapshot.Progress
	r.Progress = func(p snapshot.Progress) { last = p }
	m, err := Logical(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, 1, source.closed)
	assert.Equal(t, snapshot.Progress{ID: m.ID, Tables: 3, Done: 3, Rows: 90_003, Bytes: m.Totals.Bytes, Stored: last.Stored,
		Estimate: 9_000_000,
		Elapsed:  last.Elapsed}, last)
	assert.EqualValues(t, 20, m.StallMs)
	assert.Equal(t, []string{"a warning"}, m.Warnings)
	assert.EqualValues(t, 90_003, m.Totals.Rows)
	assert.Equal(t, m.Totals.Bytes, m.Totals.ReadBytes)

	read, err := snapshot.LoadManifest(t.Context(), store, r.Codec, "shop", m.ID)
	require.NoError(t, err)
	assert.Equal(t, m, read)
	_, err = snapshot.Verify(t.Context(), store, r.Codec, m, true)
	require.NoError(t, err)
	assert.Zero(t, m.Diverged)

	schema, err := source.Schema(t.Context())
	require.NoError(t, err)
	stored := int64(0)
	entries, err := store.List(t.Context(), snapshot.DataPrefix("shop", m.ID))
	require.NoError(t, err)
	for _, e := range entries {
		stored += e.Size
	}
	assert.Equal(t, stored, m.Totals.StoredBytes)
	for i, data := range catalogOf(t, r, m).Tables {
		table := schema.Tables[i]
		require.Equal(t, table.ID(), data.TableID)
		at, sum := 0, snapshot.Sum{}
		var after snapshot.RowKey
		for n, c := range data.Chunks {
			plain, err := snapshot.Read(t.Context(), store, r.Codec, c.Ref)
			require.NoError(t, err)
			rows, own := int64(0), snapshot.Sum{}
			require.NoError(t, snapshot.EachRow(plain, func(row []byte) error {
				at++
				rows++
				require.True(t, bytes.Equal(source.row(table, at, nil), row), "row %d of %s", at, table.ID())
				own.Add(row)
				if table.Seekable() {
					require.True(t, above(at*10, c.After) && (c.Upto == nil || !above(at*10, c.Upto)), "row %d is not in its chunk", at)
				}
				return nil
			}))
			assert.Equal(t, c.Rows, rows)
			assert.Equal(t, c.Sum, own)
			sum.Join(own)
			if table.Seekable() {
				assert.Equal(t, after, c.After, "a gap before chunk %d", n)
				after = c.Upto
			}
		}
		assert.Nil(t, after)
		assert.Equal(t, snapshot.TableSummary{TableID: table.ID(), Rows: int64(at), Bytes: m.Tables[i].Bytes, Sum: sum, Method: "whole"},
			m.Tables[i])
	}
	assert.Greater(t, len(catalogOf(t, r, m).Tables[1].Chunks), 8)
	assert.Equal(t, map[string]int{"empty": 1, "numbered": 1, "plain": 1}, source.reads)
}

func TestSnapshotReadsKeyRangesInParallel(t *testing.T) {
	source := &fakeSource{rows: 60_000, size: 500} // about 30 MB: it is cut
	r := request(t, source, objecttest.NewMemory())
	m, err := Logical(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, 3, source.reads["numbered"])
	assert.EqualValues(t, 60_003, m.Totals.Rows)
	chunks := catalogOf(t, r, m).Tables[1].Chunks
	for i, c := range chunks[1:] {
		assert.Equal(t, chunks[i].Upto, c.After)
		assert.Positive(t, c.Rows, "the empty range leaves no chunk, and its neighbour answers for it")
	}
}

func TestFailedSnapshotLeavesNoManifest(t *testing.T) {
	broken := errors.New("disk full")
	for name, plan := range map[string]struct {
		source *fakeSource
		fault  func(objecttest.Call) objecttest.Fault
		want   error
	}{
		"the point is refused": {source: &fakeSource{refused: errFake}, want: errFake},
		"reading fails":        {source: &fakeSource{rows: 5000, size: 1000, failAt: 4000}, want: errFake},
		"packs cannot be stored": {source: &fakeSource{rows: 5000, size: 1000}, want: broken, fault: func(c objecttest.Call) objecttest.Fault {
			return faultAt(c, "/p", broken)
		}},
		"the schema": {source: &fakeSource{rows: 5, size: 10}, want: broken, fault: func(c objecttest.Call) objecttest.Fault {
			return faultAt(c, "/schema", broken)
		}},
		"the catalog": {source: &fakeSource{rows: 5, size: 10}, want: broken, fault: func(c objecttest.Call) objecttest.Fault {
			return faultAt(c, "/catalog", broken)
		}},
		"the manifest was not sent": {source: &fakeSource{rows: 5, size: 10}, want: object.ErrUnavailable,
			fault: func(c objecttest.Call) objecttest.Fault { return faultAt(c, "/snapshots/", object.ErrUnavailable) }},
	} {
		t.Run(name, func(t *testing.T) {
			store := objecttest.NewMemory()
			store.Inject(func(_ context.Context, c objecttest.Call) objecttest.Fault {
				if plan.fault == nil || c.Method != "commit" {
					return objecttest.Fault{}
				}
				return plan.fault(c)
			})
			_, err := Logical(t.Context(), request(t, plan.source, store))
			require.ErrorIs(t, err, plan.want)
			store.Inject(nil)
			entries, err := store.List(t.Context(), snapshot.Prefix("shop")+"snapshots/")
			require.NoError(t, err)
			assert.Empty(t, entries)
			if plan.source.refused == nil {
				assert.Equal(t, 1, plan.source.closed)
			}
		})
	}
}

func faultAt(c objecttest.Call, part string, err error) objecttest.Fault {
	if strings.Contains(c.Key, part) {
		return objecttest.Fault{Err: err}
	}
	return objecttest.Fault{}
}

func TestSnapshotSucceedsDespiteLostReplyToManifestWrite(t *testing.T) {
	store := objecttest.NewMemory()
	store.Inject(func(_ context.Context, c objecttest.Call) objecttest.Fault {
		if c.Method == "commit" && strings.Contains(c.Key, "/snapshots/") {
			return objecttest.Fault{Err: object.ErrUnavailable, Took: true}
		}
		return objecttest.Fault{}
	})
	m, err := Logical(t.Context(), request(t, &fakeSource{rows: 5, size: 10}, store))
	require.NoError(t, err, "it was written, only nobody said so")
	_, err = store.Get(t.Context(), snapshot.ManifestKey("shop", m.ID))
	require.NoError(t, err)
}

func TestCancelledSnapshotReturnsCauseOfCancellation(t *testing.T) {
	cause := errors.New("a failover begins")
	ctx, cancel := context.WithCancelCause(t.Context())
	r := request(t, &fakeSource{rows: 1_000_000, size: 1000}, objecttest.NewMemory())
	r.Progress = func(snapshot.Progress) { cancel(cause) }
	_, err := Logical(ctx, r)
	require.ErrorIs(t, err, cause)
}

// TestSnapshotMemoryIsBounded: a table of many times its size goes through it.
func TestSnapshotMemoryIsBounded(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // the heap includes garbage: as much as by default, and none of earlier tests
	runtime.GC()
	most := uint64(0)
	r := request(t, &fakeSource{rows: 400_000, size: 1000}, objecttest.NewMemory())
	r.Progress = func(snapshot.Progress) {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		most = max(most, stats.HeapAlloc)
	}
	m, err := Logical(t.Context(), r)
	require.NoError(t, err)
	assert.Greater(t, m.Totals.Bytes, int64(400_000_000))
	assert.Less(t, most, uint64(160<<20))
}

func TestSnapshotRecordsDivergedGTIDs(t *testing.T) {
	r := request(t, &fakeSource{rows: 5, size: 10}, objecttest.NewMemory())
	r.Diverged = func(point snapshot.PointInfo) gtidset.Set { return point.GTIDs }
	m, err := Logical(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, m.GTIDs, m.Diverged)
}

func TestAssembledChunksCoverKeyRangeWithoutGap(t *testing.T) {
	table := snapshot.Table{Key: []int{0}, Columns: []snapshot.Column{{Wire: snapshot.WireLong}}}
	chunk := func(rows int64, after, upto string) snapshot.Chunk {
		c := snapshot.Chunk{Rows: rows}
		if after != "" {
			c.After = snapshot.RowKey{after}
		}
		if upto != "" {
			c.Upto = snapshot.RowKey{upto}
		}
		return c
	}
	plan := tablePlan{Pieces: []planPiece{
		{Read: &snapshot.Range{Upto: snapshot.RowKey{"1"}}}, {Keep: []snapshot.Chunk{chunk(5, "1", "2"), chunk(6, "2", "3")}},
		{Read: &snapshot.Range{After: snapshot.RowKey{"3"}, Upto: snapshot.RowKey{"4"}}}, {Read: &snapshot.Range{After: snapshot.RowKey{"4"}}},
	}}
	read := [][]snapshot.Chunk{{chunk(0, "", "1")}, nil, {chunk(1, "3", "35"), chunk(0, "35", "4")}, {chunk(0, "4", "")}}
	assert.Equal(t, []snapshot.Chunk{chunk(5, "", "2"), chunk(6, "2", "3"), chunk(1, "3", "")}, assembleChunks(table, plan, read))
	assert.Empty(t, assembleChunks(table, tablePlan{Pieces: []planPiece{{Read: &snapshot.Range{}}}}, [][]snapshot.Chunk{{chunk(0, "", "")}}))
	table.Key = nil
	assert.Equal(t, []snapshot.Chunk{chunk(2, "", ""), chunk(1, "", "")},
		assembleChunks(table, tablePlan{Pieces: []planPiece{{Read: &snapshot.Range{}}}},
			[][]snapshot.Chunk{{chunk(2, "", ""), chunk(1, "", "")}}))
}

func TestSnapshotReadRateIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter := newTableReader(Request{BytesPerSecond: 1000}, "id", nil, snapshot.Schema{}).limiter
		time.Sleep(time.Hour)
		began := time.Now()
		require.NoError(t, throttle(t.Context(), limiter, 5050))
		assert.InDelta(t, 5, time.Since(began).Seconds(), 0.1, "the idle hour is not made up for")

		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(errFake) })
		require.ErrorIs(t, throttle(ctx, limiter, 1_000_000), errFake)
		require.NoError(t, throttle(ctx, nil, 1<<30))
	})
}
