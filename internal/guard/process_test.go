package guard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFindMysqldReturnsPIDOrReportsUncertainty(t *testing.T) {
	data := t.TempDir()
	require.NoError(t, os.Chmod(data, 0o750))
	const unreadable = "cwd" // a link to itself, which even root cannot follow
	for name, c := range map[string]struct {
		program, cwd, user string
		pid                int
		doubt              bool
	}{
		"under another path":       {program: "mysqld", cwd: data + "/../" + filepath.Base(data), pid: 7},
		"another instance":         {program: "mysqld", cwd: t.TempDir()},
		"a dump in that directory": {program: "mysqldump", cwd: data},
		"a zombie":                 {program: "mysqld", cwd: "gone"},
		"it may not be inspected":  {program: "mysqld", cwd: unreadable, user: "0", doubt: true},
		"it could not write to it": {program: "mysqld", cwd: unreadable, user: "54321"},
	} {
		p := procFS(t.TempDir())
		require.NoError(t, os.Mkdir(p.path(7, ""), 0o700))
		require.NoError(t, os.WriteFile(p.path(7, "comm"), []byte(c.program+"\n"), 0o600))
		require.NoError(t, os.WriteFile(p.path(7, "status"), []byte("Name:\tx\nUid:\t0\t"+c.user+"\n"), 0o600))
		require.NoError(t, os.Symlink(c.cwd, p.path(7, "cwd")))
		pid, err := p.findMysqld(data)
		assert.Equal(t, c.pid, pid, name)
		assert.Equal(t, c.doubt, err != nil, "%s: %v", name, err)
	}
}
