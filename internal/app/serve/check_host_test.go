package serve

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
)

func TestHostCheckAcceptsABusyPortAndNamesWhatCannotWork(t *testing.T) {
	running, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer running.Close()
	dir := t.TempDir()
	p := &Service{cfg: config.Config{Data: filepath.Join(dir, "new", "data"), Raft: config.Raft{Bind: running.Addr().String()},
		API: config.API{Bind: "127.0.0.1:0"}}}
	assert.NoError(t, p.CheckHost())
	assert.NoDirExists(t, filepath.Join(dir, "new"), "a check changes nothing")

	marked := &Service{cfg: config.Config{Data: t.TempDir()}}
	require.NoError(t, os.Symlink(bootstrapFile, filepath.Join(marked.cfg.Data, bootstrapFile))) // a loop, which not even root can write
	assert.NoError(t, marked.CheckHost(), "the marker of the first start need not be writable")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "new"), nil, 0o600))
	p.cfg.API.Checks = "127.0.0.1:70000"
	err = p.CheckHost()
	assert.ErrorContains(t, err, "data: cannot write to "+p.cfg.Data)
	assert.ErrorContains(t, err, "api.checks: ")
}
