package load

import (
	"context"
	"fmt"
	"slices"
	"strings"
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

// misread has a function that this server refuses, though the source has it.
type misread struct{ *Server }

func (m misread) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	job.Schema.Objects = append(slices.Clone(job.Schema.Objects),
		snapshot.Object{Kind: "function", Database: "a", Name: "refused", Create: "CREATE FUNCTION refused"},
		snapshot.Object{Kind: "trigger", Database: "a", Name: "refused", Create: "CREATE TRIGGER refused"},
		snapshot.Object{Kind: "view", Database: "a", Name: "caller", Create: "CREATE VIEW `caller` AS select `a`.`refused`() AS `x`"})
	return m.Server.Begin(ctx, job)
}

func TestOnlyObjectsThatWorkedAtTheSourceAreADifference(t *testing.T) {
	source, target := loadtest.Servers(t)
	loadtest.Do(t, source, "CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY, x INT)",
		"CREATE TABLE a.checked (p INT, s VARCHAR(9), CHECK (s IN ('new', 'paid')), FOREIGN KEY (p) REFERENCES a.t (id)) CHARSET latin1",
		"CREATE TABLE a.legacy (s VARCHAR(9), e ENUM('x'), KEY (s)) CHARSET latin1", "ALTER TABLE a.legacy DEFAULT CHARSET utf8mb4",
		"CREATE TABLE a.sorted (s TEXT) CHARSET utf8mb3", "ALTER TABLE a.sorted COLLATE utf8mb3_unicode_ci",
		"CREATE TABLE a.page (touched BINARY(14) DEFAULT '', at TIMESTAMP NULL, doc JSON, body TEXT, p POINT, n INT INVISIBLE)",
		"ALTER TABLE a.page ALTER touched DROP DEFAULT, ALTER at DROP DEFAULT, ALTER doc DROP DEFAULT, ALTER n DROP DEFAULT",
		"CREATE TABLE a.member (n INT) ENGINE = MyISAM", "CREATE TABLE a.all (n INT) ENGINE = MRG_MYISAM UNION = (a.member)",
		"ALTER TABLE a.all ALTER n DROP DEFAULT",
		"CREATE VIEW a.v AS SELECT * FROM a.t", "CREATE VIEW a.atop AS SELECT z.x FROM a.v z",
		"CREATE TRIGGER a.tr BEFORE INSERT ON a.t FOR EACH ROW SET NEW.x = 1",
		"CREATE TRIGGER a.yearly BEFORE UPDATE ON a.t FOR EACH ROW SET @y = EXTRACT(YEAR FROM NEW.x)", "ALTER TABLE a.t DROP x",
		"CREATE FUNCTION a.f() RETURNS INT DETERMINISTIC RETURN 1", "CREATE VIEW a.calls AS SELECT a.f() x", "DROP FUNCTION a.f",
		"CREATE TABLE a.gone (id INT PRIMARY KEY)", "CREATE VIEW a.orphan AS SELECT z.id FROM a.gone z", "DROP TABLE a.gone",
		"CREATE TABLE a.tags (a VARCHAR(9), b VARCHAR(9), KEY k (a)) COLLATE utf8mb4_general_ci",
		"CREATE VIEW a.mixed AS SELECT a FROM a.tags WHERE a = b", "CREATE VIEW a.hinted AS SELECT a FROM a.tags FORCE INDEX (k)",
		"ALTER TABLE a.tags MODIFY b VARCHAR(9) COLLATE utf8mb4_unicode_ci, DROP KEY k",
		"CREATE DATABASE old", "CREATE TABLE old.t (id INT PRIMARY KEY)", "CREATE PROCEDURE old.p() SELECT 1", "CREATE USER report",
		"CREATE VIEW a.of_old AS SELECT id FROM old.t", "GRANT EXECUTE ON PROCEDURE old.p TO report", "GRANT SELECT (id) ON old.t TO report",
		"DROP DATABASE old",
		"CREATE FUNCTION mysql.own() RETURNS INT DETERMINISTIC RETURN 1", "CREATE VIEW a.of_own AS SELECT mysql.own() x",
		"CREATE TRIGGER a.sound AFTER DELETE ON a.t FOR EACH ROW INSERT INTO old.t VALUES (OLD.id + @new.seen)",
		"INSERT INTO mysql.user (User, Host, ssl_cipher, x509_issuer, x509_subject) VALUES ('by_hand', '%', '', '', '')")
	defer loadtest.Do(t, source, "DELETE FROM mysql.user WHERE User = 'by_hand'", "DROP FUNCTION mysql.own")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := loadtest.TakeSnapshot(t, source, store, codec)
	for _, o := range wanted.Objects {
		assert.Equal(t, o.Name == "sound", o.Defect == "", o.Subject())
	}
	into := newTarget(t, target, Options{Workers: 2})
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: misread{into}, Workers: 2})
	require.NoError(t, err)
	require.NoError(t, into.Close())

	var differing, noted []string
	for _, n := range report.Notes {
		if n.Differs {
			differing = append(differing, n.Of)
		} else {
			noted = append(noted, n.Of)
		}
	}
	assert.ElementsMatch(t, []string{"function a.refused", "view a.caller", "trigger a.refused"}, differing, "%v", report.Notes)
	assert.Subset(t, noted, []string{"view a.v", "trigger a.tr", "view a.mixed", "view a.hinted", "view a.of_old", "account report@%"})
	assert.Contains(t, fmt.Sprint(m.Warnings), "view a.of_old (ERROR 1049")
	assert.Contains(t, fmt.Sprint(report.Notes), "view a.of_old is left out, for it was broken at the source: ERROR 1049")
	assert.Contains(t, report.Doubt(), "trigger a.refused could not be made")
	_, got := loadtest.TakeSnapshot(t, target, store, codec)
	for _, difference := range restore.CompareSchemas(wanted, got) {
		assert.Contains(t, noted, difference.Of, "a drill accepts only what is noted")
	}
}

// unexamined gives its target a snapshot as 0.4.0 took them.
type unexamined struct{ restore.Target }

func (u unexamined) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	job.Schema.Examined = false
	return u.Target.Begin(ctx, job)
}

func TestSnapshotWithoutRecordedDefectsGetsNotes(t *testing.T) {
	source, target := loadtest.Servers(t)
	loadtest.Do(t, source, "CREATE DATABASE a")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, _ := loadtest.TakeSnapshot(t, source, store, codec)
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: unexamined{misread{newTarget(t, target, Options{})}}})
	require.NoError(t, err)
	assert.False(t, report.Differs())
	assert.Contains(t, fmt.Sprint(report.Notes), "function a.refused could not be made")
}

// The key of a.long would be too long in the parent's character set, and that of a.odd is made to be refused. An attempt that resumes the
// replay still knows that, and logs in although the backup has given its account another password.
func TestHalfConvertedKeysAreMadeAndAResumedRestoreKeepsItsNotesAndLogin(t *testing.T) {
	source, target := loadtest.Servers(t)
	ctx := t.Context()
	cn, err := source.DB().Conn(ctx)
	require.NoError(t, err)
	defer cn.Close()
	key := func(more string) string {
		return "FOREIGN KEY (land) REFERENCES a.lands (code) ON DELETE CASCADE" + more + ") CHARSET latin1"
	}
	require.NoError(t, conn.Exec(ctx, cn, "CREATE DATABASE a", "CREATE TABLE a.lands (code CHAR(2) PRIMARY KEY) CHARSET latin1",
		"CREATE TABLE a.towns (id INT PRIMARY KEY, land CHAR(2) NOT NULL DEFAULT 'de' COMMENT 'ISO', "+key(", KEY (id, land)"),
		"CREATE TABLE a.long (id INT PRIMARY KEY, land VARCHAR(1000), "+key(""),
		"CREATE TABLE a.refused (id INT PRIMARY KEY)", "CREATE TABLE a.odd (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES a.refused (id))",
		"INSERT INTO a.lands VALUES ('de')", "INSERT INTO a.towns VALUES (1, 'de')", "INSERT INTO a.long VALUES (1, 'de')",
		"SET foreign_key_checks = 0", "ALTER TABLE a.lands CONVERT TO CHARACTER SET utf8mb4", "SET foreign_key_checks = 1",
		"CREATE USER admin IDENTIFIED BY 'production'"))
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := loadtest.TakeSnapshot(t, source, store, codec)
	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF", "CREATE USER admin IDENTIFIED BY 'fresh'",
		"GRANT ALL ON *.* TO admin WITH GRANT OPTION",
		"GRANT PROXY ON ''@'' TO admin WITH GRANT OPTION", "SET GLOBAL super_read_only = ON")
	for _, last := range []bool{false, true} {
		into, err := New(mysql.Config{Addr: target.Addr(), Account: mysql.Account{User: "admin", Password: "fresh"}},
			Options{ReplayFollows: true})
		require.NoError(t, err)
		report, err := restore.LoadSnapshot(ctx, restore.LoadRequest{Store: store, Codec: codec, Manifest: m, Target: into,
			Reduce: func(job *restore.Job) error {
				for i, table := range job.Schema.Tables {
					job.Schema.Tables[i].Create = strings.Replace(table.Create, "`refused` (`id`)", "`lands` (`code`)", 1)
				}
				return nil
			}})
		require.NoError(t, err)
		differences := slices.DeleteFunc(report.Notes, func(n snapshot.Note) bool { return !n.Differs })
		require.Len(t, differences, 1)
		assert.Equal(t, "odd_ibfk_1", differences[0].Key)
		assert.True(t, differences[0].Doubt)
		assert.Contains(t, differences[0].SQL, "ALTER TABLE `a`.`odd` ADD CONSTRAINT `odd_ibfk_1` FOREIGN KEY")
		if last {
			require.NoError(t, into.Forget(ctx))
		}
		require.NoError(t, into.Close())
	}
	left, err := conn.Column[string](ctx, target.DB(), temporaryAccountsSQL)
	require.NoError(t, err)
	assert.Empty(t, left)
	_, got := loadtest.TakeSnapshot(t, target, store, codec)
	differences := restore.CompareSchemas(wanted, got)
	require.Len(t, differences, 1)
	assert.Equal(t, "table a.odd", differences[0].Of)
}
