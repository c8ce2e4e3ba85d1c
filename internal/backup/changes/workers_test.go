package changes

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

// Workers that fail side by side at such tables can wait for each other for ever.
func TestReplayEndsIfManyStatementsFailAtTablesThatTheLogConverts(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	tables := []string{"t0", "t1", "t2", "t3", "t4", "t5", "t6", "t7"}
	var logged []string
	for i, name := range tables {
		for _, s := range []*testenv.Server{a, b} {
			exec(t, s, "CREATE TABLE work."+name+" (id INT PRIMARY KEY, v INT)",
				"INSERT INTO work."+name+" WITH RECURSIVE n AS (SELECT 0 i UNION ALL SELECT i + 1 FROM n WHERE i < 99) SELECT i, 0 FROM n")
		}
		if i%3 != 1 {
			exec(t, b, "DELETE FROM work."+name+" WHERE id % 10 = 5")
		}
		logged = append(logged, "ALTER TABLE work."+name+" ENGINE = MyISAM")
	}
	for i := range 10 {
		for _, name := range tables {
			logged = append(logged, fmt.Sprintf("UPDATE work.%s SET v = 1 WHERE id DIV 10 = %d", name, i))
		}
	}
	replay := replayAfter(t, a, b, objecttest.NewMemory(), logged...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err := NewPlayer(configOf(b)).Play(ctx, replay)
	require.NoError(t, err)
	assertSameRows(t, a, b, tables...)
}

// A session blocks one transaction of the replay. A parallel applier takes the next one meanwhile.
func TestReplayIsParallelOnlyWhileAllTablesHaveTransactions(t *testing.T) {
	const plain = "CREATE TABLE work.made (id INT PRIMARY KEY, v INT)"
	const myISAM = plain + " ENGINE = MyISAM"
	for name, c := range map[string]struct {
		session, create, defaultEngine, workers string
	}{
		"InnoDB":         {"DO 0", plain, "InnoDB", "2"},
		"MyISAM":         {"DO 0", myISAM, "InnoDB", "1"},
		"default engine": {"DO 0", plain, "MyISAM", "1"},
		"compressed":     {"SET binlog_transaction_compression = ON", myISAM, "InnoDB", "1"},
		"tagged GTIDs":   {"SET gtid_next = 'AUTOMATIC:batch'", myISAM, "InnoDB", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := mysqld(t, "a"), mysqld(t, "b")
			for _, s := range []*testenv.Server{a, b} {
				exec(t, s, "CREATE TABLE work.t (id INT PRIMARY KEY, v INT)", "INSERT INTO work.t VALUES (1, 0)")
			}
			a.DB().SetMaxOpenConns(1)
			defer a.DB().SetMaxOpenConns(0)
			defer endSessions(a)
			replay := replayAfter(t, a, b, objecttest.NewMemory(), c.session, c.create, "UPDATE work.t SET v = 1",
				"INSERT INTO work.made VALUES (1, 1)")
			replay.Settings = map[string]string{"default_storage_engine": c.defaultEngine}
			blocker, err := b.DB().BeginTx(t.Context(), nil)
			require.NoError(t, err)
			require.NoError(t, blocker.QueryRowContext(t.Context(), "SELECT v FROM work.t WHERE id = 1 FOR SHARE").Scan(new(int)))
			var workers []string
			replay.Progress = func(p binlog.ReplayProgress) {
				if p.Done > 0 && p.Waiting != "" && workers == nil {
					workers = column(t, b, "SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> ''")
					assert.NoError(t, blocker.Rollback())
				}
			}
			_, err = NewPlayer(configOf(b)).Play(t.Context(), replay)
			require.NoError(t, err)
			assert.Equal(t, []string{c.workers}, workers)
			assertSameRows(t, a, b, "t", "made")
		})
	}
}

func TestEngineWithoutTransactionsIsFoundInEachSpelling(t *testing.T) {
	header := make([]byte, replication.EventHeaderSize)
	header[4] = byte(replication.QUERY_EVENT)
	for statement, want := range map[string]bool{
		"create table t (i int) engine=myisam":                    true,
		"/* nightly */ ALTER TABLE t ENGINE 'HEAP'":               true,
		"CREATE TABLE t (i INT) /*!50100 ENGINE = `CSV` */":       true,
		"CREATE TABLE t (engine INT, memory INT) ENGINE = InnoDB": false,
		"ALTER TABLE t ENGINE = InnoDB COMMENT 'ENGINE = MyISAM'": false,
		"UPDATE t SET engine = 'MyISAM'":                          false,
	} {
		assert.Equal(t, want, makesTableWithoutTransactions(event.NewQueryEvent(header, statement)), statement)
	}
}
