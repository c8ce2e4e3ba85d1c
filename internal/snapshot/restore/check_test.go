package restore

import (
	"context"
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func upto(n int64) gtidset.Set { return gtidset.Span(master, 1, n) }

// later stores a snapshot of so many transactions within the shelf's binary log, as change leaves it.
func (s shelf) later(t *testing.T, executed int64, change func(*snapshot.Manifest, *snapshot.Schema, *snapshot.Catalog)) string {
	t.Helper()
	at := noon.Add(3*time.Hour + time.Duration(executed-31)*time.Minute + time.Second)
	m := snapshot.Manifest{Format: snapshot.Format, ID: snapshot.NewID(at, 1), Product: "shop", Epoch: 1, Started: at, Point: at,
		Finished: at, GTIDs: upto(executed), Parent: s.ids[2], FullAt: noon.Add(2 * time.Hour)}
	var schema snapshot.Schema
	var catalog snapshot.Catalog
	change(&m, &schema, &catalog)
	put := func(name string, plain []byte, err error) snapshot.Ref {
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), s.Stores[0].Store, s.Codec, snapshot.DataPrefix("shop", m.ID)+name, plain)
		require.NoError(t, err)
		return ref
	}
	plain, err := json.Marshal(schema)
	m.Schema = put("schema", plain, err)
	plain, err = json.Marshal(catalog)
	m.Catalog = put("catalog", plain, err)
	require.NoError(t, snapshot.PutManifest(t.Context(), s.Stores[0].Store, s.Codec, m))
	return m.ID
}

// losePieces damages a snapshot as releases up to 0.3.0 did.
func losePieces(_ *snapshot.Manifest, _ *snapshot.Schema, c *snapshot.Catalog) {
	c.Tables = []snapshot.TableData{{TableID: itemTable.ID(), Deltas: []snapshot.Delta{{Upserts: &snapshot.Chunk{}}}}}
}

func TestSnapshotAfterTheWantedPointIsRefused(t *testing.T) {
	s := newShelf(t)
	for name, w := range map[string]Wanted{
		"time":   {ToTime: noon.Add(90 * time.Minute)},
		"set":    {ToGTIDs: upto(25)},
		"before": {Before: gtidset.Span(master, 25, 25)},
	} {
		named, resumed := w, w
		named.Snapshot, resumed.Unfinished = s.ids[2], begun(s.ids[2])
		for _, w := range []Wanted{named, resumed} {
			_, err := Choose(t.Context(), s.Repository, w)
			var past *TooNewError
			require.ErrorAs(t, err, &past, name)
			assert.Equal(t, w.Snapshot == "", past.Resumed)
			assert.ErrorContains(t, err, s.ids[2]+" is as of 2026-11-28T14:00:00Z")
		}
	}
	c, err := Choose(t.Context(), s.Repository, Wanted{Snapshot: s.ids[2], ToGTIDs: gtidset.Span(master, 33, 33)})
	require.NoError(t, err, "one later GTID is ahead of the snapshot")
	assert.Equal(t, upto(33), c.Reaches())
}

func TestRestoreFailsIfServerLacksExpectedGTIDs(t *testing.T) {
	c, err := Choose(t.Context(), newShelf(t).Repository, Wanted{})
	require.NoError(t, err)
	server := &recordingServer{loses: gtidset.Span(master, 40, 40)}
	result, err := c.Restore(t.Context(), server, Options{})
	require.ErrorIs(t, err, ErrWrongPoint)
	assert.Equal(t, master+":1-39", result.GTIDs)
	assert.NotContains(t, server.calls, "forget")

	c.History = nil // as when a physical base is resumed with --snapshot alone
	require.ErrorIs(t, c.AfterUnpack(t.Context(), server, server.Executed, Options{}, &result), ErrWrongPoint)
}

func TestTransactionOfAnotherClientIsADifferenceOnlyIfItChangedData(t *testing.T) {
	c, err := Choose(t.Context(), newShelf(t).Repository, Wanted{})
	require.NoError(t, err)
	const target = "0f000000-0000-4000-8000-00000000000f"
	for _, change := range []string{"", "rows of shop.items"} {
		var result Result
		o := Options{WrittenAt: func(_ context.Context, set gtidset.Set) (gtidset.Set, string, error) {
			return set.OfServer(target), change, nil
		}}
		has := func(set gtidset.Set) ExecutedFunc {
			return c.withoutClients(func(context.Context) (gtidset.Set, error) { return set, nil }, o, &result)
		}
		flushed := gtidset.Span(target, 1, 1)
		require.NoError(t, c.checkExecuted(t.Context(), has(upto(40).Union(flushed)), &result))
		assert.Equal(t, change != "", result.Report.Differs())
		assert.Contains(t, result.Report.Notes[0].Text, flushed.String())
		require.ErrorIs(t, c.checkExecuted(t.Context(), has(upto(41).Union(flushed)), &result), ErrWrongPoint)
	}
}

func TestEventsAndBrokenObjectsAreNoDifferenceFromANewerSnapshot(t *testing.T) {
	event := func(status string, asleep bool) snapshot.Object {
		return snapshot.Object{Kind: "event", Database: "shop", Name: "tidy", Asleep: asleep, AtMaster: snapshot.EventEnabled,
			Create: "CREATE EVENT `tidy` ON SCHEDULE EVERY 1 DAY ON COMPLETION NOT PRESERVE " + status + " DO SELECT 1"}
	}
	view := snapshot.Object{Kind: "view", Database: "shop", Name: "v", Create: "CREATE VIEW v AS SELECT 1"}
	broken := view
	broken.Create, broken.Defect = "as it is printed now", "its table is gone"
	restored := snapshot.Schema{Objects: []snapshot.Object{event("DISABLE ON REPLICA", true), view}}
	assert.Empty(t, compareDefinitions(snapshot.Schema{Objects: []snapshot.Object{event("ENABLE", false), broken}}, restored, true))
	without := snapshot.Schema{Objects: []snapshot.Object{event("ENABLE", false)}}
	assert.Equal(t, []string{"view shop.v"}, namesOf(compareDefinitions(without, restored, true)))
	without.Unread = []snapshot.Object{broken}
	assert.Empty(t, compareDefinitions(without, restored, true))
}

func TestResumedRestoreFailsIfLoadedRowsWereChanged(t *testing.T) {
	store, codec, made := madeIn(t)
	c, server := Choice{From: snapshot.NamedStore{Store: store}, Manifest: made.Manifest, codec: codec}, &recordingServer{}
	for range 2 {
		_, err := c.Restore(t.Context(), server, Options{})
		require.NoError(t, err)
	}
	server.rows[string(itemRow(1, "")[1:5])] = itemRow(1, "other")
	_, err := c.Restore(t.Context(), server, Options{})
	require.ErrorIs(t, err, ErrResumed)
}

func TestDamagedSnapshotIsSkippedUnlessNamedOrResumed(t *testing.T) {
	s := newShelf(t)
	damaged := s.later(t, 35, losePieces)
	for reaches, w := range map[int64]Wanted{40: {}, 35: {SnapshotOnly: true}, 37: {ToGTIDs: upto(37)}} {
		c, err := Choose(t.Context(), s.Repository, w)
		require.NoError(t, err)
		assert.Equal(t, s.ids[2], c.Manifest.ID)
		assert.Equal(t, upto(reaches), c.Reaches())
		assert.Contains(t, c.SkippedDamage(), damaged)
		assert.Equal(t, s.ids[1], c.Earlier)
	}
	for _, w := range []Wanted{{Snapshot: damaged, SnapshotOnly: true}, {Unfinished: begun(damaged)}} {
		_, err := Choose(t.Context(), s.Repository, w)
		var refused *DamagedError
		require.ErrorAs(t, err, &refused)
		assert.Equal(t, w.Snapshot == "", refused.Resumed)
		assert.True(t, refused.Avoidable)
	}
	for _, w := range []Wanted{{}, {SnapshotOnly: true}} {
		_, err := Choose(t.Context(), s.Only(s.Stores[0]), w)
		require.ErrorIs(t, err, binlog.ErrHistory, "this store has no binary log")
	}
}

func TestReplayedDataIsComparedWithNewerSnapshot(t *testing.T) {
	s := newShelf(t)
	s.later(t, 35, func(m *snapshot.Manifest, schema *snapshot.Schema, c *snapshot.Catalog) {
		losePieces(m, schema, c)
		schema.Accounts, schema.Settings = []snapshot.Account{{User: "app", Host: "%"}}, map[string]string{"time_zone": "+02:00"}
	})
	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	server := &recordingServer{}
	result, err := c.Restore(t.Context(), server, Options{})
	require.NoError(t, err)
	assert.True(t, result.Report.Differs())
	assert.Contains(t, result.Report.Doubt(), "sql_log_bin = 0: account app@%. No difference was found in the other tables")
	assert.Equal(t, upto(40), server.job.GTIDs, "the rest of the log is delivered")
	assert.Equal(t, "+02:00", server.job.Schema.Settings["time_zone"])

	_, err = c.Restore(t.Context(), &recordingServer{}, Options{Without: Without{Accounts: true}})
	require.NoError(t, err)

	_, err = c.Restore(t.Context(), &recordingServer{}, Options{part: Selection{Databases: []string{"shop"}}})
	require.NoError(t, err, "a part has no accounts")

	contents, err := c.Contents(t.Context())
	require.NoError(t, err)
	for _, logged := range []bool{false, true} {
		_, err = contents.Compare(t.Context(), func(context.Context, *binlog.History, binlog.Scope) (bool, error) { return logged, nil })
		assert.Equal(t, logged, err == nil, "export: %v", err)
	}

	report, err := Drills{Repository: s.Repository, Scratch: &pretender{player: &fakePlayer{}}}.Run(t.Context(), "")
	require.NoError(t, err)
	assert.Contains(t, strings.Join(report.Failed, ""), "account app@%")

	c, err = Choose(t.Context(), s.Repository, Wanted{Snapshot: s.ids[2], ToGTIDs: upto(40)})
	require.NoError(t, err)
	result, err = c.Restore(t.Context(), &recordingServer{}, Options{})
	require.NoError(t, err)
	assert.True(t, result.Report.Differs(), "a named snapshot is finished, and the report says what differs")
	assert.Equal(t, master+":1-40", result.GTIDs)
}

func TestMethodChoiceDoesNotReadBinlogOfOldPhysicalBackup(t *testing.T) {
	const behind = 200
	s := newShelf(t)
	s.Repository = s.Only(s.Stores[0])
	store := s.Stores[0].Store.(*objecttest.Memory)
	s.ship(t, store, 31, 32+behind)
	s.later(t, 31, func(m *snapshot.Manifest, _ *snapshot.Schema, _ *snapshot.Catalog) {
		m.Format, m.Physical, m.Full, m.Version = snapshot.FormatPhysical, true, true, "8.4.6"
		m.Tables, m.Totals = []snapshot.TableSummary{{Bytes: 1e10}}, snapshot.Totals{Tables: 1, Bytes: 1e10}
	})
	newest := s.later(t, 31+behind, func(*snapshot.Manifest, *snapshot.Schema, *snapshot.Catalog) {})
	var reads atomic.Int64
	store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
		if call.Method == "get" && strings.Contains(call.Key, "/binlog/") {
			reads.Add(1)
		}
		return objecttest.Fault{}
	})
	for _, method := range []Method{Logical, Faster} {
		reads.Store(0)
		plan, err := PlanNewServer(t.Context(), s.Repository, Wanted{}, method,
			Machine{Version: func(context.Context) (string, error) { return "8.4.6", nil }})
		require.NoError(t, err)
		assert.Equal(t, newest, plan.Manifest.ID)
		assert.Less(t, reads.Load(), int64(behind/4), method)
	}
}

func TestLogAfterABaseIsReadWhileItUnpacks(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		s := newShelf(t)
		s.Repository = s.Only(s.Stores[0])
		store := s.Stores[0].Store.(*objecttest.Memory)
		s.ship(t, store, 31, 200)
		base := s.later(t, 31, func(m *snapshot.Manifest, _ *snapshot.Schema, _ *snapshot.Catalog) {
			m.Format, m.Physical, m.Full, m.Version = snapshot.FormatPhysical, true, true, "8.4.6"
		})
		newest := s.later(t, 190, func(*snapshot.Manifest, *snapshot.Schema, *snapshot.Catalog) {})
		planned, held := make(chan struct{}), binlog.SegmentID{Timeline: 1, Epoch: 1, Seq: 93}.Key("shop")
		var wasAway atomic.Bool
		store.Inject(func(_ context.Context, call objecttest.Call) (f objecttest.Fault) {
			if call.Key == held {
				if <-planned; damaged {
					f.Err = object.ErrNotFound
				} else if !wasAway.Swap(true) {
					f.Err = object.ErrUnavailable
				}
			}
			return f
		})
		plan, err := PlanNewServer(t.Context(), s.Repository, Wanted{}, Faster,
			Machine{Version: func(context.Context) (string, error) { return "8.4.6", nil }})
		close(planned)
		require.NoError(t, err)
		require.Equal(t, base, plan.Manifest.ID)
		assert.Equal(t, upto(200), plan.Reaches())
		read, err := plan.withHistory(t.Context())
		if damaged {
			require.ErrorIs(t, err, ErrBaseLog)
			require.True(t, plan.FallBack(t.Context()))
			assert.Equal(t, newest, plan.Manifest.ID)
			continue
		}
		require.NoError(t, err)
		assert.Equal(t, upto(200), read.Reaches())
		assert.Positive(t, read.History.Segments)
		assert.Equal(t, newest, read.newer.ID)
	}
}

func TestOnlyTransactionsInNewerSnapshotCountAsPassed(t *testing.T) {
	s := newShelf(t)
	s.later(t, 35, losePieces)
	within, after := gtidset.Span(master, 35, 35), gtidset.Span(master, 36, 36)
	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	assert.True(t, c.Passes(within))
	assert.False(t, c.Passes(after))

	c, err = Choose(t.Context(), s.Repository, Wanted{Snapshot: s.ids[2], ToGTIDs: upto(40)})
	require.NoError(t, err)
	assert.False(t, c.Passes(within), "a named snapshot is not given up for another")
}

func TestExportFailsIfNewerSnapshotHasRowsThatNoLogExplains(t *testing.T) {
	s := newShelf(t)
	s.later(t, 35, func(m *snapshot.Manifest, schema *snapshot.Schema, c *snapshot.Catalog) {
		losePieces(m, schema, c)
		schema.Tables, m.Drifted = []snapshot.Table{itemTable}, []snapshot.TableID{itemTable.ID()}
	})
	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	contents, err := c.Contents(t.Context())
	require.NoError(t, err)
	_, err = contents.Compare(t.Context(), func(context.Context, *binlog.History, binlog.Scope) (bool, error) { return true, nil })
	var differs *DiffersError
	require.ErrorAs(t, err, &differs)
	assert.Equal(t, []string{"rows of table shop.items"}, differs.Names)
}
