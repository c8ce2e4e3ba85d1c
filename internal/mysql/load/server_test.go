package load

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// handmade is a snapshot that no server was asked for.
type handmade struct {
	store    *objecttest.Memory
	codec    *snapshot.Codec
	manifest snapshot.Manifest
	catalog  snapshot.Catalog
	schema   snapshot.Schema
	packer   *snapshot.Packer
}

func newHandmade(t *testing.T, gtids string) *handmade {
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	h := &handmade{store: objecttest.NewMemory(), codec: codec}
	id := snapshot.NewID(time.Now(), 1)
	h.manifest = snapshot.Manifest{Format: 1, ID: id, Product: "shop", Version: "8.0.34", GTIDs: topology.MustGTIDSet(gtids),
		Server: "dump", UUID: "22222222-2222-2222-2222-222222222222", Started: time.Now(), Point: time.Now(), Finished: time.Now(),
		Full: true, Epoch: 1}
	h.packer = snapshot.NewPacker(h.store, codec, snapshot.DataPrefix("shop", id)+"pack-")
	h.schema.Databases = []snapshot.Database{{Name: "d", Create: "CREATE DATABASE `d` /*!40100 DEFAULT CHARACTER SET latin1 */"}}
	return h
}

// chunk adds a chunk of rows.
func (h *handmade) chunk(t *testing.T, rows ...[]byte) snapshot.Chunk {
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

func (h *handmade) table(table snapshot.Table, rows int64, data snapshot.TableData) {
	data.TableID = table.ID()
	summary := snapshot.TableSummary{TableID: table.ID(), Rows: rows}
	for _, c := range data.Chunks {
		summary.Sum.Join(c.Sum)
		summary.Bytes += c.Raw
	}
	h.schema.Tables = append(h.schema.Tables, table)
	h.catalog.Tables = append(h.catalog.Tables, data)
	h.manifest.Tables = append(h.manifest.Tables, summary)
	h.manifest.Totals.Tables++
	h.manifest.Totals.Rows += summary.Rows
	h.manifest.Totals.Bytes += summary.Bytes
}

func (h *handmade) seal(t *testing.T) {
	t.Helper()
	require.NoError(t, h.packer.Flush(t.Context()))
	for name, part := range map[string]any{"schema": h.schema, "catalog": h.catalog} {
		text, err := json.Marshal(part)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), h.store, h.codec, snapshot.DataPrefix("shop", h.manifest.ID)+name, text)
		require.NoError(t, err)
		if name == "schema" {
			h.manifest.Schema = ref
		} else {
			h.manifest.Catalog = ref
		}
	}
	require.NoError(t, snapshot.PutManifest(t.Context(), h.store, h.codec, h.manifest))
}

func (h *handmade) restore(t *testing.T, into restore.Target) (restore.Report, error) {
	return restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: h.store, Codec: h.codec, Manifest: h.manifest,
		Target: into, Workers: 2})
}

// numbered is a table of a number and a word.
func numbered(name string) snapshot.Table {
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

func numberedRow(t snapshot.Table, id int, word string) []byte {
	return snapshot.JoinRow(nil, t.Wires(), [][]byte{le32(uint32(id)), []byte(word)})
}

func words(t *testing.T, s *testenv.Server, query string) []string {
	t.Helper()
	all, err := conn.Column[string](t.Context(), s.DB(), query)
	require.NoError(t, err)
	return all
}

func created(t *testing.T, s *testenv.Server, table string) (text string) {
	t.Helper()
	var name string
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "SHOW CREATE TABLE "+table).Scan(&name, &text))
	return text
}

const someGTIDs = "11111111-1111-1111-1111-111111111111:1-77"

// many has many rows in chunks of a thousand, and changes on top.
func many(t *testing.T) *handmade {
	h := newHandmade(t, someGTIDs)
	table := numbered("many")
	var data snapshot.TableData
	for first := 0; first < 30000; first += 1000 {
		var rows [][]byte
		for i := first; i < first+1000; i++ {
			rows = append(rows, numberedRow(table, i, strings.Repeat("a word of some length and tabs\t", 20)+strconv.Itoa(i)))
		}
		data.Chunks = append(data.Chunks, h.chunk(t, rows...))
	}
	key := snapshot.Table{Columns: table.Columns[:1]}
	doomed := func(id int) []byte { return snapshot.JoinRow(nil, key.Wires(), [][]byte{le32(uint32(id))}) }
	deletes, upserts := h.chunk(t, doomed(5), doomed(6), doomed(99999)),
		h.chunk(t, numberedRow(table, 6, "six"), numberedRow(table, 40000, "new"))
	last := h.chunk(t, doomed(40000))
	data.Deltas = []snapshot.Delta{{Deletes: &deletes, Upserts: &upserts}, {Deletes: &last}}
	h.table(table, 29999, data)
	summary := &h.manifest.Tables[0] // of the chunks so far
	for _, id := range []int{5, 6} {
		gone := numberedRow(table, id, strings.Repeat("a word of some length and tabs\t", 20)+strconv.Itoa(id))
		summary.Sum.Remove(gone)
		summary.Bytes -= int64(len(gone))
	}
	six := numberedRow(table, 6, "six")
	summary.Sum.Add(six)
	summary.Bytes += int64(len(six))
	h.manifest.Totals.Bytes = summary.Bytes
	h.seal(t)
	return h
}

func TestRestoreLoadsFullAndIncrementalSnapshotRows(t *testing.T) {
	_, target := servers(t)
	h := many(t)
	report, err := h.restore(t, newTarget(t, target, Options{Workers: 2}))
	require.NoError(t, err)
	assert.Equal(t, int64(29999), report.Rows)
	assert.Equal(t, []string{"six"}, words(t, target, "SELECT word FROM d.many WHERE id BETWEEN 5 AND 6 OR id >= 30000"))
	assert.Equal(t, []string{"29999"}, words(t, target, "SELECT COUNT(*) FROM d.many"))
	assert.Equal(t, []string{someGTIDs}, words(t, target, "SELECT @@GLOBAL.gtid_executed"))
	assert.Equal(t, []string{"1"}, words(t, target, "SELECT @@GLOBAL.super_read_only"))
	assert.Equal(t, []string{"0"}, words(t, target, "SELECT @@GLOBAL.local_infile"))
	assert.Equal(t, []string{"d"}, words(t, target, databasesSQL))
}

// TestRestoredScheduledEventsAreEnabledAsOnTheMaster, also those of which a replica knows only that they sleep.
func TestRestoredScheduledEventsAreEnabledAsOnTheMaster(t *testing.T) {
	_, target := servers(t)
	h := newHandmade(t, someGTIDs)
	for name, atMaster := range map[string]string{"runs": snapshot.EventEnabled, "purge": snapshot.EventDisabled, "unsaid": "",
		"unknown": snapshot.EventUnknown} {
		h.schema.Objects = append(h.schema.Objects, snapshot.Object{Kind: "event", Database: "d", Name: name, Asleep: true, AtMaster: atMaster,
			Create: target.Install().Words("CREATE DEFINER=`root`@`localhost` EVENT `" + name +
				"` ON SCHEDULE EVERY 1 DAY STARTS '2030-01-01 00:00:00' ON COMPLETION NOT PRESERVE DISABLE ON REPLICA DO DO 1")})
	}
	h.seal(t)
	report, err := h.restore(t, newTarget(t, target, Options{}))
	require.NoError(t, err)
	assert.Equal(t, []string{"purge DISABLED", "runs ENABLED", "unknown REPLICA_SIDE_DISABLED", "unsaid ENABLED"},
		words(t, target, "SELECT CONCAT(EVENT_NAME, ' ', REPLACE(STATUS, 'SLAVESIDE', 'REPLICA_SIDE')) FROM information_schema.EVENTS WHERE "+
			"EVENT_SCHEMA = 'd' ORDER BY EVENT_NAME"))
	require.NotEmpty(t, report.Notes)
	assert.Contains(t, report.Notes[0].Text, "events that stay disabled: 1.")
	assert.Contains(t, report.Notes[0].Text, "enable those that must run: ALTER DEFINER = `root`@`localhost` EVENT `d`.`unknown` ENABLE")

	// What the binary log brings afterwards is told after it.
	asleep := func() []snapshot.Note {
		notes, err := DisabledEvents(t.Context(), mysql.Config{Addr: target.Addr(), Account: loader})
		require.NoError(t, err)
		return notes
	}
	do(t, target, "SET GLOBAL super_read_only = OFF",
		"CREATE DEFINER = `ann@example.com`@`%` EVENT d.late ON SCHEDULE EVERY 1 DAY STARTS '2030-01-01 00:00:00' DISABLE ON REPLICA DO DO 1")
	require.Len(t, asleep(), 1)
	assert.Contains(t, asleep()[0].Text, "events that stay disabled: 2.")
	assert.Contains(t, asleep()[0].Text,
		"= `ann@example.com`@`%` EVENT `d`.`late` ENABLE; ALTER DEFINER = `root`@`localhost` EVENT `d`.`unknown` ENABLE")
	do(t, target, "ALTER DEFINER = `root`@`localhost` EVENT `d`.`unknown` ENABLE", "ALTER EVENT d.late ENABLE")
	assert.Empty(t, asleep())
}

func TestRestoreResumesAfterInterruption(t *testing.T) {
	_, target := servers(t)
	h := many(t)
	var calls atomic.Int32
	down := errors.New("the store is down")
	h.inject(func() error {
		if calls.Add(1) > 32 {
			return down
		}
		return nil
	})
	first := newTarget(t, target, Options{Workers: 2})
	_, err := h.restore(t, first)
	require.ErrorIs(t, err, down)
	require.NoError(t, first.Close())
	assert.Equal(t, []string{"1"}, words(t, target, "SELECT @@GLOBAL.super_read_only"), "it is closed meanwhile")
	assert.Equal(t, []string{"0"}, words(t, target, "SELECT @@GLOBAL.local_infile"))

	other := many(t)
	_, err = other.restore(t, newTarget(t, target, Options{Workers: 2}))
	require.ErrorContains(t, err, "unfinished restore of snapshot "+h.manifest.ID)

	h.inject(nil)
	report, err := h.restore(t, newTarget(t, target, Options{Workers: 2}))
	require.NoError(t, err)
	assert.Less(t, report.Bytes, int64(12_000_000), "what was in is not read again")
	assert.Equal(t, h.schema.Tables[0].Create, created(t, target, "d.many"))
	assert.Equal(t, []string{"29999"}, words(t, target, "SELECT COUNT(*) FROM d.many"))
}

// TestRestoreResumesAfterInterruptedBinlogReplay: a restore that was killed while the log was played finds the snapshot complete. It
// must not accept a server that was opened or has more.
func TestRestoreResumesAfterInterruptedBinlogReplay(t *testing.T) {
	_, target := servers(t)
	h := many(t)
	unfinished := func() string {
		id, err := Unfinished(t.Context(), mysql.Config{Addr: target.Addr(), Account: loader})
		require.NoError(t, err)
		return id
	}
	assert.Empty(t, unfinished())
	first := newTarget(t, target, Options{Workers: 2, ReplayFollows: true})
	_, err := h.restore(t, first)
	require.NoError(t, err)
	require.NoError(t, first.Close())
	assert.Equal(t, h.manifest.ID, unfinished())
	assert.Equal(t, []string{"1"}, words(t, target, "SELECT @@GLOBAL.super_read_only"))
	assert.Equal(t, []string{someGTIDs}, words(t, target, "SELECT @@GLOBAL.gtid_executed"), "what is remembered is in no binary log")

	do(t, target, "SET GLOBAL super_read_only = OFF")
	_, err = h.restore(t, newTarget(t, target, Options{ReplayFollows: true}))
	require.ErrorContains(t, err, "it is writable: if it is in use already, drop its database "+stateDatabase)
	do(t, target, "CREATE TABLE d.played (id INT PRIMARY KEY)", "DROP TABLE d.many", "SET GLOBAL super_read_only = ON",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'gone', SOURCE_PORT = 3310, SOURCE_USER = '"+binlog.ReplayUser+"'")
	_, err = h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "binary log was played into it after the snapshot, 2 transactions")

	again := newTarget(t, target, Options{ReplayFollows: true})
	report, err := h.restore(t, again)
	require.NoError(t, err)
	assert.Zero(t, report.Bytes)
	assert.Equal(t, h.manifest.ID, unfinished())
	require.NoError(t, again.Forget(t.Context()))
	assert.Empty(t, unfinished())
	assert.Equal(t, []string{"d"}, words(t, target, databasesSQL))
	assert.Equal(t, []string{"1"}, words(t, target, "SELECT @@GLOBAL.super_read_only"))
	do(t, target, "RESET REPLICA ALL")
}

// inject has every read of the store ask fault first; nil ends that.
func (h *handmade) inject(fault func() error) {
	if fault == nil {
		h.store.Inject(nil)
		return
	}
	h.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
		if call.Method != "get" || strings.Contains(call.Key, "leases") {
			return objecttest.Fault{}
		}
		return objecttest.Fault{Err: fault()}
	})
}

func TestRestoreRefusesNonEmptyServer(t *testing.T) {
	_, target := servers(t)
	h := newHandmade(t, someGTIDs)
	h.seal(t)
	do(t, target, "SET GLOBAL super_read_only = OFF", "CREATE DATABASE `precious`", "SET GLOBAL super_read_only = ON")
	_, err := h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "it is not empty: it has the databases precious")
	do(t, target, "SET GLOBAL super_read_only = OFF", "DROP DATABASE `precious`",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'elsewhere', SOURCE_PORT = 3310", "SET GLOBAL super_read_only = ON")
	_, err = h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "it is a replica of elsewhere:3310")
	do(t, target, "RESET REPLICA ALL")
	letters := newHandmade(t, someGTIDs)
	letters.schema.Settings = map[string]string{"lower_case_table_names": "1"}
	letters.seal(t)
	_, err = letters.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "lower_case_table_names is 0, the snapshot's is 1, and it can only be set when a server is initialized")
	h.manifest.Version = "99.1.0"
	_, err = h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "the snapshot is of 99.1.0")
	assert.Equal(t, []string{"1"}, words(t, target, "SELECT @@GLOBAL.super_read_only"))
}

func TestRestoreNeverLoadsDamagedData(t *testing.T) {
	_, target := servers(t)
	h := newHandmade(t, someGTIDs)
	table := numbered("t")
	c := h.chunk(t, numberedRow(table, 1, "one"), numberedRow(table, 2, "two"))
	c.Sum.Add([]byte("another row"))
	h.table(table, 2, snapshot.TableData{Chunks: []snapshot.Chunk{c}})
	h.seal(t)
	_, err := h.restore(t, newTarget(t, target, Options{}))
	require.ErrorIs(t, err, snapshot.ErrDamaged)
	require.ErrorContains(t, err, c.Key)
	assert.Equal(t, []string{"0"}, words(t, target, "SELECT COUNT(*) FROM d.t"))
}

func TestLoadFailsIfServerWouldChangeAValue(t *testing.T) {
	_, target := servers(t)
	h := newHandmade(t, someGTIDs)
	table := numbered("t")
	c := h.chunk(t, numberedRow(table, 1, "no \xff utf8"))
	h.table(table, 1, snapshot.TableData{Chunks: []snapshot.Chunk{c}})
	h.seal(t)
	_, err := h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "the server would not keep a value")

	h = newHandmade(t, someGTIDs)
	c = h.chunk(t, numberedRow(table, 1, "one"), numberedRow(table, 1, "one again"))
	h.table(table, 2, snapshot.TableData{Chunks: []snapshot.Chunk{c}})
	h.seal(t)
	empty(t, target)
	_, err = h.restore(t, newTarget(t, target, Options{}))
	require.ErrorContains(t, err, "Duplicate entry '?' for key")
}

func TestErrorOfSkippedRowsQuotesThreeWarningsWithoutValues(t *testing.T) {
	duplicate := warning{1062, "Duplicate entry 'secret' for key 't.PRIMARY'"}
	texts := warningTexts([]warning{duplicate, duplicate, duplicate, duplicate})
	require.Len(t, texts, 3)
	assert.Contains(t, texts[0], "Duplicate entry '?' for key")
	assert.Empty(t, warningTexts(nil))
}
