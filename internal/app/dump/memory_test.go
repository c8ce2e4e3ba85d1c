package dump

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv"
)

// storeManyTables stores a full snapshot of so many tables with one chunk each. The chunks themselves are not real.
func storeManyTables(t *testing.T, d *snapshot.Repository, at time.Time, tables int) {
	t.Helper()
	store, id := d.Stores[0].Store, snapshot.NewID(at, 1)
	put := func(name string, content any) snapshot.Ref {
		plain, err := json.Marshal(content)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), store, d.Codec, snapshot.DataPrefix(d.Product, id)+name, plain)
		require.NoError(t, err)
		return ref
	}
	m := snapshot.Manifest{Format: snapshot.Format, ID: id, Product: d.Product, Epoch: 1, Started: at, Point: at, Finished: at,
		Full: true, Totals: snapshot.Totals{Tables: tables}, Warnings: []string{"a warning"}}
	pack := put("pack", "rows")
	var catalog snapshot.Catalog
	for i := range tables {
		table := snapshot.TableID{Database: fmt.Sprintf("customer_%d", i/50), Name: fmt.Sprintf("table_of_orders_%d", i%50)}
		m.Tables = append(m.Tables, snapshot.TableSummary{TableID: table, Method: "same"})
		catalog.Tables = append(catalog.Tables, snapshot.TableData{TableID: table, Chunks: []snapshot.Chunk{{Ref: pack}}})
	}
	m.Schema, m.Catalog = put("schema", snapshot.Schema{}), put("catalog", catalog)
	require.NoError(t, snapshot.PutManifest(t.Context(), store, d.Codec, m))
}

// peakMemory runs work, and returns the most memory that the Go runtime held meanwhile, in bytes.
func peakMemory(work func()) (peak uint64) {
	debug.FreeOSMemory()
	done := make(chan struct{})
	var sampler sync.WaitGroup
	sampler.Go(func() {
		samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for {
			metrics.Read(samples)
			peak = max(peak, samples[0].Value.Uint64()-samples[1].Value.Uint64())
			select {
			case <-done:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
	work()
	close(done)
	sampler.Wait()
	return peak
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestStoreMaintenanceRetainsNoMemoryPerTable(t *testing.T) {
	snapshots, tables := 40, 1000
	if testenv.IsLong() {
		snapshots, tables = 263, 5000
	}
	ctx := t.Context()
	d, err := OpenRepositoryAt(ctx, "shop", []string{"file://" + t.TempDir(), "file://" + t.TempDir()}, "")
	require.NoError(t, err)
	for i := range snapshots {
		storeManyTables(t, d, time.Now().UTC().Add(-time.Duration(i)*time.Minute), tables)
	}
	marks, before := &snapshot.RefCache{}, liveHeap()
	for _, step := range []struct {
		name string
		work func()
	}{
		{"list", func() {
			held, errs := d.List(ctx)
			require.Empty(t, errs)
			require.Len(t, held, snapshots)
		}},
		{"survey", func() { require.NotNil(t, (&backup.Runner{Repository: d}).Survey(ctx).Newest) }},
		{"copy the newest", func() {
			newest := snapshot.Retention{All: time.Minute}
			require.NoError(t, d.Fill(ctx, d.Stores[1], newest, func(string, string, time.Duration) {}))
		}},
		{"first sweep", func() {
			report, err := d.Sweep(ctx, d.Stores[0], snapshot.SweepRequest{Grace: time.Nanosecond, Marks: marks})
			require.NoError(t, err)
			assert.Zero(t, report.Removed)
			assert.Empty(t, report.Held)
		}},
	} {
		began := time.Now()
		peak := peakMemory(step.work)
		t.Logf("%s, %d snapshots of %d tables: peak %d MiB, %.1f s", step.name, snapshots, tables, peak>>20, time.Since(began).Seconds())
		if testenv.IsLong() { // else the peak is that of other tests
			assert.Less(t, peak, uint64(128<<20), "half of the unit's GOMEMLIMIT")
		}
	}
	assert.Less(t, liveHeap()-before, int64(snapshots*tables*50), "the summary of a table takes over 130 bytes")
	runtime.KeepAlive(d)
	runtime.KeepAlive(marks)
}
