package changes

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

func assertSameRows(t *testing.T, a, b *testenv.Server, tables ...string) {
	t.Helper()
	assert.Equal(t, executed(t, a).String(), executed(t, b).String())
	for _, table := range tables {
		query := "SELECT CONCAT_WS(' ', id, v) FROM work." + table
		assert.ElementsMatch(t, column(t, a, query), column(t, b, query), table)
	}
}

func differencesIn(notes []snapshot.Note) []snapshot.Note {
	return slices.DeleteFunc(slices.Clone(notes), func(n snapshot.Note) bool { return !n.Differs })
}

// The log itself converts the tables, so that the replay begins with several workers.
func TestReplayFinishesAStatementThatFailedHalfway(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	tables := []string{"updated", "inserted", "deleted", "moved", "keyless", "one", "two", "sound", "later"}
	for _, s := range []*testenv.Server{a, b} {
		for _, name := range tables {
			exec(t, s, "CREATE TABLE work."+name+" (id INT PRIMARY KEY, v INT)",
				"INSERT INTO work."+name+" VALUES (1, 0), (2, 0), (3, 0), (9, 0)")
		}
		exec(t, s, "ALTER TABLE work.keyless DROP PRIMARY KEY")
	}
	for _, name := range []string{"updated", "deleted", "moved", "keyless", "one"} {
		exec(t, b, "DELETE FROM work."+name+" WHERE id = 2")
	}
	exec(t, b, "INSERT INTO work.inserted VALUES (5, 0)")
	var logged []string
	for _, name := range tables {
		logged = append(logged, "ALTER TABLE work."+name+" ENGINE = MyISAM")
	}
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(), append(logged,
		"UPDATE work.updated SET v = 1 WHERE id < 9", "INSERT INTO work.sound VALUES (4, 1), (5, 1)", "DELETE FROM work.later WHERE id > 1",
		"UPDATE work.updated SET v = 2 WHERE id = 3",
		"INSERT INTO work.inserted VALUES (4, 1), (5, 1), (6, 1)", "DELETE FROM work.deleted WHERE id < 9",
		"UPDATE work.moved SET id = id + 1, v = id ORDER BY id DESC", "UPDATE work.keyless SET v = 1 WHERE id < 9",
		"UPDATE work.one JOIN work.two USING (id) SET one.v = 1, two.v = 2")...))
	require.NoError(t, err)
	assertSameRows(t, a, b, tables...)
	for _, name := range []string{"updated", "inserted", "deleted", "moved", "keyless", "one"} {
		assert.Contains(t, fmt.Sprint(notes), "table work."+name+" was changed without the binary log")
	}
	assert.NotContains(t, fmt.Sprint(notes), "work.two")
	require.Len(t, differencesIn(notes), 1)
	assert.Contains(t, differencesIn(notes)[0].Text, "work.keyless")
	assert.Equal(t, []string{"1"}, column(t, b, "SELECT @@super_read_only"))
}

func TestReplayGoesPastAForeignKeyAfterUnloggedRepair(t *testing.T) {
	const noParent, extraChild = "DELETE FROM work.parent WHERE id = 2", "INSERT INTO work.child VALUES (7, 2)"
	for name, c := range map[string]struct {
		drift, logged string
		right         []string
		orphans       int
	}{
		"a parent was put back":            {noParent, "INSERT INTO work.child VALUES (2, 2), (3, 1)", []string{"child", "other"}, 2},
		"a former parent gets another key": {extraChild, "UPDATE work.parent SET id = 20 WHERE id = 2", []string{"parent"}, 1},
		"a child was deleted":              {extraChild, noParent, []string{"parent"}, 1},
		"the transaction has the parent": {noParent, "INSERT INTO work.child VALUES (100, 2)",
			[]string{"parent", "child", "other"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := mysqld(t, "a"), mysqld(t, "b")
			for _, s := range []*testenv.Server{a, b} {
				exec(t, s, "CREATE TABLE work.parent (id INT PRIMARY KEY, v INT)", "INSERT INTO work.parent VALUES (1, 0), (2, 0), (3, 0)",
					"CREATE TABLE work.child (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES work.parent (id))",
					"CREATE TABLE work.other (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES work.parent (id) ON DELETE CASCADE)",
					"INSERT INTO work.child VALUES (1, 1), (9, NULL)", "INSERT INTO work.other VALUES (1, 1)",
					"CREATE TRIGGER work.counts AFTER INSERT ON work.child FOR EACH ROW UPDATE work.parent SET v = 1 WHERE id = NEW.v AND NEW.id = 100")
			}
			exec(t, b, c.drift)
			logged := []string{c.logged, "INSERT INTO work.other VALUES (5, 3)"}
			switch {
			case c.drift == noParent:
				logged = append(logged, "UPDATE work.child SET v = 2 WHERE id = 1")
			case c.logged == noParent:
				exec(t, a, "INSERT INTO work.other VALUES (2, 2)")
				exec(t, b, "INSERT INTO work.other VALUES (2, 2)")
			}
			r := replayAfter(t, a, b, objecttest.NewMemory(), logged...)
			player, kept := NewPlayer(configOf(b)), &loader{Server: b}
			player.Loader = kept
			_, err := player.Play(t.Context(), r)
			var stopped *StoppedError
			require.ErrorAs(t, err, &stopped)
			require.True(t, stopped.Repairable, "%v", err)

			r.RepairRows = true
			notes, err := player.Play(t.Context(), r)
			require.NoError(t, err)
			assertSameRows(t, a, b, c.right...)
			require.NotEmpty(t, notes)
			assert.Equal(t, notes, kept.remembered)
			wrong := differencesIn(notes)
			if c.orphans == 0 {
				assert.Empty(t, wrong)
				return
			}
			at := slices.IndexFunc(wrong, func(n snapshot.Note) bool { return n.Of == "rows of table work.child" })
			require.GreaterOrEqual(t, at, 0, "%v", notes)
			assert.Regexp(t, "work.parent.*work.child", wrong[at].Text)
			assert.Len(t, column(t, b, "SELECT id FROM ("+wrong[at].SQL+") o"), c.orphans)
			const others = "SELECT id FROM work.other ORDER BY id"
			assert.Equal(t, !slices.Equal(column(t, a, others), column(t, b, others)), len(wrong) > 1, "a lost cascade is named: %v", wrong)
		})
	}
}

// Several workers would deadlock over these tables now and then.
func TestReplayKeepsWhatFollowsAHalfAppliedStatement(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	var logged []string
	for _, s := range []*testenv.Server{a, b} {
		exec(t, s, "CREATE TABLE work.t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM", "CREATE TABLE work.keyless (id INT, v INT) ENGINE = MyISAM",
			"CREATE TABLE work.keyed LIKE work.t",
			"INSERT INTO work.t WITH RECURSIVE n AS (SELECT 0 i UNION ALL SELECT i + 1 FROM n WHERE i < 99) SELECT i, 0 FROM n")
	}
	exec(t, b, "DELETE FROM work.t WHERE id % 10 = 5")
	for i := range 10 {
		logged = append(logged, fmt.Sprintf("UPDATE work.t SET v = 1 WHERE id DIV 10 = %d", i),
			fmt.Sprintf("INSERT INTO work.keyed VALUES (%d, 1), (%d, 1)", i, 100+i), fmt.Sprintf("DELETE FROM work.keyed WHERE id = %d", i-1),
			fmt.Sprintf("UPDATE work.t SET v = 2 WHERE id = %d", 10*i+1+i%2*7), fmt.Sprintf("INSERT INTO work.keyless VALUES (%d, 1)", i))
	}
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(), logged...))
	require.NoError(t, err)
	assertSameRows(t, a, b, "t", "keyed", "keyless")
	assert.Empty(t, differencesIn(notes))
}
