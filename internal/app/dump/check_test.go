package dump

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDrillServerCheckLeavesNothingBehind(t *testing.T) {
	var s Setup
	s.cfg.Drill.Dir, s.cfg.Drill.Mysqld = filepath.Join(t.TempDir(), "drills"), filepath.Join(t.TempDir(), "missing-mysqld")
	assert.ErrorContains(t, s.checkDrillServer(t.Context()), "missing-mysqld")
	assertEmptyDir(t, s.cfg.Drill.Dir)

	s.cfg.Drill.Mysqld = findMysqld(t)
	require.NoError(t, s.checkDrillServer(t.Context()))
	assertEmptyDir(t, s.cfg.Drill.Dir)
}
