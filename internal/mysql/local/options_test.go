package local

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPathsOfAStoppedServerComeFromItsOptions(t *testing.T) {
	host, _ := os.Hostname()
	for printed, want := range map[string][3]string{
		"": {"/var/lib/mysql", "binlog", "/var/lib/mysql"},
		"--datadir=/srv/my data\n--log_bin=old\n--log-bin=/log/mysql-bin.log\n": {"/srv/my data", "/log/mysql-bin", "/srv/my data"},
		"--loose-log-bin\n--log_bin_trust_function_creators=1\n":                {"/var/lib/mysql", host + "-bin", "/var/lib/mysql"},
		"--innodb-doublewrite-dir=/fast/\n":                                     {"/var/lib/mysql", "binlog", "/fast"},
		"--innodb_doublewrite_dir=dw\n":                                         {"/var/lib/mysql", "binlog", "/var/lib/mysql/#dw"},
		"--innodb_doublewrite_dir=../dw\n":                                      {"/var/lib/mysql", "binlog", "/var/lib/dw"},
	} {
		o := parseOptions(printed)
		assert.Equal(t, want, [3]string{o.DataDir(), o.LogBin(), o.DoublewriteDir()})
	}
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, persistedFile),
		[]byte(`{"Version": 2, "mysql_static_variables": {"innodb_doublewrite_dir": {"Value": "/persisted"}}}`), 0o600))
	assert.Equal(t, "/persisted", ReadOptions(t.Context(), dir).DoublewriteDir())
}

func TestOldDataIsMovedOrDeletedWithoutKeysSettingsAndAPersonsFiles(t *testing.T) {
	data := []string{"data/auto.cnf", "data/mysql.ibd", "data/ibdata1", "data/#innodb_redo/#ib_redo1", "data/shop/t.ibd", "data/space.ibd",
		"data/db1-relay-bin.000001", "data/db1-relay-bin.index", "log/bin.000007", "log/bin.index", "undo/undo_001"}
	others := []string{"data/server-key.pem", "data/mysqld-auto.cnf", "data/dump.202401", "data/exports/a.sql", "data/lost+found/t.ibd",
		"data/.failoverd-old-1/mysql.ibd", "log/error.log", "log/other.000001", "undo/notes"}
	for _, keep := range []bool{true, false} {
		root, files := t.TempDir(), fstest.MapFS{}
		for _, name := range slices.Concat(data, others) {
			files[name] = &fstest.MapFile{Data: []byte("{}")}
		}
		require.NoError(t, os.CopyFS(root, files))
		old, err := FindOldData(Options{"datadir": root + "/data/", "log_bin": root + "/log/bin.log", "innodb_undo_directory": root + "/undo"})
		require.NoError(t, err)

		if keep {
			require.NoError(t, old.MoveAside(".aside"))
			assert.FileExists(t, root+"/data/.aside/shop/t.ibd")
			assert.FileExists(t, root+"/log/.aside/bin.000007")
		} else {
			require.NoError(t, old.Remove())
		}

		for _, name := range data {
			assert.NoFileExists(t, filepath.Join(root, name))
		}
		for _, name := range others {
			assert.FileExists(t, filepath.Join(root, name))
		}
	}
}
