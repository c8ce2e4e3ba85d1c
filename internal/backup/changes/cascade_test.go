package changes

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// TestOnlyTablesAffectedByForeignKeyCascadeAreReadInFull reads the log of a real server as if it were of one before 9.6.
func TestOnlyTablesAffectedByForeignKeyCascadeAreReadInFull(t *testing.T) {
	s := mysqld(t, "a")
	exec(t, s, "CREATE TABLE work.customer (id INT PRIMARY KEY, code INT UNIQUE, note INT)",
		"CREATE TABLE work.orders (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES work.customer (id) ON DELETE CASCADE)",
		"CREATE TABLE work.line (id INT PRIMARY KEY, o INT, FOREIGN KEY (o) REFERENCES work.orders (id) ON DELETE CASCADE)",
		"CREATE TABLE work.card (id INT PRIMARY KEY, `co``de` INT UNIQUE, FOREIGN KEY (`co``de`) REFERENCES work.customer (code) "+
			"ON DELETE SET NULL ON UPDATE CASCADE)",
		"CREATE TABLE work.stamp (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES work.card (`co``de`) ON UPDATE SET NULL)",
		"CREATE TABLE work.photo (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES work.card (id) ON DELETE CASCADE)",
		"CREATE TABLE work.tree (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES work.tree (id) ON DELETE CASCADE)",
		"INSERT INTO work.customer VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3)", "INSERT INTO work.tree VALUES (1, NULL)",
		"INSERT INTO work.line VALUES (1, NULL)")
	for _, c := range []struct {
		fact       string
		statements []string
		whole      []string
	}{
		{"no key refers to the updated column", []string{"UPDATE work.customer SET note = 7"}, nil},
		{"no key refers to the table", []string{"DELETE FROM work.line"}, nil},
		{"an update goes on through the updated columns", []string{"UPDATE work.customer SET code = 9 WHERE id = 1"}, []string{"card", "stamp"}},
		{"a cleared column deletes nothing", []string{"DELETE FROM work.customer WHERE id = 1"}, []string{"orders", "line", "card", "stamp"}},
		{"a table refers to itself", []string{"DELETE FROM work.tree"}, []string{"tree"}},
		{"DDL without a changed row", []string{"ALTER TABLE work.orders COMMENT 'x'"}, []string{"orders"}},
		{"the parent had another name", []string{"RENAME TABLE work.orders TO work.away", "UPDATE work.customer SET note = 8",
			"RENAME TABLE work.away TO work.orders"}, []string{"orders", "line"}},
	} {
		t.Run(c.fact, func(t *testing.T) {
			from := executed(t, s)
			exec(t, s, c.statements...)
			g := newCollector(executed(t, s).Minus(from), schemaOf(t, s), ample)
			g.unlogged = true
			require.NoError(t, configOf(s).ReadBinlog(t.Context(), from, g.addRawEvent, func() (bool, error) { return false, nil }))
			changed := g.result()
			require.Empty(t, changed.Whole)
			var whole []string
			for id, table := range changed.Tables {
				if table.Whole != "" {
					whole = append(whole, id.Name)
				}
			}
			assert.ElementsMatch(t, c.whole, whole)
		})
	}
}

func TestStatementAffectsOnlyTablesItNames(t *testing.T) {
	schema := snapshot.Schema{Tables: []snapshot.Table{{Database: "a", Name: "t"}, {Database: "a", Name: "cache"},
		{Database: "b", Name: "cache"}}}
	for statement, place := range map[string]int{"TRUNCATE a.cache": 1, "truncate `Cache`": 1, "TRUNCATE /*!80000t*/": 0} {
		assert.Equal(t, []snapshot.TableID{schema.Tables[place].ID()},
			tablesReachedBy(event.Query{Text: statement, Database: "a"}, reachTables, &schema),
			statement)
	}
}

func TestAnyUpdateCountsAsCascadingIfForeignKeyParentIsGenerated(t *testing.T) {
	const create = "CREATE TABLE `t` (FOREIGN KEY (`a`) REFERENCES `Parent` (`%s`) ON UPDATE CASCADE)"
	parent := snapshot.Table{Name: "Parent", Columns: []snapshot.Column{{Name: "ID", Wire: snapshot.WireTiny},
		{Name: "price", Wire: snapshot.WireTiny}}}
	c := newCascades([]snapshot.Table{parent, {Name: "OfStored", Create: fmt.Sprintf(create, "id")},
		{Name: "OfGenerated", Create: fmt.Sprintf(create, "total")}})
	require.NoError(t, c.noteUpdate(&parent, []byte{0, 1, 1}, []byte{0, 1, 2}))
	assert.Equal(t, []snapshot.TableID{{Name: "OfGenerated"}}, c.affectedTables())
	require.NoError(t, c.noteUpdate(&parent, []byte{0, 1, 1}, []byte{0, 2, 1}))
	assert.ElementsMatch(t, []snapshot.TableID{{Name: "OfGenerated"}, {Name: "OfStored"}}, c.affectedTables())
}
