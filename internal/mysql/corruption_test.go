package mysql

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestProbeShowsInnoDBsReportOfACorruptPageAfterTheRestart(t *testing.T) {
	s := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true, Servers: testenv.DefaultServers()[:1],
		Config: []string{"innodb_buffer_pool_load_at_startup = OFF"}}).Servers[0]
	ctx := t.Context()
	mysqltest.AsRoot(t, s, "SET GLOBAL read_only = OFF")
	mysqltest.AsRoot(t, s, mysqltest.GrantsAt(s)...)
	mysqltest.AsRoot(t, s, "CREATE DATABASE corrupt", "CREATE TABLE corrupt.t (id INT PRIMARY KEY, v TEXT)",
		"INSERT INTO corrupt.t WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT i, REPEAT('x', 500) FROM n")
	probe := watcherProbe(t, s, credentials)
	s.Kill()
	require.NoError(t, s.Start(ctx))
	assert.Zero(t, resurvey(t, probe).Corruption, "a crash is no corruption")

	require.NoError(t, s.Stop(ctx))
	file, err := os.OpenFile(filepath.Join(s.Dir, "data", "corrupt", "t.ibd"), os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = file.WriteAt(bytes.Repeat([]byte("bad"), 1000), 20*16384+2000)
	require.NoError(t, err)
	require.NoError(t, file.Close())
	doublewrite, err := filepath.Glob(filepath.Join(s.Dir, "data", "*.dblwr"))
	require.NoError(t, err)
	for _, name := range doublewrite { // they would mend the page
		require.NoError(t, os.Remove(name))
	}
	require.NoError(t, s.Start(ctx))
	require.Error(t, s.Exec(ctx, "SELECT SUM(LENGTH(v)) FROM corrupt.t"))
	require.Eventually(t, func() bool { return !s.Running() }, time.Minute, 10*time.Millisecond)
	require.NoError(t, s.Start(ctx))

	found := resurvey(t, probe).Corruption
	assert.Equal(t, "InnoDB has reported corrupt data (MY-011906 in its error log)", found.What)
	require.NoError(t, s.Restart(ctx))
	assert.Equal(t, found, resurvey(t, probe).Corruption, "it is the same report after another start")
}

func TestReportOfCorruptionEndsWithALaterClone(t *testing.T) {
	report := corruptionReport{logged: "2026-05-01 10:00:07.123456", code: "MY-011906"}
	for fact, c := range map[string]struct {
		clone *topology.Clone
		want  string
	}{
		"never cloned":          {nil, "07.123456"},
		"cloned before":         {&topology.Clone{State: topology.CloneCompleted, Begun: "2026-05-01 09:00:00.000"}, "07.123456"},
		"cloned since":          {&topology.Clone{State: topology.CloneCompleted, Begun: "2026-05-01 11:00:00.000"}, ""},
		"a clone did not begin": {&topology.Clone{State: topology.CloneFailed, Begun: "2026-05-01 11:00:00.000"}, "07.123456"},
	} {
		assert.Equal(t, c.want, report.since(c.clone).Report, fact)
	}
}
