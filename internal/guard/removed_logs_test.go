package guard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

// writtenLogs is a data directory whose binary log this process writes, as a mysqld would.
type writtenLogs struct {
	t     *testing.T
	dir   string
	index string
}

func newWrittenLogs(t *testing.T) writtenLogs {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	l := writtenLogs{t: t, dir: dir}
	l.index = l.path("binlog.000006") + "\n" + l.path("binlog.000007") + "\n"
	log := string(replication.BinLogFileHeader) + string(make([]byte, 100))
	for name, text := range map[string]string{"auto.cnf": "[auto]\nserver-uuid=0a000000-0000-4000-8000-00000000000a\n",
		"binlog.000006": log, "binlog.000007": log, "binlog.index": l.index} {
		require.NoError(t, os.WriteFile(l.path(name), []byte(text), 0o600))
	}
	for _, name := range []string{"binlog.000007", "binlog.index"} {
		file, err := os.OpenFile(l.path(name), os.O_RDWR, 0)
		require.NoError(t, err)
		t.Cleanup(func() { file.Close() })
	}
	return l
}

func (l writtenLogs) path(name string) string { return filepath.Join(l.dir, name) }

func (l writtenLogs) remove(names ...string) {
	for _, name := range names {
		require.NoError(l.t, os.Remove(l.path(name)))
	}
}

// look is one round of the guard. It returns what that reports, and the files that are there afterwards.
func (l writtenLogs) look() (removed api.Removal, names []string) {
	found := proc.logsOf(os.Getpid())
	proc.keepNames(l.dir, found, hclog.NewNullLogger())
	disks, _ := proc.measureDisks(l.dir, found)
	for _, disk := range disks {
		removed = max(removed, disk.Removed)
	}
	entries, err := os.ReadDir(l.dir)
	require.NoError(l.t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return removed, names
}

func TestGuardSeesThatTheNumbersWentBack(t *testing.T) {
	l := newWrittenLogs(t)
	require.NoError(t, os.WriteFile(l.path("binlog.index"), []byte(l.path("binlog.000900")+"\n"+l.index), 0o600))

	removed, _ := l.look()

	assert.Equal(t, api.LogsRenumbered, removed)
}

func TestGuardKeepsTheNameOfARemovedLog(t *testing.T) {
	current := []string{"auto.cnf", "binlog.000007", "binlog.index"}
	for name, c := range map[string]struct {
		do      func(writtenLogs)
		removed api.Removal
		left    []string
	}{
		"nothing is removed": {func(writtenLogs) {}, api.NoLogRemoved, []string{"auto.cnf", "binlog.000006", "binlog.000007", "binlog.index"}},
		"an earlier log":     {func(l writtenLogs) { l.remove("binlog.000006") }, api.EarlierLogsRemoved, current},
		"all logs":           {func(l writtenLogs) { l.remove("binlog.000006", "binlog.000007") }, api.CurrentLogRemoved, current},
		"and the index": {func(l writtenLogs) { l.remove("binlog.000006", "binlog.000007", "binlog.index") },
			api.CurrentLogRemoved, current},
		"all logs are moved": {func(l writtenLogs) {
			l.remove("binlog.000006")
			require.NoError(l.t, os.Rename(l.path("binlog.000007"), filepath.Join(l.t.TempDir(), "binlog.000007")))
		}, api.CurrentLogRemoved, current},
		"the whole directory": {func(l writtenLogs) { l.remove("auto.cnf", "binlog.000006", "binlog.000007", "binlog.index") },
			api.NoLogRemoved, nil},
	} {
		t.Run(name, func(t *testing.T) {
			l := newWrittenLogs(t)
			c.do(l)

			for range 2 { // the second round meets what the first has made
				removed, left := l.look()
				assert.Equal(t, c.removed, removed)
				assert.Equal(t, c.left, left)
			}

			if c.left != nil {
				index, err := os.ReadFile(l.path("binlog.index"))
				require.NoError(t, err)
				assert.Equal(t, l.index, string(index), "MySQL reads the index by its name at the next rotation")
			}
		})
	}
}
