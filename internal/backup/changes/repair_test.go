package changes

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

// endSessions closes the idle sessions, because only a new one takes the global settings.
func endSessions(s *testenv.Server) {
	s.DB().SetMaxIdleConns(0)
	s.DB().SetMaxIdleConns(2)
}

func TestReplayRepeatsUnloggedRepairOnlyOnRequest(t *testing.T) {
	for _, compression := range []string{"OFF", "ON"} {
		t.Run("compression "+compression, func(t *testing.T) {
			a, b := mysqld(t, "a"), mysqld(t, "b")
			for _, s := range []*testenv.Server{a, b} {
				exec(t, s, "CREATE TABLE work.numbered (id INT PRIMARY KEY, u INT UNIQUE, v MEDIUMTEXT, j JSON, g INT AS (id + 1))",
					"CREATE TABLE work.named (id VARCHAR(9) PRIMARY KEY, v INT)", "CREATE TABLE work.keyless (v INT)",
					"CREATE TABLE work.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES work.numbered (id) ON DELETE CASCADE)",
					"INSERT INTO work.numbered (id, u) VALUES (1, 1)", "INSERT INTO work.child VALUES (1)", "INSERT INTO work.keyless VALUES (1), (1)")
			}
			exec(t, a, fmt.Sprintf(`INSERT INTO work.numbered (id, v, j) SELECT id, REPEAT('v', %d), '[1]'
FROM (VALUES ROW(2), ROW(3), ROW(4)) n (id)`, repairEventBytes), "INSERT INTO work.named VALUES ('lost', 1)",
				"INSERT INTO work.keyless VALUES (1), (2)")
			exec(t, b, "INSERT INTO work.numbered (id, u) VALUES (7, 70), (80, 8)", "INSERT INTO work.named VALUES ('EXTRA', 0)")
			exec(t, a, "SET GLOBAL binlog_transaction_compression = "+compression)
			endSessions(a)
			defer endSessions(a)
			r := replayAfter(t, a, b, objecttest.NewMemory(),
				"UPDATE work.numbered SET v = CONCAT('new', v), j = '[2]'",
				"INSERT INTO work.numbered (id, u) VALUES (7, 7), (8, 8)",
				"REPLACE INTO work.named VALUES ('extra', 1), ('lost', 2), ('lost', 3)",
				"UPDATE work.keyless SET v = v + 10", "DELETE FROM work.numbered WHERE id = 2",
				"SET GLOBAL binlog_transaction_compression = OFF")
			_, err := NewPlayer(configOf(b)).Play(t.Context(), r)
			var stopped *StoppedError
			require.ErrorAs(t, err, &stopped)
			assert.True(t, stopped.Repairable, "%v", err)
			assert.Equal(t, []string{"3"}, column(t, b, "SELECT COUNT(*) FROM work.numbered"))

			r.RepairRows = true
			notes, err := NewPlayer(configOf(b)).Play(t.Context(), r)
			require.NoError(t, err)
			assert.Equal(t, executed(t, a).String(), executed(t, b).String())
			for _, rows := range []string{"CONCAT_WS(' ', id, u, LENGTH(v), j, g) FROM work.numbered", "CONCAT(id, v) FROM work.named",
				"v FROM work.keyless", "id FROM work.child"} {
				assert.ElementsMatch(t, column(t, a, "SELECT "+rows), column(t, b, "SELECT "+rows), rows)
			}
			for _, table := range []string{"numbered", "named", "keyless"} {
				assert.Contains(t, fmt.Sprint(notes), "table work."+table+" was changed without the binary log")
			}
			for _, n := range notes {
				assert.True(t, n.Doubt, n.Text)
				assert.True(t, !n.Differs || n.Of == "rows of table work.keyless", n.Text)
			}
			assert.Len(t, differencesIn(notes), 1)
			assert.Equal(t, []string{"1"}, column(t, b, "SELECT @@super_read_only"))
		})
	}
}

func TestReplayRepairsNothingFromPartsOfRows(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	for _, s := range []*testenv.Server{a, b} {
		exec(t, s, "CREATE TABLE work.t (id INT PRIMARY KEY, v INT, w INT)")
	}
	exec(t, a, "INSERT INTO work.t VALUES (1, 1, 1)", "SET GLOBAL binlog_row_image = MINIMAL")
	endSessions(a)
	defer endSessions(a)
	r := replayAfter(t, a, b, objecttest.NewMemory(), "UPDATE work.t SET v = 2", "SET GLOBAL binlog_row_image = FULL")
	r.RepairRows = true
	_, err := NewPlayer(configOf(b)).Play(t.Context(), r)
	require.ErrorAs(t, err, new(*StoppedError))
	assert.ErrorContains(t, err, "binlog_row_image")
	assert.Empty(t, column(t, b, "SELECT id FROM work.t"))
}

func TestReaderKnowsWhenSuperReadOnlyWasSet(t *testing.T) {
	s := mysqld(t, "a")
	before := time.Now()
	exec(t, s, "SET GLOBAL super_read_only = OFF")
	at, err := NewReader(configOf(s)).LastRepairChance(t.Context())
	require.NoError(t, err)
	assert.WithinRange(t, at, before, time.Now())
}

func TestReaderSeesARepairThatNeededNoUnlocking(t *testing.T) {
	s := mysqld(t, "a")
	exec(t, s, "CREATE TABLE work.t (id INT PRIMARY KEY)", "INSERT INTO work.t VALUES (1)",
		"TRUNCATE performance_schema.events_statements_summary_by_digest", "SET GLOBAL read_only = ON")
	cn, err := s.DB().Conn(t.Context())
	require.NoError(t, err)
	defer cn.Close()
	run := func(statement string) (before, at time.Time) {
		before = time.Now()
		_, err := cn.ExecContext(t.Context(), statement)
		require.NoError(t, err)
		at, err = NewReader(configOf(s)).LastRepairChance(t.Context())
		require.NoError(t, err)
		return before, at
	}
	run("SET sql_log_bin = 0")
	defer run("SET sql_log_bin = 1")
	before, at := run("DELETE FROM work.t")
	assert.WithinRange(t, at, before, time.Now())
}
