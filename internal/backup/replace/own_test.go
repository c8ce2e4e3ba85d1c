package replace

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

func TestRowsGoUnderTheOwnNameOnlyWithinTheLimits(t *testing.T) {
	const create = "CREATE TABLE `orders` (\n  `n` int NOT NULL\n) ENGINE=InnoDB"
	most := extent{maxCopiedRows, maxLockedCopy}
	for name, c := range map[string]struct {
		now     string // the live definition
		size    extents
		keyless bool
		why     string
	}{
		"dropped":        {size: extents{restored: most}},
		"dropped, large": {size: extents{restored: extent{bytes: maxLockedCopy + 1}}, why: "32 MB"},
		"damaged":        {now: create + " AUTO_INCREMENT=7", size: extents{most, most}},
		"many rows":      {now: create, size: extents{restored: extent{rows: maxCopiedRows + 1}}, why: "250000 rows"},
		"has grown":      {now: create, size: extents{former: extent{bytes: maxLockedCopy + 1}}, why: "32 MB"},
		"altered":        {now: create + " COMMENT='later'", why: "definition has changed"},
		"keyless":        {now: create, keyless: true, why: "no key"},
	} {
		var job restore.Job
		job.Schema.Tables = []snapshot.Table{{Database: "a", Name: "orders", Engine: "InnoDB", Create: create,
			Columns: []snapshot.Column{{Name: "n"}}}}
		if !c.keyless {
			job.Schema.Tables[0].Key = []int{0}
		}
		live := catalog{isView: map[snapshot.TableID]bool{}, extents: map[snapshot.TableID]extents{ordersID: c.size},
			chain: chainFacts{replicas: 1, inPlace: true, logsRows: true}}
		if c.now != "" {
			d, err := sqltext.ParseDefinition(c.now)
			require.NoError(t, err)
			live.isView[ordersID], live.definitions = false, map[snapshot.TableID]sqltext.Definition{ordersID: d}
		}
		p, err := planPlacement(job, orders(true), live, time.Time{})
		require.NoError(t, err)
		if assert.Equal(t, c.why == "", p.Moves[0].Own != nil, name) && c.why != "" {
			assert.Contains(t, p.Notes[len(p.Notes)-1].Text, c.why, name)
			assert.Contains(t, p.Notes[len(p.Notes)-1].Text, `replicate-wild-do-table=a.orders\_failoverd\_undo\_%`, name)
		}
	}
}

func TestUndoOfEachAccidentReachesReplicaThatListsTheTable(t *testing.T) {
	testenv.Long(t)
	for filter, follows := range map[string]bool{
		"REPLICATE_DO_TABLE = (a.orders, a.item)": true,
		"REPLICATE_DO_DB = (a)":                   true,
		"REPLICATE_WILD_DO_TABLE = ('a.%'), REPLICATE_IGNORE_TABLE = (a.orders, a.item)": false,
	} {
		t.Run(filter, func(t *testing.T) {
			u, replica := followed(t, "CREATE DATABASE a")
			loadtest.Do(t, replica, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION FILTER "+filter, "START REPLICA")
			onTables := func(statements ...string) {
				cn, err := u.DB().Conn(t.Context())
				require.NoError(t, err)
				defer cn.Close()
				require.NoError(t, use(t.Context(), cn, "a"))
				for _, statement := range statements {
					require.NoError(t, conn.Exec(t.Context(), cn, statement))
				}
				require.NoError(t, use(t.Context(), cn, "mysql"))
			}
			onTables("CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, n INT, CONSTRAINT sane CHECK (n >= 0), CHECK (n < 99))",
				"CREATE TABLE item (id INT PRIMARY KEY, o INT, FOREIGN KEY (o) REFERENCES orders (id) ON DELETE CASCADE)",
				"INSERT INTO orders VALUES (1, 5), (2, 6)", "INSERT INTO item VALUES (1, 1)",
				"CREATE TRIGGER more BEFORE INSERT ON orders FOR EACH ROW SET NEW.n = NEW.n + 1")
			u = snapshotOf(t, u.Server)
			u.inPlace = true
			picture := func(s *testenv.Server) []string {
				at := undoing{Server: s}
				return append(at.ties(t, "a"), sqltext.Comparable(at.cell(t, "SHOW CREATE TABLE a.orders")),
					sqltext.Comparable(at.cell(t, "SHOW CREATE TABLE a.item")),
					loadtest.Words(t, s, "SELECT CONCAT(GROUP_CONCAT(n ORDER BY id), ' ', (SELECT COUNT(*) FROM a.item)) FROM a.orders")[0])
			}
			want := picture(u.Server)
			for _, accident := range [][]string{{"DELETE FROM item", "DELETE FROM orders WHERE id = 1"}, {"TRUNCATE item"},
				{"DROP TABLE item", "UPDATE orders SET n = 0"}, {"DROP TABLE item", "DROP TABLE orders"}} {
				onTables(accident...)
				notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"a"}, Replace: true})
				require.NoError(t, err, notes)
				assert.Equal(t, want, picture(u.Server), accident)
				requireApplied(t, u.Server, replica)
				if follows {
					assert.Equal(t, want, picture(replica), accident)
				} else { // it has taken the name of a missing table from a work table
					loadtest.Do(t, replica, "SET GLOBAL super_read_only = OFF", "DROP TABLE IF EXISTS a.item")
				}
				assert.Empty(t, loadtest.Words(t, replica, "SHOW TABLES FROM a LIKE '%undo%'"))
			}
		})
	}
}

func TestClientsSeeADroppedTableOnlyWholeAndWithItsTriggers(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT AUTO_INCREMENT PRIMARY KEY, n INT)",
		"INSERT INTO a.orders VALUES (1, 1)", "CREATE TRIGGER a.one BEFORE INSERT ON a.orders FOR EACH ROW SET NEW.n = 1")
	loadtest.Do(t, u.Server, "DROP TABLE a.orders")
	u.inPlace = true
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	clients.Go(func() {
		for ctx.Err() == nil {
			if _, err := u.DB().Exec("INSERT INTO a.orders (n) VALUES (0)"); err == nil {
				return
			}
		}
	})
	notes, err := u.restore(t.Context(), orders(false))
	stop()
	clients.Wait()
	require.NoError(t, err, notes)
	assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "SELECT DISTINCT n FROM a.orders"))
}

func TestUndoRenamesATableThatItCannotRefill(t *testing.T) {
	for _, obstacle := range []string{
		"CREATE TRIGGER a.late BEFORE INSERT ON a.orders FOR EACH ROW SET NEW.n = 9",
		"ALTER TABLE a.orders ADD later INT",
		"ALTER TABLE a.orders_failoverd_undo_1 RENAME COLUMN n TO m", // the INSERT fails after the DELETE
	} {
		u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY, n INT)", "INSERT INTO a.orders VALUES (1, 5)")
		loadtest.Do(t, u.Server, "UPDATE a.orders SET id = 2")
		var notes string
		u.inPlace = true
		u.tell = func(n snapshot.Note) { notes += n.Text }
		live, _, err := u.open(t.Context(), orders(true))
		require.NoError(t, err)
		_, err = u.choice.RestorePart(t.Context(), orders(true), obstructedLive{live, func() { loadtest.Do(t, u.Server, obstacle) }}, nil,
			restore.Options{})
		require.NoError(t, errors.Join(err, live.Close()), obstacle)
		assert.Contains(t, notes, "a.orders is put in place by RENAME TABLE")
		assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "SELECT id FROM a.orders"))
		assert.Equal(t, []string{"2"},
			loadtest.Words(t, u.Server, "SELECT id FROM a.orders_replaced_"+live.began.UTC().Format("20060102_150405")))
	}
}

// createdLive stops as a program does that is killed when it has created the missing tables.
type createdLive struct{ *Live }

func (k createdLive) Finish(ctx context.Context) ([]snapshot.Note, error) {
	return nil, k.namedSession(ctx, func(cn *sql.Conn) error {
		p, err := k.prepare(ctx, cn)
		if err != nil {
			return err
		}
		return k.createMissing(ctx, cn, p)
	})
}

func TestUndoThatIsKilledAfterCreatingItsTableIsCompleted(t *testing.T) {
	for _, hidden := range []bool{true, false} {
		u := shopInUse(t)
		u.inPlace = true
		loadtest.Do(t, u.Server, "DROP DATABASE a")
		part := restore.Selection{Databases: []string{"a"}}
		live, _, err := u.open(t.Context(), part)
		require.NoError(t, err)
		_, err = u.choice.RestorePart(t.Context(), part, createdLive{live}, nil, restore.Options{})
		require.NoError(t, errors.Join(err, live.Close()))
		if !hidden {
			loadtest.Do(t, u.Server, "RENAME TABLE a.orders_failoverd_undo_2 TO a.orders")
		}
		live, finished, err := u.open(t.Context(), part)
		require.NoError(t, err)
		require.NoError(t, live.Close())
		assert.True(t, finished)
		assert.NotContains(t, u.cell(t, "SHOW CREATE TABLE a.orders"), "undo")
		u.assertWhole(t, "2")
	}
}

func TestUndoOfUnloggedDamageLeavesReplicaEqual(t *testing.T) {
	u, replica := followed(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY)", "CREATE TABLE a.log (id INT)",
		"INSERT INTO a.orders VALUES (1), (2)", "INSERT INTO a.log VALUES (1), (2)")
	cn, err := u.DB().Conn(t.Context())
	require.NoError(t, err)
	for _, statement := range []string{"SET sql_log_bin = 0", "DELETE FROM a.orders", "DELETE FROM a.log", "SET sql_log_bin = 1"} {
		require.NoError(t, conn.Exec(t.Context(), cn, statement))
	}
	require.NoError(t, cn.Close())
	notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"a"}, Replace: true})
	require.NoError(t, err, notes)
	requireApplied(t, u.Server, replica)
	for _, table := range []string{"a.orders", "a.log"} {
		assert.Equal(t, []string{"1", "2"}, loadtest.Words(t, replica, "SELECT id FROM "+table+" ORDER BY id"), table)
	}
}
