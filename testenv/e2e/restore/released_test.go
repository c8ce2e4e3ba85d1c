package restore

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv/e2e"
)

//test:newest
func TestBackupOfTheFirstReleaseIsRestored(t *testing.T) {
	install := e2e.MySQLForBackupOf(t, 9, 7)
	dir := t.TempDir()
	require.NoError(t, released.First.Unpack(dir))
	store := filepath.Join(dir, "copies", "store")
	restore := []string{"backup", "restore", "shop", "--new", filepath.Join(dir, "server"), "--store", "file://" + store,
		"--mysqld", install.Mysqld, "--to-gtid", "77286d8f-fa74-11f1-a1f8-02fc00000001:1-262"} // between the two snapshots

	// What holds rows is never removed: the first try lacks some of them.
	rows := filepath.Join(store, "copies", "shop", "data", "20261217T234922Z-e1-915f8f", "p1-000001")
	require.NoError(t, os.Rename(rows, rows+".away"))
	code, _, errs := e2e.Run(t, restore...)
	require.Equal(t, e2e.ExitFailed, code, errs)
	assert.Contains(t, errs, "run the same command again to continue")
	require.NoError(t, os.Rename(rows+".away", rows))

	code, out, errs := e2e.Run(t, restore...)
	require.Zero(t, code, errs)
	assert.Contains(t, out, "going on with the server")
	assert.NoFileExists(t, filepath.Join(dir, "server", "restore.json"), "its password is gone with the account")
	t.Log(out)
	assert.Contains(t, out, "snapshot 20261217T234922Z-e1-915f8f")
	assert.Contains(t, out, "transactions up to", "the binary log was replayed too")
}

// The second release stored the binary log of three epochs, with two cuts.
//
//test:newest
func TestBackupOfTheSecondReleaseIsRestoredAcrossFailovers(t *testing.T) {
	install := e2e.MySQLForBackupOf(t, 9, 7)
	dir := t.TempDir()
	require.NoError(t, released.Second.Unpack(dir))
	code, out, errs := e2e.Run(t, "backup", "restore", "shop", "--new", filepath.Join(dir, "server"),
		"--store", "file://"+filepath.Join(dir, "copies", "store"), "--mysqld", install.Mysqld)
	require.Zero(t, code, errs)
	t.Log(out)
	for _, want := range []string{"20261225T095116Z-e1-2a5d99", "99 tables", "3,768 rows", "7 transactions"} {
		assert.Contains(t, out, want)
	}
}
