package differential

import (
	"fmt"
	"os"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/e2e"
)

// numbers is a table of the numbers n from 1 to last.
func numbers(last int) string {
	return fmt.Sprintf("(WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %d) SELECT n FROM s) numbers", last)
}

// filler is an expression for so many characters, which differ from row to row and from call to call.
func (h *history) filler(length int) string {
	return fmt.Sprintf("RPAD('', %d, SHA2(n + %d, 256))", length, h.IntN(1e9))
}

// createSized makes the database sized, whose tables cross the cheap constants in every seed.
func (h *history) createSized() {
	h.must("CREATE DATABASE sized",
		"CREATE TABLE sized.ledger (n INT PRIMARY KEY, u INT, v VARCHAR(2100), UNIQUE KEY (u))",
		"INSERT INTO sized.ledger SELECT n, n, "+h.filler(2000)+" FROM "+numbers(2700+h.IntN(300)),
		"CREATE TABLE sized.stock (part INT, n BIGINT, v TEXT, PRIMARY KEY (part, n))",
		"INSERT INTO sized.stock SELECT n DIV 700, n, "+h.filler(2000)+" FROM "+numbers(2900),
		"CREATE TABLE sized.sessions (id VARCHAR(2000) COLLATE latin1_swedish_ci PRIMARY KEY, n INT)",
		"INSERT INTO sized.sessions SELECT "+h.filler(2000)+", n FROM "+numbers(2000+h.IntN(200)),
		"CREATE TABLE sized.visits (n INT, v TEXT)",
		"CREATE TABLE sized.counters (n INT PRIMARY KEY, v INT)",
		"INSERT INTO sized.counters SELECT n, 0 FROM "+numbers(2*portionRows+1+h.IntN(200)),
		"CREATE TABLE sized.idle (n INT PRIMARY KEY)", "INSERT INTO sized.idle VALUES (1)")
}

// changeMegabytes makes deltas of several pieces, which all later snapshots keep. Unique values move from piece to piece.
func (h *history) changeMegabytes() {
	const some = " WHERE n % 12 < 5"
	h.must("UPDATE sized.ledger SET u = -u"+some,
		"UPDATE sized.ledger SET u = (2400 + u DIV 12 * 12) + -u % 12, v = "+h.filler(2000)+some+" AND n < 2400",
		"UPDATE sized.ledger SET v = "+h.filler(2000)+some+" AND n >= 2400",
		"DELETE FROM sized.sessions WHERE n % 20 < 11", "UPDATE sized.sessions SET id = UPPER(id) WHERE n % 100 = 19",
		"INSERT INTO sized.visits SELECT n % 50, "+h.filler(2000)+" FROM "+numbers(1100+h.IntN(200)),
		"UPDATE sized.stock SET v = 'in a delta' WHERE n = 1250", "DELETE FROM sized.stock WHERE n = 1251")
}

// changeRuns changes neighbouring rows, so that the chunks at both ends of a table are read again and one between them is kept.
func (h *history) changeRuns() {
	h.must(fmt.Sprintf("UPDATE sized.stock SET v = %s WHERE n < %d OR n > %d", h.filler(2000), 900+h.IntN(100), 2150+h.IntN(50)),
		"DELETE FROM sized.stock WHERE n % 97 = 0 AND n < 900", "INSERT INTO sized.stock VALUES (-1, 0, 'first'), (9, 0, 'last')",
		"UPDATE sized.counters SET v = v + n")
	h.changeFew()
}

// changeFew changes rows that earlier deltas hold, and others, in a new file of the binary log.
func (h *history) changeFew() {
	h.must("FLUSH BINARY LOGS")
	some := fmt.Sprintf(" WHERE n %% 401 = %d", h.IntN(400))
	h.must("UPDATE sized.ledger SET v = "+h.filler(90)+some, "DELETE FROM sized.ledger"+some+" + 1",
		"UPDATE sized.sessions SET id = LOWER(id), n = n + 1"+some, "UPDATE sized.counters SET v = v + 1"+some,
		"INSERT INTO sized.visits VALUES (1, 'twice'), (1, 'twice')")
}

// load is what only some seeds do, because it takes long. create runs before the first snapshot, and write between two others.
type load struct {
	name          string
	create, write func(*history)
	crossings     []crossing
}

const bulk = "bulk"

var loads = []load{
	{"DDL during a snapshot", func(*history) {}, (*history).alterDuringSnapshot, nil},
	{"many snapshots", (*history).createQueues, (*history).takeManySnapshots, []crossing{mostDeltas, deltasDropped}},
	{"many tables", (*history).createTenants, (*history).writeTenants, []crossing{lockStatements}},
	{bulk, (*history).createFiles, (*history).changeFiles, []crossing{ranges, packs, parts, settlements, pages}},
	{"deltas outgrow their tables", func(*history) {}, (*history).outgrow, []crossing{deltasOutgrown}},
}

// alterDuringSnapshot makes a slow snapshot put rows aside, in a file that shows only in the time of its directory. On a slow
// machine the snapshot may give way instead, or be done too early.
func (h *history) alterDuringSnapshot() {
	const reading = "SELECT COUNT(*) > 0 FROM performance_schema.metadata_locks, information_schema.PROCESSLIST " +
		"WHERE OBJECT_NAME = 'small' AND USER = 'copier' AND INFO LIKE 'SELECT%FROM `spooled`.`large`%'"
	t, spool, never := h.t, h.t.TempDir(), time.Unix(1e9, 0)
	require.NoError(t, os.Chtimes(spool, never, never))
	for attempt := 1; e2e.Must(os.Stat(spool)).ModTime().Equal(never); attempt++ {
		require.LessOrEqual(t, attempt, 8, "no snapshot put rows aside")
		h.must("DROP DATABASE IF EXISTS spooled", "CREATE DATABASE spooled",
			"CREATE TABLE spooled.large (PRIMARY KEY (n)) SELECT n, "+h.filler(8000)+" AS v FROM "+numbers(1000),
			"CREATE TABLE spooled.small (PRIMARY KEY (n)) SELECT n, "+h.filler(2000)+" AS v FROM "+numbers(500))
		h.keepPicture()
		cmd := h.command(t, "run", "--once", "--config", "slow.yaml")
		cmd.Env = append(cmd.Env, "TMPDIR="+spool)
		slow := start(t, cmd)
		slow.await(t, 20*time.Millisecond, func() bool { return holds(t, h.source, reading) })
		h.must("DROP TABLE spooled.small, spooled.large")
		<-slow.ended
		require.True(t, slow.ProcessState.Success(), slow.Stderr)
	}
}

var queues = []string{"sized.queue_by_number", "sized.queue_by_name", "sized.queue_by_both"}

func (h *history) createQueues() {
	for i, key := range []string{"n", "name", "name, n"} {
		h.must(fmt.Sprintf("CREATE TABLE %s (PRIMARY KEY (%s)) SELECT n, CONCAT('job', n) AS name, 0 AS v FROM %s", queues[i], key, numbers(300)))
	}
}

// takeManySnapshots gives each queue two small deltas a snapshot, until it has the most and is read again.
func (h *history) takeManySnapshots() {
	for round, deltas := 1, 1; deltas > 0 && round <= 3*maxDeltas; round++ {
		for _, queue := range queues {
			h.must(fmt.Sprintf("DELETE FROM %s WHERE n = %d", queue, round),
				fmt.Sprintf("UPDATE %s SET v = v + 1 WHERE n %% 9 = %d", queue, h.IntN(9)),
				fmt.Sprintf("REPLACE INTO %s VALUES (%d, 'JOB%[2]d', 0)", queue, h.IntN(round)))
		}
		h.write(pick(h.dice, h.tables...))
		h.takeSnapshotAtOnce()
		if round >= maxDeltas/2 {
			if deltas = h.newestDeltas(queues[0]); deltas >= maxDeltas || deltas == 0 {
				h.keepPicture()
			}
		}
	}
}

const tenants = 2*perLock + 1

func (h *history) createTenants() {
	h.must("CREATE DATABASE tenants")
	for i := range tenants {
		h.must(fmt.Sprintf("CREATE TABLE tenants.t%d (PRIMARY KEY (n)) ENGINE = %s SELECT %[1]d AS n", i, pick(h.dice, h.engines...)))
	}
}

func (h *history) writeTenants() {
	for range tenants {
		h.must(fmt.Sprintf("REPLACE INTO tenants.t%d VALUES (%d)", h.IntN(tenants), h.IntN(999)))
	}
}

// image is an expression for 64 kB that cannot be compressed.
func image(version int) string {
	return fmt.Sprintf("AES_ENCRYPT(REPEAT('x', 65536), CONCAT(n, '/%d'), REPEAT('i', 16))", version)
}

func (h *history) createFiles() {
	h.must("SET block_encryption_mode = 'aes-128-cbc'", "CREATE DATABASE files",
		"CREATE TABLE files.images (n INT PRIMARY KEY, v MEDIUMBLOB)",
		// No half or quarter of so many rows fills its last chunk, by which the ranges are counted.
		"INSERT INTO files.images SELECT n, "+image(0)+" FROM "+numbers(2*packBytes>>16+41+h.IntN(8)), "ANALYZE TABLE files.images")
}

// changeFiles fills the snapshot's memory for changed rows twice, with rows that are deleted and come back as they were.
// So the deltas stay small enough to be kept. A few rows change before, between and after.
func (h *history) changeFiles() {
	const batch = 8
	for version := 1; ; version++ {
		h.must(fmt.Sprintf("UPDATE files.images SET v = %s WHERE n IN (800, 900 + %d)", image(version), version),
			fmt.Sprintf("DELETE FROM files.images WHERE n = 899 + %d", version))
		if version == 3 {
			return
		}
		for from := 0; from <= changesMemory>>16+batch; from += batch {
			h.must(fmt.Sprintf("DELETE FROM files.images WHERE n > %d AND n <= %d", from, from+batch),
				fmt.Sprintf("INSERT INTO files.images SELECT n, %s FROM (SELECT n + %d AS n FROM %s) moved", image(0), from, numbers(batch)))
		}
	}
}

// outgrow adds to the deltas of two tables until these would be too large a share.
func (h *history) outgrow() {
	h.must("CREATE TABLE sized.carts (n INT PRIMARY KEY, u INT, v TEXT)", "INSERT INTO sized.carts SELECT * FROM sized.ledger WHERE n < 1500",
		"CREATE TABLE sized.tokens (id VARBINARY(2000) PRIMARY KEY, n INT)", "INSERT INTO sized.tokens SELECT * FROM sized.sessions")
	for round := range 3 {
		h.takeSnapshot()
		h.live(20)
		h.must(fmt.Sprintf("UPDATE sized.carts SET v = %s WHERE n %% 5 = %d", h.filler(2000), round),
			fmt.Sprintf("UPDATE sized.tokens SET n = n + 5 WHERE n %% 5 IN (%d, %[1]d + 1)", round))
	}
	h.takeSnapshot()
	h.keepPicture()
}
