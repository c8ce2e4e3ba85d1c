package load

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// A variable goes with its component as it does with an upgrade. The other programs only look as if they could not be made.
//
//test:newest
func TestOnlyProgramsThatNameALostVariableAreBroken(t *testing.T) {
	source, target := loadtest.Servers(t)
	if !source.Install().AtLeast(9, 0) {
		t.Skip("on MySQL 8.4 the broken trigger gets no placeholder")
	}
	ctx := t.Context()
	cn, err := source.DB().Conn(ctx)
	require.NoError(t, err)
	defer cn.Close()
	const component, lost = " COMPONENT 'file://component_validate_password'", "@@validate_password.length"
	require.NoError(t, conn.Exec(ctx, cn, "CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY)", "CREATE USER app", "INSTALL"+component,
		"CREATE FUNCTION a.lost_f() RETURNS INT NO SQL RETURN "+lost, "GRANT EXECUTE ON FUNCTION a.lost_f TO app",
		"CREATE EVENT a.lost_e ON SCHEDULE EVERY 1 DAY DISABLE DO SET GLOBAL validate_password.length = 9",
		"CREATE TABLE a.u LIKE a.t", "CREATE TRIGGER a.lost_t BEFORE INSERT ON a.u FOR EACH ROW SET NEW.id = "+lost,
		"SET sql_mode = 'ANSI'", `CREATE PROCEDURE a.lost_p() SELECT "id", `+lost+` FROM "t"`,
		"SET sql_mode = 'NO_BACKSLASH_ESCAPES'", `CREATE PROCEDURE a.quoted() SELECT '\', ', `+lost+`, '`, "SET sql_mode = DEFAULT",
		"UNINSTALL"+component,
		"CREATE DEFINER = nobody PROCEDURE a.orphan(x INT) SET x = @@max_connections + (SELECT id FROM gone)",
		"CREATE TRIGGER a.sound BEFORE UPDATE ON a.t FOR EACH ROW SET NEW.id = 1",
		"CREATE EVENT a.past ON SCHEDULE AT '2020-01-01' ON COMPLETION PRESERVE DO SELECT 1",
		"SET GLOBAL log_bin_trust_function_creators = ON", "CREATE FUNCTION a.untrusted() RETURNS INT RETURN 1",
		"SET GLOBAL log_bin_trust_function_creators = DEFAULT"))
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := loadtest.TakeSnapshot(t, source, store, codec)
	require.Len(t, append(wanted.Objects, wanted.Unread...), 9)
	for _, o := range wanted.Objects {
		assert.Equal(t, strings.HasPrefix(o.Name, "lost"), o.Defect != "", o.Subject())
	}
	into := newTarget(t, target, Options{})
	report, err := restore.LoadSnapshot(ctx, restore.LoadRequest{Store: store, Codec: codec, Manifest: m, Target: into})
	require.NoError(t, err)
	require.NoError(t, into.Close())
	assert.False(t, report.Differs(), "%v", report.Notes)
	assert.Empty(t, report.Doubt())
	_, got := loadtest.TakeSnapshot(t, target, store, codec)
	assert.Len(t, got.Objects, 9)
	for _, o := range got.Objects {
		assert.Equal(t, strings.HasPrefix(o.Name, "lost"), strings.Contains(o.Create, snapshot.BrokenProgramMark), o.Subject())
	}
}
