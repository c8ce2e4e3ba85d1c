package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/warmth"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestCachedIndexesAreNamedAndEachRowIsReadOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a real MySQL server")
	}
	ctx, at := t.Context(), mysqltest.NewChain(t, testenv.Options{Relaxed: true, Servers: testenv.DefaultServers()[:1]}).Servers[0]
	require.NoError(t, at.ExecAll(ctx, "SET NAMES utf8mb4", "CREATE USER reader IDENTIFIED BY 'Reader-pw-1'", "GRANT SELECT ON *.* TO reader",
		"CREATE DATABASE `a-b`", "CREATE TABLE `a-b`.`größe` (id INT PRIMARY KEY, kind ENUM('z', 'a'), name VARCHAR(99) CHARSET latin1, "+
			"KEY few (kind), KEY mixed (kind, name DESC), KEY prefix (name(90)))",
		"INSERT INTO `a-b`.`größe` WITH RECURSIVE n (i) AS (SELECT 0 UNION SELECT i + 1 FROM n WHERE i < 199) "+
			"SELECT 200 * a.i + b.i, NULLIF(a.i % 3, 0), REPEAT('ä''', NULLIF(b.i % 9, 0)) FROM n a, n b", "ANALYZE TABLE `a-b`.`größe`"))
	open := func() warmth.Server {
		s, err := Open(mysql.Config{Addr: at.Addr(), Account: mysql.Account{User: "reader", Password: "Reader-pw-1"}})
		require.NoError(t, err)
		t.Cleanup(s.Close)
		return s
	}
	const grant = "GRANT PROCESS ON *.* TO 'reader'@'%'"
	_, err := open().Pool(ctx)
	require.ErrorContains(t, err, grant)
	require.NoError(t, at.Exec(ctx, grant))

	s := open()
	pool, err := s.Pool(ctx)
	require.NoError(t, err)
	require.Len(t, pool.Cached, 4)
	assert.False(t, pool.Loading)
	rowsRead := func() (n int64) {
		require.NoError(t, at.DB().QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Innodb_rows_read'").Scan(new(string), &n))
		return n
	}
	for index, pages := range pool.Cached {
		scan, err := s.Scan(ctx, index)
		if index.Name == "prefix" {
			assert.ErrorContains(t, err, "cannot walk")
			continue
		}
		require.NoError(t, err, index)
		assert.InDelta(t, pages, scan.Pages, 3, index)
		before, pieces := rowsRead(), 0
		for piece := scan.First; piece != nil && pieces < 99; pieces++ {
			piece, err = piece(ctx, 1000)
			require.NoError(t, err, index)
		}
		assert.Equal(t, 41, pieces, index)
		assert.InDelta(t, 40_000, rowsRead()-before, 1000, index)
	}

	require.NoError(t, at.Exec(ctx, "RENAME TABLE `a-b`.`größe` TO `a-b`.migrated"))
	s.(*server).names.Load().restsUntil = time.Time{}
	pool, err = s.Pool(ctx)
	require.NoError(t, err)
	assert.Contains(t, pool.Cached, warmth.Index{Database: "a-b", Table: "migrated", Name: "few"})
}
