package changes

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

func tableAt(t *testing.T, s *testenv.Server, name string) snapshot.Table {
	t.Helper()
	table := snapshot.Table{Database: "work", Columns: []snapshot.Column{{Name: "id"}}}
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "SHOW CREATE TABLE work."+name).Scan(&table.Name, &table.Create))
	return table
}

// Since MySQL 9.6 the log has the rows that a cascade changed, so none are wrong.
func TestReplayNamesExactlyTheTablesThatAMissingKeyLeavesWrong(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	children := []string{"deleted", "renumbered", "touched", "released"}
	tables, missing := []snapshot.Table{}, map[snapshot.TableID][]string{}
	for _, name := range children {
		for _, s := range []*testenv.Server{a, b} {
			exec(t, s, "CREATE TABLE work.p_"+name+" (v INT, id INT PRIMARY KEY)", "INSERT INTO work.p_"+name+" VALUES (1, 1)",
				"CREATE TABLE work."+name+" (id INT PRIMARY KEY, p INT, KEY (p))", "INSERT INTO work."+name+" VALUES (1, 1)")
		}
		exec(t, a, fmt.Sprintf("ALTER TABLE work.%[1]s ADD CONSTRAINT k_%[1]s FOREIGN KEY (p) REFERENCES work.p_%[1]s (id) "+
			"ON DELETE CASCADE ON UPDATE CASCADE", name))
		tables = append(tables, tableAt(t, a, "p_"+name), tableAt(t, a, name))
		missing[snapshot.TableID{Database: "work", Name: name}] = []string{"k_" + name}
	}
	r := replayAfter(t, a, b, objecttest.NewMemory(), "DELETE FROM work.p_deleted", "UPDATE work.p_renumbered SET id = 2",
		"UPDATE work.p_touched SET v = 2")
	r.Tables, r.MissingKeys = tables, missing
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	for _, name := range children {
		named := slices.ContainsFunc(notes, func(n snapshot.Note) bool { return n.Differs && n.Of == "table work."+name })
		assert.Equal(t, !assert.ObjectsAreEqual(checksums(t, a, name), checksums(t, b, name)), named, name)
	}

	exec(t, b, "SET GLOBAL super_read_only = OFF")
	r = replayAfter(t, a, b, objecttest.NewMemory(), "ALTER TABLE work.released DROP FOREIGN KEY k_released, ADD n INT",
		"DELETE FROM work.p_released")
	r.Tables, r.MissingKeys = tables, missing
	notes, err = NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	assert.Empty(t, notes)
	assert.Equal(t, tableAt(t, a, "released").Create, tableAt(t, b, "released").Create)
}

// loader creates objects as they are, and records what it should remember.
type loader struct {
	*testenv.Server
	remembered []snapshot.Note
}

func (l *loader) CreateMissing(ctx context.Context, o snapshot.Object) (bool, error) {
	r := &replay{db: open(configOf(l.Server))}
	defer r.db.Close()
	return r.execUnlogged(ctx, []string{"USE work", o.Create}) == nil, nil
}

func (l *loader) Remember(_ context.Context, n snapshot.Note) error {
	l.remembered = append(l.remembered, n)
	return nil
}

func TestReplayNamesATableThatAFailedStatementChangedInPart(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	for _, s := range []*testenv.Server{a, b} {
		for _, name := range []string{"first", "last"} {
			exec(t, s, "CREATE TABLE work."+name+" (id INT PRIMARY KEY, v INT) ENGINE = MyISAM",
				"INSERT INTO work."+name+" VALUES (1, 0), (2, 0), (3, 0)")
		}
	}
	exec(t, b, "DELETE FROM work.first WHERE id = 2", "DELETE FROM work.last WHERE id = 2")
	exec(t, a, "SET GLOBAL binlog_row_image = MINIMAL") // from whole rows the replay would finish the statement
	endSessions(a)
	defer endSessions(a)
	player, kept := NewPlayer(configOf(b)), &loader{Server: b}
	player.Loader = kept
	notes, err := player.Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(), "UPDATE work.first SET v = 1",
		"CREATE TABLE work.between (id INT PRIMARY KEY)", "UPDATE work.last SET v = 1", "SET GLOBAL binlog_row_image = FULL"))
	require.NoError(t, err)
	require.Len(t, notes, 2)
	assert.Equal(t, []string{"table work.first", "table work.last"}, []string{notes[0].Of, notes[1].Of})
	assert.True(t, notes[0].Differs && notes[1].Differs)
	assert.Equal(t, notes, kept.remembered)
}

func TestReplayMakesWhatTheLogMendsAndReplacesAnAccountThatItCreates(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	var broken []snapshot.Object
	for _, name := range []string{"mended", "gone"} {
		broken = append(broken, snapshot.Object{Kind: "view", Database: "work", Name: name,
			Create: "CREATE VIEW work." + name + " AS SELECT fax FROM work.t"})
	}
	broken = append(broken, snapshot.Object{Kind: "trigger", Database: "work", Name: "tr",
		Create: "CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET NEW.fax = 1"})
	exec(t, a, "CREATE TABLE work.t (id INT PRIMARY KEY, fax INT)", broken[0].Create, broken[1].Create,
		"CREATE TRIGGER work.tr BEFORE INSERT ON work.t FOR EACH ROW SET NEW.fax = 1", "ALTER TABLE work.t DROP fax")
	exec(t, b, "CREATE TABLE work.t (id INT PRIMARY KEY)", "CREATE USER restorer, maybe, renamed, twice",
		"GRANT ALL ON *.* TO restorer, maybe, renamed, twice")
	r := replayAfter(t, a, b, objecttest.NewMemory(), "DROP VIEW IF EXISTS work.gone", "DROP TABLE IF EXISTS mysql.t",
		"ALTER TABLE work.t ADD fax INT",
		"CREATE VIEW work.later AS SELECT * FROM work.mended", "CREATE USER restorer", "CREATE USER IF NOT EXISTS restorer, maybe, twice",
		"CREATE USER former", "RENAME USER former TO renamed", "GRANT SELECT ON work.* TO twice", "CREATE USER IF NOT EXISTS twice")
	r.OwnAccounts = []string{"restorer@%", "maybe@%", "renamed@%", "twice@%"}
	r.Broken, r.MissingViews = broken, []snapshot.TableID{{Database: "work", Name: "mended"}, {Database: "work", Name: "gone"}}
	player := NewPlayer(configOf(b))
	player.Loader = &loader{Server: b}
	last, err := (&replay{Replay: r}).findTransaction(t.Context(), r.From,
		func(t transaction) bool { return slices.Equal(newAccounts(t.statement), []string{"twice@%"}) })
	require.NoError(t, err)
	first := r
	first.History = r.History.Upto(executed(t, a).Minus(last.gtid))
	for _, attempt := range []binlog.Replay{first, r} { // the second must keep the account that the first has made
		_, err := player.Play(t.Context(), attempt)
		require.NoError(t, err)
	}
	for _, query := range []string{"SHOW TABLES FROM work", "SHOW GRANTS FOR restorer", "SHOW GRANTS FOR maybe", "SHOW GRANTS FOR renamed",
		"SHOW GRANTS FOR twice",
		"SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'work'"} {
		assert.Equal(t, column(t, a, query), column(t, b, query))
	}
	exec(t, a, "DROP USER restorer, maybe, renamed, twice")
	exec(t, b, "SET GLOBAL super_read_only = OFF", "DROP USER restorer, maybe, renamed, twice")
}

func TestReplayGoesPastMissingViewsRefusedObjectsAndAFlushAtTheServer(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	var missing []snapshot.TableID
	for _, name := range []string{"dropped", "mended", "renamed"} {
		exec(t, a, "CREATE VIEW work."+name+" AS SELECT 1 AS one")
		missing = append(missing, snapshot.TableID{Database: "work", Name: name})
	}
	exec(t, a, "CREATE VIEW work.sound AS SELECT 1 AS one")
	exec(t, b, "CREATE VIEW work.sound AS SELECT 1 AS one", "CREATE PROCEDURE work.taken () SELECT 1")
	r := replayAfter(t, a, b, objecttest.NewMemory(), "DROP VIEW work.dropped, work.sound", "ALTER VIEW work.mended AS SELECT 2 AS two",
		"RENAME TABLE work.renamed TO work.former", "DROP VIEW work.former", "CREATE PROCEDURE work.taken () SELECT 2",
		"CREATE TABLE work.last (id INT PRIMARY KEY)")
	r.MissingViews = missing
	exec(t, b, "SET GLOBAL super_read_only = OFF", "FLUSH STATUS", "SET GLOBAL super_read_only = ON")
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), r)
	require.NoError(t, err)
	assert.Equal(t, uuidOf(t, b)+":1", executed(t, b).Minus(executed(t, a)).String())
	assert.Equal(t, []string{"last", "mended"}, column(t, b, "SHOW TABLES FROM work"))
	assert.Equal(t, []string{"2"}, column(t, b, "SELECT two FROM work.mended"))
	differences := slices.DeleteFunc(notes, func(n snapshot.Note) bool { return !n.Differs })
	require.Len(t, differences, 1)
	assert.Contains(t, differences[0].SQL, "PROCEDURE")
}
