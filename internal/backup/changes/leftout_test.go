package changes

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

// replayAfter has b hold what a holds but for its rows, runs statements at a, and returns their replay from the store.
func replayAfter(t *testing.T, a, b *testenv.Server, store object.Store, statements ...string) binlog.Replay {
	t.Helper()
	from := executed(t, a)
	exec(t, b, "GRANT ALL ON *.* TO copier@'%'", "RESET BINARY LOGS AND GTIDS", "SET GLOBAL gtid_purged = '"+from.String()+"'",
		"SET GLOBAL super_read_only = ON")
	exec(t, a, statements...)
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	shipAll(t, a, store, codec, from, 2000)
	h, err := binlog.FindHistory(t.Context(), binlog.HistoryRequest{From: from,
		Repository: &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Store: store}}}})
	require.NoError(t, err)
	return binlog.Replay{From: from, History: h}
}

func column(t *testing.T, s *testenv.Server, query string) []string {
	t.Helper()
	values, err := conn.Column[string](t.Context(), s.DB(), query)
	require.NoError(t, err)
	return values
}

func TestReplayContinuesPastObjectsThatRestoreLeftOut(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	for _, s := range []*testenv.Server{a, b} {
		exec(t, s, "CREATE TABLE work.kept (id INT PRIMARY KEY)", "CREATE TABLE work.doomed (id INT PRIMARY KEY)")
	}
	exec(t, a, "CREATE TABLE work.broken (id INT PRIMARY KEY)", "INSERT INTO work.broken VALUES (1)", "CREATE USER plugged",
		"CREATE EVENT work.nightly ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 1")
	r := replayAfter(t, a, b, objecttest.NewMemory(),
		"UPDATE work.broken SET id = 2", "INSERT INTO work.kept VALUES (1)", "ALTER TABLE work.broken ADD v INT AFTER id",
		"ALTER USER plugged IDENTIFIED BY 'secret'", "GRANT SELECT ON work.* TO plugged", "DROP USER plugged", "DROP EVENT work.nightly",
		"RENAME TABLE work.broken TO work.former", "INSERT INTO work.former VALUES (3, 3)",
		"CREATE TABLE work.broken (id INT PRIMARY KEY)", "INSERT INTO work.broken VALUES (4)",
		"DROP TABLE work.former, work.doomed", "INSERT INTO work.kept VALUES (2)")
	r.LeftOut = []snapshot.TableID{{Database: "work", Name: "broken"}}
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, executed(t, a).String(), executed(t, b).String())
	assert.Equal(t, []string{"broken", "kept"}, column(t, b, "SHOW TABLES FROM work"))
	assert.Equal(t, checksums(t, a, "kept", "broken"), checksums(t, b, "kept", "broken"))
	assert.Equal(t, []string{"1"}, column(t, b, "SELECT @@super_read_only"))
	for _, said := range []string{"table work.broken is not in the snapshot", "table work.former is left out", "DROP EVENT", "ALTER USER"} {
		assert.Contains(t, fmt.Sprint(notes), said)
	}
	assert.NotContains(t, fmt.Sprintf("%#v", notes), "$A$", "no hash of a password")
}

func TestReplayDropsPlaceholderOfItsLastStatement(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	exec(t, a, "CREATE TABLE work.broken (id INT PRIMARY KEY)")
	r := replayAfter(t, a, b, objecttest.NewMemory(), "RENAME TABLE work.broken TO work.former")
	r.LeftOut = []snapshot.TableID{{Database: "work", Name: "broken"}}
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, executed(t, a).String(), executed(t, b).String())
	assert.Empty(t, column(t, b, "SHOW TABLES FROM work"))
	assert.Contains(t, fmt.Sprint(notes), "table work.former is left out")
}

func TestReplayStopsAtUnexpectedlyMissingTable(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	exec(t, a, "CREATE TABLE work.lost (id INT PRIMARY KEY)")
	_, err := NewPlayer(configOf(b)).Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(), "ALTER TABLE work.lost ADD v INT"))
	assert.ErrorContains(t, err, fmt.Sprintf("transaction %s:2 (ALTER TABLE work.lost ADD v INT): Error 'Table 'work.lost' doesn't exist'",
		uuidOf(t, a)))
}

func TestReplayUsesSourceSettingsAndRestoresTargetSettings(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	set := func(s *testenv.Server, settings ...variables.Setting) {
		before, refused, err := variables.Change(t.Context(), s.DB(), settings)
		require.NoError(t, err)
		require.Empty(t, refused)
		t.Cleanup(func() { assert.NoError(t, variables.PutBack(context.Background(), s.DB(), before)) })
	}
	set(a, variables.Setting{Name: "log_bin_trust_function_creators", Value: "ON"})
	set(b, variables.Setting{Name: "log_bin_trust_function_creators", Value: "OFF"}, variables.Setting{Name: "sync_binlog", Value: "1"},
		variables.Setting{Name: "default_storage_engine", Value: "MyISAM"}, variables.Setting{Name: "max_binlog_cache_size", Value: "4096"},
		variables.Setting{Name: "replica_max_allowed_packet", Value: "1024"})
	exec(t, b, "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (work)")
	t.Cleanup(func() {
		assert.NoError(t, b.Exec(context.Background(), "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()"))
	})
	r := replayAfter(t, a, b, objecttest.NewMemory(), "CREATE FUNCTION work.f (x INT) RETURNS INT RETURN x + 1",
		"CREATE TABLE work.t (v LONGBLOB)", "INSERT INTO work.t VALUES (REPEAT('x', 17000000))") // more than a packet
	r.Settings = map[string]string{"default_storage_engine": "InnoDB"}
	before, err := variables.Globals(t.Context(), b.DB())
	require.NoError(t, err)
	_, err = NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, []string{"InnoDB 17000000 2"}, column(t, b,
		"SELECT CONCAT_WS(' ', ENGINE, LENGTH(v), work.f(1)) FROM information_schema.TABLES, work.t WHERE TABLE_SCHEMA = 'work'"))
	after, err := variables.Globals(t.Context(), b.DB())
	require.NoError(t, err)
	for _, v := range variables.All {
		assert.Equal(t, before[v.Name], after[v.Name], v.Name)
	}
}

// slowStore delays the reading of segments.
type slowStore struct {
	object.Store
	delay atomic.Int64
}

func (s *slowStore) Get(ctx context.Context, key string) (object.Object, error) {
	if strings.Contains(key, "/binlog/") {
		select {
		case <-time.After(time.Duration(s.delay.Load())):
		case <-ctx.Done():
		}
	}
	return s.Store.Get(ctx, key)
}

func TestReplayWaitsForSlowStoreUntilIdleTimeout(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	exec(t, b, "SET GLOBAL replica_net_timeout = 1")
	store := &slowStore{Store: objecttest.NewMemory()}
	r := replayAfter(t, a, b, store, "CREATE TABLE work.t (id INT PRIMARY KEY)")
	player := NewPlayer(configOf(b))

	store.delay.Store(int64(time.Hour))
	player.idleTimeout = 200 * time.Millisecond
	_, err := player.Play(t.Context(), r)
	require.ErrorContains(t, err, "for the store to give the next segment")

	store.delay.Store(int64(1500 * time.Millisecond))
	player.idleTimeout = 10 * time.Second
	var last binlog.ReplayProgress
	r.Progress = func(p binlog.ReplayProgress) { last = p }
	_, err = player.Play(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, binlog.ReplayProgress{Done: 1, Total: 1}, last)
}
