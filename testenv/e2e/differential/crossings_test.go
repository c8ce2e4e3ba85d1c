package differential

import (
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// The program's constants, by which the loads are sized. If one grows there, its crossing fails.
const (
	chunkBytes    = 1 << 20  // snapshot; also deltaBytes of snapshot/take, and insertBytes and manyBytes of backup/load
	packBytes     = 32 << 20 // snapshot
	changesMemory = 32 << 20 // snapshot/take
	maxDeltas     = 64       // snapshot/take
	partBytes     = 8 << 20  // object/s3; also spanBytes of snapshot, fileChunkBytes of snapshot/take, batchBytes of snapshot/restore
	perLock       = 50       // backup/dump
	portionRows   = 2000     // backup/load
	pageKeys      = 1000     // of a listing in S3
	segmentBytes  = 1 << 16  // the least that ship.bytes can be
)

// stored is a logical snapshot as the store has it.
type stored struct {
	snapshot.Manifest
	tables []storedTable
	// segments counts the objects of the binary log in the store.
	segments int
}

type storedTable struct {
	snapshot.TableData
	way snapshot.TableMethod
	// before is the table in the snapshot's parent.
	before snapshot.TableData
}

// crossing is a path that a backup takes only from some size or count on. A snapshot took it if count gives the least or more.
type crossing struct {
	name  string
	least int
	count func(stored) int
}

// everySeed are the crossings of the database sized.
var everySeed = []crossing{
	way(snapshot.BySame), way(snapshot.ByDelta), way(snapshot.ByChunks), way(snapshot.ByWhole),
	{"chunks of a table", 4, most(func(t storedTable) int { return len(t.Chunks) })},
	{"pieces of upserts in one delta", 3, most(func(t storedTable) int { return mostOfOneSnapshot(upserts(t)) })},
	{"pieces of deletes in one delta", 3, most(func(t storedTable) int { return mostOfOneSnapshot(deletes(t)) })},
	{"chunks appended to a table without a key", 3, most(func(t storedTable) int {
		return when(t.way == snapshot.ByDelta && len(t.Deltas) == 0, mostOfOneSnapshot(t.Chunks))
	})},
	{"runs of chunks, read again and kept in turn, in a table that had deltas", 3, most(func(t storedTable) int {
		runs := slices.CompactFunc(slices.Clone(t.Chunks), func(a, b snapshot.Chunk) bool { return writer(a) == writer(b) })
		return when(t.way == snapshot.ByChunks && len(t.before.Deltas) > 0, len(runs))
	})},
}

var (
	mostDeltas    = crossing{"tables with the most deltas", 3, tablesWith(func(t storedTable) bool { return len(t.Deltas) >= maxDeltas })}
	deltasDropped = crossing{"tables read again after the most deltas", 3, tablesWith(func(t storedTable) bool {
		return len(t.before.Deltas) >= maxDeltas && len(t.Deltas) == 0
	})}
	deltasOutgrown = crossing{"tables read again after a megabyte of deltas", 2, tablesWith(func(t storedTable) bool {
		return t.Database == "sized" && len(t.Deltas) == 0 && raw(upserts(storedTable{TableData: t.before})) > chunkBytes
	})}
	lockStatements = crossing{"statements that lock the tables", 3, func(s stored) int { return (len(s.tables) + perLock - 1) / perLock }}
	// A range ends with a short chunk.
	ranges = crossing{"ranges of a table", 3, most(func(t storedTable) int {
		return when(mostOfOneSnapshot(t.Chunks) == len(t.Chunks), len(short(t.Chunks)))
	})}
	packs = crossing{"packs of a table", 3, most(func(t storedTable) int {
		return len(slices.CompactFunc(slices.Clone(t.Chunks), func(a, b snapshot.Chunk) bool { return a.Key == b.Key }))
	})}
	parts = crossing{"parts of a pack", 4, most(func(t storedTable) (n int) {
		for _, c := range t.Chunks {
			n = max(n, int(c.Offset/partBytes)+1)
		}
		return n
	})}
	// Each time that the memory is full, a delta is written, which ends with a short piece.
	settlements = crossing{"deltas of a table in one snapshot", 3, most(func(t storedTable) int {
		return mostOfOneSnapshot(short(upserts(t)))
	})}
	pages = crossing{"pages of the binary log's listing", 3, func(s stored) int { return (s.segments + pageKeys - 1) / pageKeys }}
)

func way(w snapshot.TableMethod) crossing {
	return crossing{"tables taken as " + string(w), 1, tablesWith(func(t storedTable) bool { return t.way == w })}
}

func most(count func(storedTable) int) func(stored) int {
	return func(s stored) (n int) {
		for _, t := range s.tables {
			n = max(n, count(t))
		}
		return n
	}
}

func tablesWith(holds func(storedTable) bool) func(stored) int {
	return func(s stored) (n int) {
		for _, t := range s.tables {
			n += when(holds(t), 1)
		}
		return n
	}
}

func when(holds bool, n int) int {
	if holds {
		return n
	}
	return 0
}

func upserts(t storedTable) []snapshot.Chunk {
	return pieces(t, func(d snapshot.Delta) *snapshot.Chunk { return d.Upserts })
}

func deletes(t storedTable) []snapshot.Chunk {
	return pieces(t, func(d snapshot.Delta) *snapshot.Chunk { return d.Deletes })
}

func pieces(t storedTable, of func(snapshot.Delta) *snapshot.Chunk) (found []snapshot.Chunk) {
	for _, d := range t.Deltas {
		if piece := of(d); piece != nil {
			found = append(found, *piece)
		}
	}
	return found
}

func short(chunks []snapshot.Chunk) []snapshot.Chunk {
	return slices.DeleteFunc(slices.Clone(chunks), func(c snapshot.Chunk) bool { return c.Raw > chunkBytes*99/100 })
}

func raw(chunks []snapshot.Chunk) (bytes int64) {
	for _, c := range chunks {
		bytes += c.Raw
	}
	return bytes
}

// writer is the directory of the snapshot that wrote a chunk.
func writer(c snapshot.Chunk) string { return path.Dir(c.Key) }

func mostOfOneSnapshot(chunks []snapshot.Chunk) (n int) {
	counts := map[string]int{}
	for _, c := range chunks {
		counts[writer(c)]++
		n = max(n, counts[writer(c)])
	}
	return n
}

// proveCrossings fails unless each crossing is in a snapshot that has a picture. It returns these snapshots, to be restored.
func (h *history) proveCrossings(t *testing.T, ofLoad []crossing) (found []snapshot.Manifest) {
	crossings := slices.Concat(everySeed, ofLoad)
	counts := make([]int, len(crossings))
	for _, s := range h.readStore(t) {
		for _, id := range s.Drifted {
			assert.Equal(t, repairedDatabase, id.Database, "snapshot %s takes %s for changed past the log", s.ID, id)
		}
		if *printSQL {
			for i, table := range s.tables {
				t.Logf("%s %s: %s, %d deltas; %s", s.ID, table.TableID, table.way, len(table.Deltas), s.Tables[i].Why)
			}
		}
		if _, pictured := h.pictureOf(s.Manifest); !pictured {
			continue
		}
		found = append(found, s.Manifest)
		for i, c := range crossings {
			counts[i] = max(counts[i], c.count(s))
		}
	}
	for i, c := range crossings {
		t.Logf("%s: %d", c.name, counts[i])
		assert.GreaterOrEqual(t, counts[i], c.least, "too few %s: the load no longer crosses that limit", c.name)
	}
	return found
}

func (h *history) pictureOf(m snapshot.Manifest) (picture, bool) {
	for _, p := range h.snapshots {
		if p.gtids == m.GTIDs.String() {
			return p, true
		}
	}
	return picture{}, false
}

// manifests returns those of the logical snapshots, the oldest first.
func (h *history) manifests(t *testing.T) []snapshot.Manifest {
	manifests, bad := snapshot.List(t.Context(), h.store, h.codec, product)
	require.Empty(t, bad)
	manifests = slices.DeleteFunc(manifests, func(m snapshot.Manifest) bool { return m.Physical })
	slices.SortFunc(manifests, func(a, b snapshot.Manifest) int { return a.Started.Compare(b.Started) })
	return manifests
}

// newestDeltas counts the deltas of a table in the newest snapshot.
func (h *history) newestDeltas(name string) int {
	manifests := h.manifests(h.t)
	tables := e2e.Must(snapshot.LoadCatalog(h.t.Context(), h.store, h.codec, manifests[len(manifests)-1])).Tables
	return len(tables[slices.IndexFunc(tables, func(t snapshot.TableData) bool { return t.Database+"."+t.Name == name })].Deltas)
}

// readStore returns the logical snapshots.
func (h *history) readStore(t *testing.T) (all []stored) {
	segments := len(e2e.Must(h.store.List(t.Context(), snapshot.Prefix(product)+"binlog/")))
	data := map[string]map[snapshot.TableID]snapshot.TableData{}
	for _, m := range h.manifests(t) {
		catalog, err := snapshot.LoadCatalog(t.Context(), h.store, h.codec, m)
		assert.NoError(t, err) // its restore may tell more
		s := stored{Manifest: m, segments: segments}
		data[m.ID] = map[snapshot.TableID]snapshot.TableData{}
		for i, table := range catalog.Tables {
			data[m.ID][table.TableID] = table
			s.tables = append(s.tables, storedTable{table, snapshot.TableMethod(m.Tables[i].Method), data[m.Parent][table.TableID]})
		}
		all = append(all, s)
	}
	return all
}
