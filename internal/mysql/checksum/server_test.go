package checksum

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/horrors"
)

func TestVerifyReportsDifferencesByTableAndKeyRange(t *testing.T) {
	l := newLab(t)
	const odd = "`v`.`o``d'd ?%s 日\\`"
	l.everywhere("CREATE TABLE v.big (id INT PRIMARY KEY, n INT)", "INSERT INTO v.big"+numbers("4000")+"SELECT n, n FROM s",
		"CREATE TABLE v.empty LIKE v.big", "CREATE TABLE v.gone LIKE v.big", "CREATE TABLE v.wider LIKE v.big",
		"CREATE TABLE "+odd+" (`a``?` VARCHAR(9) NOT NULL, b BINARY(1) NOT NULL, UNIQUE (`a``?`, b))", "INSERT INTO "+odd+" VALUES ('x', 'x')",
		"CREATE TABLE v.twins (n INT)", "INSERT INTO v.twins VALUES (1), (1)",
		"CREATE TABLE v.isam (id INT PRIMARY KEY, n INT) ENGINE = MyISAM", "INSERT INTO v.isam VALUES (1, 1)",
		"CREATE TABLE v.heap (n INT) ENGINE = MyISAM", "INSERT INTO v.heap VALUES (1)")
	l.damage("ALTER TABLE v.big ADD INDEX (n), AUTO_INCREMENT = 9000")
	assert.Equal(t, journal.DataEqual, l.compare().Result, "an index is no data")

	l.damage("UPDATE v.big SET n = 0 WHERE id IN (7, 500, 501)", "DELETE FROM v.big WHERE id BETWEEN 1000 AND 3600",
		"INSERT INTO v.big VALUES (-1, 0), (5000, 0)", "INSERT INTO v.empty"+numbers("3000")+"SELECT n, n FROM s",
		"DROP TABLE v.gone", "CREATE TABLE v.more (n INT)", "ALTER TABLE v.wider MODIFY n BIGINT",
		"UPDATE "+odd+" SET `a``?` = 'X'", "UPDATE v.twins SET n = 2", "UPDATE v.isam SET n = 2", "INSERT INTO v.heap VALUES (2)")
	got := l.compare()
	assert.Equal(t, journal.DataDiffers, got.Result)
	assert.ElementsMatch(t, []string{
		"`v`.`big`: indexes differ: only the replica has index `n` (`n`)",
		"`v`.`big`: rows differ, `id` = 7",
		"`v`.`big`: rows differ, `id` from 500 to 501",
		"`v`.`big`: rows missing, `id` from 1000 to 3600",
		"`v`.`big`: rows extra, `id` = -1",
		"`v`.`big`: rows extra, `id` = 5000",
		"`v`.`empty`: rows extra, `id` from 1 to 3000",
		"`v`.`gone`: table missing",
		"`v`.`more`: table extra",
		"`v`.`isam`: rows differ, `id` = 1",
		"`v`.`wider`: definition differs: only the master has column 2 `n` int; only the replica has column 2 `n` bigint",
		"`v`.`twins`: rows differ: no primary key; rows at the master: 2, at the replica: 2",
		"`v`.`heap`: rows differ: no primary key; rows at the master: 1, at the replica: 2",
		odd + ": rows missing, (`a``?`, `b`) = ('x', X'78')",
		odd + ": rows extra, (`a``?`, `b`) = ('X', X'78')",
	}, findings(got))
}

func TestWriteProbesAreNotCompared(t *testing.T) {
	l := newLab(t)
	defer l.everywhere("DROP DATABASE IF EXISTS failoverd")
	l.everywhere("CREATE DATABASE failoverd", "CREATE TABLE failoverd.heartbeat (watcher INT PRIMARY KEY, written INT)",
		"INSERT INTO failoverd.heartbeat VALUES (1, 1)", "CREATE TABLE v.heartbeat (id INT PRIMARY KEY)")
	l.damage("UPDATE failoverd.heartbeat SET written = 2", "INSERT INTO v.heartbeat VALUES (1)")
	assert.Equal(t, []string{"`v`.`heartbeat`: rows extra, `id` = 1"}, findings(l.compare()))
}

const (
	subtleColumns = ` (id INT PRIMARY KEY, a VARCHAR(9) DEFAULT 'a,', b VARCHAR(9) DEFAULT 'b', nothing VARCHAR(9), f FLOAT DEFAULT 16777216,
		d DOUBLE DEFAULT 0.1, j JSON, l LONGBLOB, g GEOMETRY, bits BIT(9) DEFAULT 1, at TIMESTAMP(6) NULL, hidden INT INVISIBLE)`
	subtleValues = ` SET id = %d, j = '{"a": 1}', l = REPEAT('x', 100000), g = POINT(1, 1), at = '2020-01-01'`
)

var subtleChanges = []string{"a = 'A,'", "b = 'b '", "a = 'a', b = ',b'", "nothing = ''", "nothing = 'NULL'", "f = 16777218",
	"d = 0.10000000000000002", `j = '{"a": "1"}'`, "l = CONCAT(REPEAT('x', 99999), 'y')", "g = POINT(1, 2)", "bits = 257",
	"at = '2020-01-01 00:00:00.000001'", "hidden = 0"}

func TestChecksumDetectsSmallestValueChange(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t" + subtleColumns)
	var want []string
	for i, change := range subtleChanges {
		l.everywhere(fmt.Sprintf("INSERT INTO v.t"+subtleValues, 2*i), fmt.Sprintf("INSERT INTO v.t"+subtleValues, 2*i+1))
		l.damage(fmt.Sprintf("UPDATE v.t SET %s WHERE id = %d", change, 2*i))
		want = append(want, fmt.Sprint("`v`.`t`: rows differ, `id` = ", 2*i))
	}
	assert.Equal(t, want, findings(l.compare()))
}

func TestConcurrentWritesNeitherCauseNorHideDifferences(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.hot (id INT PRIMARY KEY, n INT, cold INT)", "INSERT INTO v.hot"+numbers("1000")+"SELECT n, 0, 0 FROM s",
		"CREATE TABLE v.log (n INT)", "SET GLOBAL binlog_row_image = MINIMAL")
	defer l.at(l.master, "SET GLOBAL binlog_row_image = FULL")
	// A full row image would repair the damage.
	l.at(l.middle, "SET GLOBAL binlog_row_image = MINIMAL", "STOP REPLICA SQL_THREAD", "START REPLICA SQL_THREAD")
	l.master.DB().SetMaxIdleConns(0)
	l.master.DB().SetMaxIdleConns(8)
	l.write("UPDATE v.hot SET n = n + 1 WHERE id <= 3")
	l.write("UPDATE v.hot SET n = 1 - n WHERE id = 600", "INSERT INTO v.hot VALUES (2000, 0, 0)", "DELETE FROM v.hot WHERE id = 2000")
	l.write("INSERT INTO v.log VALUES (1)", "DELETE FROM v.log LIMIT 1")
	for range 3 {
		assert.Equal(t, journal.ComparedReplica{Server: "last", Result: journal.DataEqual}, l.compare())
	}
	l.damage("UPDATE v.hot SET cold = 1 WHERE id = 2", "INSERT INTO v.log VALUES (1)")
	got := findings(l.compare())
	require.Len(t, got, 2)
	assert.Equal(t, "`v`.`hot`: rows differ, `id` = 2", got[0])
	assert.Contains(t, got[1], "`v`.`log`: rows differ")
}

func TestVerifyReportsUnknownResultForReplicaWithStoppedApplier(t *testing.T) {
	l := newLab(t)
	l.at(l.last, "STOP REPLICA SQL_THREAD")
	defer l.at(l.last, "START REPLICA SQL_THREAD")
	l.at(l.master, "CREATE TABLE v.t (n INT)")
	assert.Equal(t, journal.ComparedReplica{Server: "last", Result: journal.DataUnknown,
		Why: "it is behind the master, and its replication is stopped"}, l.compare())
}

func TestVerifyRejectsAccountWithoutFullReadAccess(t *testing.T) {
	l := newLab(t)
	s := l.open(l.master)
	for _, revoke := range []string{"LOCK TABLES ON *.*", "SELECT ON v.*"} {
		l.everywhere("REVOKE " + revoke + " FROM checker")
		_, err := s.Check(t.Context())
		var denied *verify.DeniedError
		require.ErrorAs(t, err, &denied)
		l.everywhere(denied.Grants)
		_, err = s.Check(t.Context())
		require.NoError(t, err)
	}
}

func TestVerifyFindsNoFalseDifferencesInUnusualTables(t *testing.T) {
	testenv.Long(t)
	l := newLab(t)
	require.NoError(t, horrors.Load(t.Context(), l.master))
	assert.Equal(t, journal.ComparedReplica{Server: "last", Result: journal.DataEqual}, l.compare())
	for _, name := range horrors.Databases {
		l.at(l.master, "SET foreign_key_checks = 0", "DROP DATABASE "+sqltext.Identifier(name))
	}
}
