package replace

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

func TestCheckGetsItsNameBackOnlyIfTheTableIsQuicklyCopied(t *testing.T) {
	const rename = "ALTER TABLE `orders` DROP CHECK `sane_undo_1`, ADD CONSTRAINT `sane` CHECK ((`n` > 0))"
	var job restore.Job
	job.Schema.Tables = []snapshot.Table{{Database: "a", Name: "orders",
		Create: "CREATE TABLE `orders` (\n  `n` int,\n  CONSTRAINT `sane` CHECK ((`n` > 0))\n) ENGINE=InnoDB"}}
	for _, bytes := range []int64{maxLockedCopy, maxLockedCopy + 1} {
		p, err := planPlacement(job, orders(true), catalog{isView: map[snapshot.TableID]bool{ordersID: false},
			owners: map[ownedName]nameOwner{ownedAs(kindCheck, "a", "sane"): {ordersID, "sane"}},
			loaded: map[snapshot.TableID]int64{ordersID: bytes}}, time.Time{})
		require.NoError(t, err)
		if bytes == maxLockedCopy {
			require.Len(t, p.After, 1)
			assert.Equal(t, rename, p.After[0].SQL)
		} else {
			assert.Empty(t, p.After)
			assert.Equal(t, "USE `a`; "+rename, p.Notes[len(p.Notes)-1].SQL)
		}
	}
}

func TestTablesWithLongNamesGetDistinctWorkTables(t *testing.T) {
	long := strings.Repeat("ü", 50)
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a."+long+"1 (n INT PRIMARY KEY, CHECK (n > 0))",
		"CREATE TABLE a."+long+"2 (n INT PRIMARY KEY, CHECK (n > 1))", "CREATE TABLE a.t (n INT PRIMARY KEY)",
		"CREATE TABLE a.t_failoverd_undo_1 (n INT PRIMARY KEY)")
	want := u.cell(t, "SHOW CREATE TABLE a."+long+"2")
	notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"a"}, Replace: true})
	require.NoError(t, err, notes)
	assert.Equal(t, want, u.cell(t, "SHOW CREATE TABLE a."+long+"2"))
	assert.Empty(t, loadtest.Words(t, u.Server, "SHOW TABLES FROM a LIKE '%undo%'"))
}

// obstructedLive calls obstruct when its plan is stored.
type obstructedLive struct {
	*Live
	obstruct func()
}

func (o obstructedLive) Finish(ctx context.Context) ([]snapshot.Note, error) {
	return nil, o.namedSession(ctx, func(cn *sql.Conn) error {
		p, err := o.prepare(ctx, cn)
		if err != nil {
			return err
		}
		o.obstruct()
		return o.applyPlan(ctx, cn, p, false)
	})
}

// A restore that is killed between two statements of its switch is like one whose next statement fails.
func TestUndoThatEndsBetweenTwoRenamesIsCompleted(t *testing.T) {
	for _, failing := range []string{"customer", "orders"} {
		u := shopInUse(t)
		u.inPlace = true
		loadtest.Do(t, u.Server, "ALTER TABLE a.customer ADD later INT") // so it is renamed, and the orders are refilled
		part := restore.Selection{Tables: []snapshot.TableID{{Database: "a", Name: "customer"}, ordersID}, Replace: true}
		live, _, err := u.open(t.Context(), part)
		require.NoError(t, err)
		inTheWay := "a." + failing + "_replaced_" + live.began.UTC().Format("20060102_150405")
		_, err = u.choice.RestorePart(t.Context(), part,
			obstructedLive{live, func() { loadtest.Do(t, u.Server, "CREATE TABLE "+inTheWay+" (n INT)") }},
			nil, restore.Options{})
		require.ErrorContains(t, err, "partly in place")
		require.NoError(t, live.Close())

		loadtest.Do(t, u.Server, "DROP TABLE "+inTheWay)
		live, finished, err := u.open(t.Context(), part)
		require.NoError(t, err)
		require.NoError(t, live.Close())
		assert.True(t, finished)
		u.assertWhole(t, "8")
	}
}

func TestUndoThatAnEarlierReleaseLeftIsCompletedOrRemoved(t *testing.T) {
	const plan = `{"part":{"tables":[{"database":"a","name":"orders"}]},"databases":null,"moves":[{"work":{"database":"failoverd_undo_1",` +
		`"name":"orders"},"to":{"database":"a","name":"orders"}}],"neighbours":[{"database":"a","name":"customer"}],` +
		`"after":[{"of":"key","sql":"ALTER TABLE a.orders ADD CONSTRAINT fk ` +
		`FOREIGN KEY (id) REFERENCES a.customer (id), ALGORITHM = INPLACE","done":1826}]}`
	for table, ties := range map[string][]string{"failoverd_undo_1.orders": nil, "a.orders": {"fk: orders > a.customer NO ACTION"}} {
		s, _ := loadtest.Servers(t)
		loadtest.Do(t, s, "CREATE DATABASE a", "CREATE TABLE a.customer (id INT PRIMARY KEY)", "CREATE DATABASE failoverd_undo_1",
			"CREATE TABLE "+table+" (id INT PRIMARY KEY)", "CREATE DATABASE failoverd_undo_0",
			"CREATE TABLE failoverd_undo_0.plan (id INT PRIMARY KEY, plan LONGTEXT)", "INSERT INTO failoverd_undo_0.plan VALUES (1, '"+plan+"')")
		u := undoing{Server: s, tell: func(snapshot.Note) {}}
		live, finished, err := u.open(t.Context(), orders(false))
		require.NoError(t, err)
		require.NoError(t, live.Close())
		assert.Equal(t, ties != nil, finished)
		assert.ElementsMatch(t, ties, u.ties(t, "a"))
		assert.Empty(t, loadtest.Words(t, s, "SHOW DATABASES LIKE 'failoverd%'"))
	}
}

func TestUndoDeliversRowsDespiteHalfConvertedKey(t *testing.T) {
	for _, names := range [][]string{{"towns"}, {"countries"}, {"countries", "towns"}} {
		u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.countries (code CHAR(2) PRIMARY KEY, n INT) CHARSET utf8mb3",
			"CREATE TABLE a.towns (code CHAR(2) PRIMARY KEY, n INT, CONSTRAINT fk FOREIGN KEY (code) REFERENCES a.countries (code)) CHARSET utf8mb3",
			"INSERT INTO a.countries VALUES ('de', 5)", "INSERT INTO a.towns VALUES ('de', 5)")
		cn, err := u.DB().Conn(t.Context())
		require.NoError(t, err)
		for _, statement := range []string{"SET foreign_key_checks = 0", "ALTER TABLE a.countries CONVERT TO CHARACTER SET utf8mb4",
			"SET foreign_key_checks = 1"} {
			require.NoError(t, conn.Exec(t.Context(), cn, statement))
		}
		require.NoError(t, cn.Close())
		u = snapshotOf(t, u.Server)
		part := restore.Selection{Replace: true}
		for _, name := range names {
			loadtest.Do(t, u.Server, "UPDATE a."+name+" SET n = 0")
			part.Tables = append(part.Tables, snapshot.TableID{Database: "a", Name: name})
		}
		notes, err := u.restore(t.Context(), part)
		if slices.Contains(names, "towns") {
			require.NoError(t, err, notes)
			assert.Contains(t, notes, "foreign key fk of a.towns is left out", names)
		} else {
			require.ErrorIs(t, err, restore.ErrIncomplete, "a table that was not restored has lost its key")
			assert.Contains(t, notes, "foreign key fk of a.towns cannot be made")
		}
		for _, name := range names {
			assert.Equal(t, []string{"5"}, loadtest.Words(t, u.Server, "SELECT n FROM a."+name))
		}
	}
}

func TestUndoGivesMergeTableItsMembers(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.`t)` (n INT) ENGINE = MyISAM", "INSERT INTO a.`t)` VALUES (5)",
		"CREATE TABLE a.merged (n INT) ENGINE = MRG_MYISAM UNION = (a.`t)`) INSERT_METHOD = LAST")
	want := u.cell(t, "SHOW CREATE TABLE a.merged")
	for _, accident := range []string{"UPDATE a.merged SET n = 0", "DROP DATABASE a"} {
		loadtest.Do(t, u.Server, accident)
		notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"a"}, Replace: true})
		require.NoError(t, err, notes)
		assert.Equal(t, []string{"5"}, loadtest.Words(t, u.Server, "SELECT n FROM a.merged"))
		assert.Equal(t, want, u.cell(t, "SHOW CREATE TABLE a.merged"))
	}
}
