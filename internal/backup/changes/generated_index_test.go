package changes

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

func TestReplayDropsOrReportsImplicitForeignKeyIndex(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	create := func(s *testenv.Server, table string) (text string) {
		require.NoError(t, s.DB().QueryRowContext(t.Context(), "SHOW CREATE TABLE work."+table).Scan(&table, &text))
		return text
	}
	for s, key := range map[*testenv.Server]string{a: "", b: "KEY p (p), "} { // b has the index as a restore makes it
		exec(t, s, "CREATE TABLE work.parent (id INT PRIMARY KEY)", "INSERT INTO work.parent VALUES (1)")
		for _, table := range []string{"created", "altered", "freed", "kept", "moved", "resumed", "untouched"} {
			exec(t, s, "CREATE TABLE work."+table+" (id INT PRIMARY KEY, p INT, "+key+
				"FOREIGN KEY (p) REFERENCES work.parent (id) ON DELETE CASCADE)", "INSERT INTO work."+table+" VALUES (1, 1)")
		}
	}
	// An interrupted replay has left this.
	exec(t, b, "ALTER TABLE work.resumed DROP INDEX p, ADD CONSTRAINT "+twinPrefix+"x FOREIGN KEY (p) REFERENCES work.parent (id)")
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(),
		"CREATE INDEX p ON work.created (p, id)", "ALTER TABLE work.altered ADD v INT, ADD UNIQUE KEY p (p)",
		"ALTER TABLE work.freed DROP FOREIGN KEY freed_ibfk_1", "CREATE INDEX p ON work.freed (p, id)",
		"CREATE INDEX p ON work.resumed (p, id)",
		"CREATE INDEX wide ON work.kept (p, id)", "RENAME TABLE work.moved TO work.arrived", "CREATE INDEX wide ON work.arrived (p, id)"))
	require.NoError(t, err)
	assert.Equal(t, executed(t, a).String(), executed(t, b).String())
	for _, table := range []string{"created", "altered", "freed", "resumed", "untouched"} {
		assert.Equal(t, create(a, table), create(b, table))
	}
	assert.Equal(t, []string{"1"}, column(t, b, "SELECT @@super_read_only"))
	assert.Len(t, notes, 5)
	for _, said := range []string{"table work.created: ", "table work.kept keeps index p ", "table work.arrived keeps index p "} {
		assert.Contains(t, fmt.Sprint(notes), said)
	}
}

func TestReplayRenamesTheIndexThatAKeyOfTheLogHasReplaced(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	tables := []string{"renamed", "undone", "silent"}
	for s, index := range map[*testenv.Server]string{a: "", b: "KEY old_%[1]s (p), "} { // b has the index as a restore makes it
		exec(t, s, "CREATE TABLE work.parent (id INT PRIMARY KEY)")
		for _, table := range tables {
			exec(t, s, fmt.Sprintf("CREATE TABLE work.%[1]s (id INT PRIMARY KEY, p INT, "+index+
				"CONSTRAINT old_%[1]s FOREIGN KEY (p) REFERENCES work.parent (id))", table))
		}
	}
	var statements []string
	for _, table := range tables {
		statements = append(statements, fmt.Sprintf("ALTER TABLE work.%[1]s DROP FOREIGN KEY old_%[1]s", table),
			fmt.Sprintf("ALTER TABLE work.%[1]s ADD CONSTRAINT new_%[1]s FOREIGN KEY (p) REFERENCES work.parent (id) ON DELETE CASCADE", table))
	}
	notes, err := NewPlayer(configOf(b)).Play(t.Context(), replayAfter(t, a, b, objecttest.NewMemory(), append(statements,
		"ALTER TABLE work.renamed RENAME INDEX new_renamed TO by_parent", "ALTER TABLE work.undone DROP FOREIGN KEY new_undone",
		"DROP INDEX new_undone ON work.undone")...))
	require.NoError(t, err)
	for _, table := range tables[:2] {
		assert.Equal(t, tableAt(t, a, table).Create, tableAt(t, b, table).Create)
	}
	assert.Contains(t, fmt.Sprint(notes), "table work.silent keeps index old_silent for the later foreign key new_silent")
}
