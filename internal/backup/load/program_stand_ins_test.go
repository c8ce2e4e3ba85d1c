package load

import (
	"fmt"
	"slices"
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

func TestBrokenProgramsCanBeDroppedAndMendedAfterARestore(t *testing.T) {
	source, target := loadtest.Servers(t)
	ctx := t.Context()
	const gone = "@@GLOBAL.dragnet.log_error_filter_rules"
	loadtest.Do(t, source, "INSTALL COMPONENT 'file://component_log_filter_dragnet'", "CREATE DATABASE a", "CREATE USER app",
		"CREATE TABLE a.t (id INT PRIMARY KEY, x INT)",
		"CREATE TRIGGER a.dropped BEFORE UPDATE ON a.t FOR EACH ROW SET NEW.x = 1",
		"CREATE TRIGGER a.mended BEFORE INSERT ON a.t FOR EACH ROW SET NEW.x = 7",
		"CREATE PROCEDURE a.`pé`(n INT) SELECT "+gone, "CREATE FUNCTION a.f() RETURNS TEXT NO SQL RETURN "+gone,
		"CREATE EVENT a.e ON SCHEDULE EVERY 1 DAY DISABLE DO DO "+gone, "CREATE PROCEDURE a.works() SELECT 1",
		"GRANT EXECUTE ON PROCEDURE a.`pé` TO app", "ALTER TABLE a.t DROP x", "UNINSTALL COMPONENT 'file://component_log_filter_dragnet'")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, schema := loadtest.TakeSnapshot(t, source, store, codec)
	into := newTarget(t, target, Options{})
	report, err := restore.LoadSnapshot(ctx, restore.LoadRequest{Store: store, Codec: codec, Manifest: m, Target: into})
	require.NoError(t, err)
	require.NoError(t, into.Close())
	assert.False(t, report.Differs(), "%v", report.Notes)
	assert.Contains(t, fmt.Sprint(report.Notes), "stand-ins hold the names")

	mend := func() (made []string) {
		for _, o := range slices.Concat(schema.Objects, schema.Unread) {
			did, err := Loaded{mysql.Config{Addr: target.Addr(), Account: loadtest.Loader}}.CreateMissing(ctx, o)
			require.NoError(t, err)
			if did {
				made = append(made, o.Name)
			}
		}
		return made
	}
	assert.Empty(t, mend())
	_, err = target.DB().ExecContext(ctx, "CALL a.`pé`()")
	assert.ErrorContains(t, err, snapshot.BrokenProgramMark)
	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF", "CALL a.works()", "REVOKE EXECUTE ON PROCEDURE a.`pé` FROM app",
		"DROP PROCEDURE a.`pé`", "DROP FUNCTION a.f", "DROP EVENT a.e", "DROP TRIGGER a.dropped", "ALTER TABLE a.t ADD x INT")
	assert.Contains(t, mend(), "mended")
	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF", "INSERT INTO a.t (id) VALUES (1)")
	got, err := conn.Column[int](ctx, target.DB(), "SELECT x FROM a.t")
	require.NoError(t, err)
	assert.Equal(t, []int{7}, got)
}
