package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// batchBytes is the target size of one load transaction. Smaller ones need more commits; larger ones lose more work in a crash.
const batchBytes = 8 << 20

// batch is the rows that one transaction loads. It is a run of a table's chunks, or one delta.
type batch struct {
	name   string
	chunks []snapshot.Chunk
	delta  *snapshot.Delta
	bytes  int64
}

// chunkBatches groups a table's chunks into batches of about batchBytes. The grouping must not change between attempts,
// because the checkpoint records batches by name.
func chunkBatches(chunks []snapshot.Chunk) []batch {
	var batches []batch
	for first := 0; first < len(chunks); {
		p := batch{}
		next := first
		for ; next < len(chunks) && (next == first || p.bytes+chunks[next].Raw <= batchBytes); next++ {
			p.bytes += chunks[next].Raw
		}
		p.name, p.chunks = fmt.Sprintf("chunks %d to %d", first, next-1), chunks[first:next]
		batches, first = append(batches, p), next
	}
	return batches
}

// deltaBatches returns one batch for each delta, which is a table's changed rows in an incremental snapshot.
func deltaBatches(deltas []snapshot.Delta) []batch {
	batches := make([]batch, len(deltas))
	for i := range deltas {
		batches[i] = batch{name: fmt.Sprintf("delta %d", i), delta: &deltas[i], bytes: deltas[i].Raw()}
	}
	return batches
}

// tableWork is the remaining work for one table: load its chunks in any order, then its deltas one by one, then build its indexes.
type tableWork struct {
	table   snapshot.Table
	summary snapshot.TableSummary
	chunks  []batch
	deltas  []batch
	rows    *storedRows
	// resumed means that an earlier attempt has loaded some of the table.
	resumed bool
	// hasDeltas means that the snapshot has deltas for the table, so that the row count must be checked at the end.
	hasDeltas bool
	running   int  // tasks in progress
	indexed   bool // no index build remains to be started
	bytes     int64
}

// task is one step for a worker: it loads a batch or, if batch is nil, builds the table's indexes.
type task struct {
	*tableWork
	batch *batch
}

// remainingWork returns each table's work that the checkpoint does not list as done. The largest (slowest) tables come first. data locates
// each table's stored rows, and summaries has their counts and hashes.
func remainingWork(tables []snapshot.Table, data map[snapshot.TableID]snapshot.TableData,
	summaries map[snapshot.TableID]snapshot.TableSummary, done Checkpoint) []*tableWork {
	all := make([]*tableWork, 0, len(tables))
	for _, t := range tables {
		d := data[t.ID()]
		w := &tableWork{table: t, summary: summaries[t.ID()], hasDeltas: len(d.Deltas) > 0}
		before := done[t.ID()]
		if before == nil {
			before = &TableCheckpoint{}
		}
		isDone := func(p batch) bool {
			w.bytes += p.bytes
			return before.Pieces[p.name]
		}
		w.chunks = slices.DeleteFunc(chunkBatches(d.Chunks), isDone)
		w.deltas = slices.DeleteFunc(deltaBatches(d.Deltas), isDone)
		w.indexed, w.resumed = before.Indexed, before.Indexed || len(before.Pieces) > 0
		all = append(all, w)
	}
	slices.SortStableFunc(all, func(a, b *tableWork) int { return cmp.Compare(b.bytes, a.bytes) })
	return all
}

// nextTask takes the next task from the tables in all, or returns a zero task if none can start now. left is false if no task remains. It
// prefers the table with the fewest workers, because workers in one table slow each other down.
func nextTask(all []*tableWork) (t task, left bool) {
	var best *tableWork
	for _, w := range all {
		if w.indexed {
			continue
		}
		left = true
		alone := len(w.chunks) == 0 // deltas and indexes need the table for themselves
		if alone && w.running > 0 || best != nil && w.running >= best.running {
			continue
		}
		best = w
	}
	if best == nil {
		return task{}, left
	}
	t.tableWork = best
	switch {
	case len(best.chunks) > 0:
		t.batch, best.chunks = &best.chunks[0], best.chunks[1:]
	case len(best.deltas) > 0:
		t.batch, best.deltas = &best.deltas[0], best.deltas[1:]
	default:
		best.indexed = true
	}
	best.running++
	return t, left
}
