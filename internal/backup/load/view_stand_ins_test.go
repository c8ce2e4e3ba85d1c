package load

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

func TestDeadViewsCanBeDroppedAlteredAndMendedAfterARestore(t *testing.T) {
	source, target := loadtest.Servers(t)
	ctx := t.Context()
	old := []string{"CREATE DATABASE old", "CREATE TABLE old.t (id INT PRIMARY KEY)"}
	loadtest.Do(t, source, old...)
	loadtest.Do(t, source, "CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY, x INT)", "CREATE VIEW a.dropped AS SELECT x FROM a.t",
		"CREATE VIEW a.altered AS SELECT x FROM a.t", "CREATE VIEW a.renamed AS SELECT x FROM a.t", "CREATE USER report",
		"CREATE DEFINER = report SQL SECURITY INVOKER VIEW a.of_old AS SELECT id FROM old.t WHERE 'é' <> 'it''s' WITH LOCAL CHECK OPTION",
		"GRANT SELECT ON a.altered TO report")
	const viewSQL = "SELECT CONCAT_WS(' ', VIEW_DEFINITION, DEFINER, SECURITY_TYPE, CHECK_OPTION) FROM information_schema.VIEWS " +
		"WHERE TABLE_NAME = 'of_old'"
	want, err := conn.Column[string](ctx, source.DB(), viewSQL)
	require.NoError(t, err)
	loadtest.Do(t, source, "ALTER TABLE a.t DROP x", "DROP DATABASE old")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, schema := loadtest.TakeSnapshot(t, source, store, codec)
	into := newTarget(t, target, Options{})
	report, err := restore.LoadSnapshot(ctx, restore.LoadRequest{Store: store, Codec: codec, Manifest: m, Target: into})
	require.NoError(t, err)
	require.NoError(t, into.Close())
	assert.False(t, report.Differs(), "%v", report.Notes)
	names, err := conn.Column[string](ctx, target.DB(), "SHOW TABLES FROM a")
	require.NoError(t, err)
	assert.Equal(t, []string{"altered", "dropped", "of_old", "renamed", "t"}, names)
	grants, err := conn.Column[string](ctx, target.DB(), "SHOW GRANTS FOR report")
	require.NoError(t, err)
	assert.Contains(t, grants, "GRANT SELECT ON `a`.`altered` TO `report`@`%`")

	require.Len(t, schema.Unread, 1)
	mend := func() bool {
		made, err := Loaded{mysql.Config{Addr: target.Addr(), Account: loadtest.Loader}}.CreateMissing(ctx, schema.Unread[0])
		require.NoError(t, err)
		return made
	}
	assert.False(t, mend())
	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF", "DROP VIEW a.dropped", "ALTER VIEW a.altered AS SELECT 1",
		"RENAME TABLE a.renamed TO a.former", "SHOW CREATE VIEW a.of_old")
	loadtest.Do(t, target, old...)
	assert.True(t, mend())
	assert.False(t, mend(), "it is no stand-in any more")
	got, err := conn.Column[string](ctx, target.DB(), viewSQL)
	require.NoError(t, err)
	assert.Equal(t, want, got)
}
