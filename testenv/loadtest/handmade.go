package loadtest

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Handmade is a snapshot that no server was asked for.
type Handmade struct {
	Store    *objecttest.Memory
	Codec    *snapshot.Codec
	Manifest snapshot.Manifest
	catalog  snapshot.Catalog
	Schema   snapshot.Schema
	packer   *snapshot.Packer
}

// SomeGTIDs are the transactions of a snapshot whose position does not matter.
const SomeGTIDs = "11111111-1111-1111-1111-111111111111:1-77"

// NewHandmade returns a snapshot of the empty database d.
func NewHandmade(t *testing.T, gtids string) *Handmade {
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	h := &Handmade{Store: objecttest.NewMemory(), Codec: codec}
	id := snapshot.NewID(time.Now(), 1)
	h.Manifest = snapshot.Manifest{Format: 1, ID: id, Product: "shop", Version: "8.0.34", GTIDs: gtidset.Must(gtids),
		Server: "dump", UUID: "22222222-2222-2222-2222-222222222222", Started: time.Now(), Point: time.Now(), Finished: time.Now(),
		Full: true, Epoch: 1}
	h.packer = snapshot.NewPacker(h.Store, codec, snapshot.DataPrefix("shop", id)+"pack-")
	h.Schema.Databases = []snapshot.Database{{Name: "d", Create: "CREATE DATABASE `d` /*!40100 DEFAULT CHARACTER SET latin1 */"}}
	return h
}

// Chunk adds a chunk of rows.
func (h *Handmade) Chunk(t *testing.T, rows ...[]byte) snapshot.Chunk {
	var plain []byte
	c := snapshot.Chunk{}
	for _, row := range rows {
		plain = snapshot.AppendRow(plain, row)
		c.Rows++
		c.Raw += int64(len(row))
		c.Sum.Add(row)
	}
	ref, err := h.packer.Add(t.Context(), plain)
	require.NoError(t, err)
	c.Ref = ref
	return c
}

// Table adds a table that has so many rows.
func (h *Handmade) Table(table snapshot.Table, rows int64, data snapshot.TableData) {
	data.TableID = table.ID()
	summary := snapshot.TableSummary{TableID: table.ID(), Rows: rows}
	for _, c := range data.Chunks {
		summary.Sum.Join(c.Sum)
		summary.Bytes += c.Raw
	}
	h.Schema.Tables = append(h.Schema.Tables, table)
	h.catalog.Tables = append(h.catalog.Tables, data)
	h.Manifest.Tables = append(h.Manifest.Tables, summary)
	h.Manifest.Totals.Tables++
	h.Manifest.Totals.Rows += summary.Rows
	h.Manifest.Totals.Bytes += summary.Bytes
}

// Seal writes the snapshot to its store.
func (h *Handmade) Seal(t *testing.T) {
	t.Helper()
	require.NoError(t, h.packer.Flush(t.Context()))
	for name, part := range map[string]any{"schema": h.Schema, "catalog": h.catalog} {
		text, err := json.Marshal(part)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), h.Store, h.Codec, snapshot.DataPrefix("shop", h.Manifest.ID)+name, text)
		require.NoError(t, err)
		if name == "schema" {
			h.Manifest.Schema = ref
		} else {
			h.Manifest.Catalog = ref
		}
	}
	require.NoError(t, snapshot.PutManifest(t.Context(), h.Store, h.Codec, h.Manifest))
}

// Restore loads the snapshot.
func (h *Handmade) Restore(t *testing.T, into restore.Target) (restore.Report, error) {
	return restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: h.Store, Codec: h.Codec, Manifest: h.Manifest,
		Target: into, Workers: 2})
}

// Inject has every read of the store ask fault first; nil ends that.
func (h *Handmade) Inject(fault func() error) {
	if fault == nil {
		h.Store.Inject(nil)
		return
	}
	h.Store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
		if call.Method != "get" || strings.Contains(call.Key, "leases") {
			return objecttest.Fault{}
		}
		return objecttest.Fault{Err: fault()}
	})
}

// Numbered is a table of a number and a word.
func Numbered(name string) snapshot.Table {
	return snapshot.Table{
		Database: "d", Name: name, Engine: "InnoDB",
		Create: "CREATE TABLE `" + name +
			"` (\n  `id` int NOT NULL,\n  `word` varchar(700) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci DEFAULT NULL,\n" +
			"  PRIMARY KEY (`id`),\n  UNIQUE KEY `both` (`word`(20),`id`),\n  KEY `word` (`word`(9))\n) ENGINE=InnoDB DEFAULT CHARSET=latin1",
		Columns: []snapshot.Column{{Name: "id", Type: "int", Wire: snapshot.WireLong},
			{Name: "word", Type: "varchar(700)", Wire: 253, Charset: "utf8mb4"}},
		Key: []int{0}, KeyName: "PRIMARY",
	}
}

// NumberedRow returns a row of a Numbered table.
func NumberedRow(t snapshot.Table, id int, word string) []byte {
	return snapshot.JoinRow(nil, t.Wires(), [][]byte{le32(uint32(id)), []byte(word)})
}

// Many has many rows in chunks of a thousand, and changes on top.
func Many(t *testing.T) *Handmade {
	h := NewHandmade(t, SomeGTIDs)
	table := Numbered("many")
	var data snapshot.TableData
	for first := 0; first < 30000; first += 1000 {
		var rows [][]byte
		for i := first; i < first+1000; i++ {
			rows = append(rows, NumberedRow(table, i, strings.Repeat("a word of some length and tabs\t", 20)+strconv.Itoa(i)))
		}
		data.Chunks = append(data.Chunks, h.Chunk(t, rows...))
	}
	key := snapshot.Table{Columns: table.Columns[:1]}
	doomed := func(id int) []byte { return snapshot.JoinRow(nil, key.Wires(), [][]byte{le32(uint32(id))}) }
	deletes, upserts := h.Chunk(t, doomed(5), doomed(6), doomed(99999)),
		h.Chunk(t, NumberedRow(table, 6, "six"), NumberedRow(table, 40000, "new"))
	last := h.Chunk(t, doomed(40000))
	data.Deltas = []snapshot.Delta{{Deletes: &deletes, Upserts: &upserts}, {Deletes: &last}}
	h.Table(table, 29999, data)
	summary := &h.Manifest.Tables[0] // of the chunks so far
	for _, id := range []int{5, 6} {
		gone := NumberedRow(table, id, strings.Repeat("a word of some length and tabs\t", 20)+strconv.Itoa(id))
		summary.Sum.Remove(gone)
		summary.Bytes -= int64(len(gone))
	}
	six := NumberedRow(table, 6, "six")
	summary.Sum.Add(six)
	summary.Bytes += int64(len(six))
	h.Manifest.Totals.Bytes = summary.Bytes
	h.Seal(t)
	return h
}

func le32(n uint32) []byte { return binary.LittleEndian.AppendUint32(nil, n) }
