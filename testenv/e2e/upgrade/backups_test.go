package upgrade

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

//test:newest
func TestBackupsOfEarlierReleasesStillRestore(t *testing.T) {
	install := e2e.MySQLForBackupOf(t, 9, 7)
	latest := released.All[len(released.All)-2:]
	for _, release := range released.All {
		for i, r := range e2e.Must(release.Restores()) {
			t.Run(fmt.Sprint(release, "-", i), func(t *testing.T) {
				if !slices.Contains(latest, release) {
					testenv.Long(t)
				}
				if slices.Contains(r.Flags, "physical") && install.AtLeast(9, 8) {
					t.Skipf("the physical base is of MySQL 9.7, and cannot be restored into %s", install.Version)
				}
				t.Parallel()
				dir := unpacked(t, release)
				code, _, errs := restoreNew(t, install, dir, r.Store, r.Flags...)
				require.Zero(t, code, errs)
				db, _ := e2e.BootRestored(t, install.Mysqld, filepath.Join(dir, "new"), "--event-scheduler=OFF")
				assert.Equal(t, r.Holds, holdings(t, db))
			})
		}
	}
}

func TestRestoreSkipsSnapshotsWithMissingDeltas(t *testing.T) {
	install := e2e.MySQLForBackupOf(t, 8, 4)
	dir := unpacked(t, released.Third)
	code, _, errs := restoreNew(t, install, dir, "damaged", "--snapshot", released.DamagedSnapshots[0])
	assert.NotZero(t, code, errs)
	assert.Contains(t, errs, "shop.orders")

	code, out, errs := restoreNew(t, install, dir, "damaged")
	require.Zero(t, code, errs)
	assert.Contains(t, out+errs, released.DamagedSnapshots[1])
	db, stop := e2e.BootRestored(t, install.Mysqld, filepath.Join(dir, "new"))
	var paid, customers int
	require.NoError(t, db.QueryRowContext(t.Context(), "SELECT SUM(paid), (SELECT COUNT(*) FROM shop.customers) FROM shop.orders").
		Scan(&paid, &customers))
	assert.Equal(t, []int{2858, 2}, []int{paid, customers})
	stop()

	require.NoError(t, os.RemoveAll(filepath.Join(dir, "new")))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "damaged", "copies", "shop", "binlog")))
	code, _, errs = restoreNew(t, install, dir, "damaged")
	assert.NotZero(t, code, "without the binary log there is no way around: %s", errs)
}

// unpacked returns a directory with the stores of a release.
func unpacked(t *testing.T, release released.Release) string {
	dir, err := os.MkdirTemp("", "released") // short, for a socket's path
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, release.Unpack(dir))
	return filepath.Join(dir, "copies")
}

func restoreNew(t *testing.T, install testenv.Install, dir, store string, flags ...string) (code int, out, errs string) {
	if at := slices.Index(flags, "--identity"); at >= 0 {
		flags[at+1] = filepath.Join(dir, flags[at+1])
	}
	return e2e.Run(t, append([]string{"backup", "restore", "shop", "--new", filepath.Join(dir, "new"), "--mysqld", install.Mysqld,
		"--store", "file://" + filepath.Join(dir, store)}, flags...)...)
}

// holdings describes a server as released.Restore.Holds does.
func holdings(t *testing.T, db *sql.DB) string {
	ctx := t.Context()
	var gtids string // first, for MySQL logs a transaction when it opens a MEMORY table after a start
	require.NoError(t, db.QueryRowContext(ctx, "SELECT @@gtid_executed").Scan(&gtids))
	found, err := db.QueryContext(ctx, `SELECT table_schema, table_name, (table_schema, table_name) IN
 (SELECT table_schema, table_name FROM information_schema.columns WHERE data_type = 'json') FROM information_schema.tables
 WHERE table_type = 'BASE TABLE' AND table_schema NOT IN ('mysql', 'sys', 'performance_schema')
 ORDER BY CONCAT(table_schema, ?, table_name, ?)`,
		"`.`", "`")
	require.NoError(t, err)
	defer found.Close()
	var tables, rows int64
	var checksums strings.Builder
	for ; found.Next(); tables++ {
		var database, name string
		var hasJSON bool
		var count, checksum int64
		require.NoError(t, found.Scan(&database, &name, &hasJSON))
		table := sqltext.Identifier(database, name)
		// In this order, as it was recorded: the checksum of an ARCHIVE table is 0 until the table has been read.
		require.NoError(t, db.QueryRowContext(ctx, "CHECKSUM TABLE "+table).Scan(&name, &checksum))
		require.NoError(t, db.QueryRowContext(ctx, "SELECT COUNT(*) FROM "+table).Scan(&count))
		if rows += count; !hasJSON {
			fmt.Fprintf(&checksums, "%s\t%d\n", name, checksum)
		}
	}
	require.NoError(t, found.Err())
	cksum := exec.CommandContext(ctx, "cksum")
	cksum.Stdin = strings.NewReader(checksums.String())
	sum := strings.Fields(string(e2e.Must(cksum.Output())))[0]
	return fmt.Sprintf("%d tables, %d rows, sum %s, GTIDs %s", tables, rows, sum, strings.ReplaceAll(gtids, "\n", ""))
}
