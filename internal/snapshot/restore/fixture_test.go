package restore

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const product = "shop"

var executed = gtidset.Must("3E11FA47-71CA-11E1-9E33-C80AA9429562:1-5")

// storedCopy is a snapshot of one table, made without a server: rows of a number and a text.
type storedCopy struct {
	snapshot.Manifest
	Data snapshot.TableData
}

var itemTable = snapshot.Table{Database: "shop", Name: "items", Engine: "InnoDB", Key: []int{0}, KeyName: "PRIMARY",
	Columns: []snapshot.Column{{Name: "id", Type: "int", Wire: snapshot.WireLong},
		{Name: "note", Type: "text", Wire: 252, Charset: "utf8mb4"}}}

func itemRow(id int, note string) []byte {
	return snapshot.JoinRow(nil, itemTable.Wires(), [][]byte{binary.LittleEndian.AppendUint32(nil, uint32(id)), []byte(note)})
}

func itemKey(id int, _ string) []byte {
	return snapshot.JoinRow(nil, []snapshot.Wire{snapshot.WireLong}, [][]byte{binary.LittleEndian.AppendUint32(nil, uint32(id))})
}

// twoLots are the rows of a small table.
func twoLots(note string) []map[int]string {
	return []map[int]string{{1: note, 2: note + "2", 3: note + "3"}, {7: note + "7", 9: ""}}
}

// madeIn makes a copy with changed rows on a memory store.
func madeIn(t *testing.T) (store *objecttest.Memory, codec *snapshot.Codec, made storedCopy) {
	t.Helper()
	store = objecttest.NewMemory()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	return store, codec, storeCopy(t, store, codec, time.Now().Add(-time.Minute), twoLots("a"), map[int]string{2: "changed", 3: "", 8: "new"})
}

// storeCopy stores a chunk of each lot, and what changed since as a delta, in which "" deletes.
func storeCopy(t *testing.T, store object.Store, codec *snapshot.Codec, at time.Time, lots []map[int]string,
	changed map[int]string) storedCopy {
	t.Helper()
	m := snapshot.Manifest{Format: snapshot.Format, ID: snapshot.NewID(at, 1), Product: product, Epoch: 1, Server: "db4",
		Version: "9.7.4", Started: at, Point: at, Finished: at.Add(time.Second), Full: true, GTIDs: executed}
	chunk := func(packer *snapshot.Packer, rows map[int]string, encode func(int, string) []byte) (c snapshot.Chunk) {
		var plain []byte
		for _, id := range slices.Sorted(maps.Keys(rows)) {
			row := encode(id, rows[id])
			plain = snapshot.AppendRow(plain, row)
			c.Rows, c.Raw = c.Rows+1, c.Raw+int64(len(row))
			c.Sum.Add(row)
		}
		var err error
		c.Ref, err = packer.Add(t.Context(), plain)
		require.NoError(t, err)
		return c
	}
	data, all := snapshot.TableData{TableID: itemTable.ID()}, map[int]string{}
	first, later := snapshot.NewPacker(store, codec, snapshot.DataPrefix(product, m.ID)+"w0-"),
		snapshot.NewPacker(store, codec, snapshot.DataPrefix(product, m.ID)+"w1-")
	for i, rows := range lots {
		c := chunk(first, rows, itemRow)
		if i > 0 {
			c.After = data.Chunks[i-1].Upto
		}
		if i < len(lots)-1 {
			c.Upto = snapshot.RowKey{fmt.Sprint(slices.Max(slices.Collect(maps.Keys(rows))))}
		}
		data.Chunks = append(data.Chunks, c)
		maps.Copy(all, rows)
	}
	if changed != nil {
		maps.Copy(all, changed)
		gone := maps.Clone(changed)
		maps.DeleteFunc(gone, func(_ int, note string) bool { return note != "" })
		come := maps.Clone(changed)
		maps.DeleteFunc(come, func(_ int, note string) bool { return note == "" })
		maps.DeleteFunc(all, func(id int, _ string) bool { _, is := gone[id]; return is })
		deletes, upserts := chunk(later, gone, itemKey), chunk(later, come, itemRow)
		data.Deltas = []snapshot.Delta{{Deletes: &deletes, Upserts: &upserts}}
	}
	require.NoError(t, first.Flush(t.Context()))
	require.NoError(t, later.Flush(t.Context()))
	summary := snapshot.TableSummary{TableID: itemTable.ID(), Method: "whole", Rows: int64(len(all))}
	for id, note := range all {
		row := itemRow(id, note)
		summary.Bytes += int64(len(row))
		summary.Sum.Add(row)
	}
	m.Tables, m.Totals = []snapshot.TableSummary{summary}, snapshot.Totals{Tables: 1, Rows: summary.Rows, Bytes: summary.Bytes}
	ref := func(name string, content any) snapshot.Ref {
		plain, err := json.Marshal(content)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), store, codec, snapshot.DataPrefix(product, m.ID)+name, plain)
		require.NoError(t, err)
		return ref
	}
	m.Schema, m.Catalog = ref("schema", snapshot.Schema{Tables: []snapshot.Table{itemTable}}),
		ref("catalog", snapshot.Catalog{Tables: []snapshot.TableData{data}})
	require.NoError(t, snapshot.PutManifest(t.Context(), store, codec, m))
	return storedCopy{Manifest: m, Data: data}
}
