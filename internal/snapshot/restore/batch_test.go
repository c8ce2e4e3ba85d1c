package restore

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func chunksOf(megabytes ...int64) (chunks []snapshot.Chunk) {
	for _, m := range megabytes {
		chunks = append(chunks, snapshot.Chunk{Raw: m << 20, Rows: m})
	}
	return chunks
}

func TestChunksAreGroupedIntoLoadBatches(t *testing.T) {
	var got []string
	for _, b := range chunkBatches(chunksOf(3, 3, 3, 100, 1, 7, 1)) {
		got = append(got, fmt.Sprintf("%s: %d MB", b.name, b.bytes>>20))
	}
	assert.Equal(t, []string{"chunks 0 to 1: 6 MB", "chunks 2 to 2: 3 MB", "chunks 3 to 3: 100 MB", "chunks 4 to 5: 8 MB",
		"chunks 6 to 6: 1 MB"}, got)
	assert.Empty(t, chunkBatches(nil))
}

// TestRestoreLoadsBaseRowsThenChangedRowsThenIndexes has several take tasks and end them in any order: every
// batch is done once, deltas one after the other after the chunks, and the keys last.
func TestRestoreLoadsBaseRowsThenChangedRowsThenIndexes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var tables []snapshot.Table
		data := map[snapshot.TableID]snapshot.TableData{}
		done := Checkpoint{}
		total := 0
		for i := range rapid.IntRange(0, 4).Draw(t, "tables") {
			table := snapshot.Table{Database: "d", Name: fmt.Sprint("t", i)}
			d := snapshot.TableData{Chunks: chunksOf(rapid.SliceOfN(rapid.Int64Range(1, 12), 0, 6).Draw(t, "chunks")...)}
			for range rapid.IntRange(0, 3).Draw(t, "deltas") {
				d.Deltas = append(d.Deltas, snapshot.Delta{Upserts: &snapshot.Chunk{Raw: 1}})
			}
			tables = append(tables, table)
			data[table.ID()] = d
			total += len(chunkBatches(d.Chunks)) + len(d.Deltas) + 1
			if len(d.Chunks) > 0 && rapid.Bool().Draw(t, "begun") {
				done[table.ID()] = &TableCheckpoint{Pieces: map[string]bool{chunkBatches(d.Chunks)[0].name: true}}
				total--
			}
		}
		all := remainingWork(tables, data, nil, done)
		var running []task
		order := map[snapshot.TableID][]string{}
		seen := 0
		for {
			next, left := nextTask(all)
			if next.tableWork != nil {
				name := "keys"
				if next.batch != nil {
					name = next.batch.name
				}
				for _, other := range running {
					if other.tableWork == next.tableWork && (next.batch == nil || next.batch.delta != nil || other.batch == nil ||
						other.batch.delta != nil) {
						t.Fatalf("%s of %s beside another", name, next.table.ID())
					}
				}
				order[next.table.ID()] = append(order[next.table.ID()], name)
				running = append(running, next)
				seen++
			} else if !left {
				break
			}
			if len(running) > 0 && (next.tableWork == nil || rapid.Bool().Draw(t, "ends")) {
				at := rapid.IntRange(0, len(running)-1).Draw(t, "which")
				running[at].running--
				running = append(running[:at], running[at+1:]...)
			} else if next.tableWork == nil {
				t.Fatal("nothing to do, and nothing is being done")
			}
		}
		require.Equal(t, total, seen)
		for id, names := range order {
			want := len(chunkBatches(data[id].Chunks))
			if done[id] != nil {
				want--
			}
			for i, d := range deltaBatches(data[id].Deltas) {
				require.Equal(t, d.name, names[want+i])
			}
			require.Equal(t, "keys", names[len(names)-1])
		}
	})
}

func TestTimeLeftCountsTheIndexes(t *testing.T) {
	w := &tableWork{table: snapshot.Table{Create: "CREATE TABLE `t` (\n  `a` int,\n  KEY `a` (`a`)\n)"},
		summary: snapshot.TableSummary{Rows: 9}}
	work := snapshot.IndexWork(w.table, w.summary)
	r := &loader{loading: time.Now().Add(-time.Hour), unindexed: work, progress: Progress{Total: work, Unindexed: 1}}
	r.recordTask(task{w, &batch{bytes: work}}, 0)
	assert.InDelta(t, time.Hour, r.progress.Left, float64(time.Minute))
	r.recordTask(task{tableWork: w}, 0)
	assert.Zero(t, r.progress.Left)
	assert.Zero(t, r.progress.Unindexed)
}
