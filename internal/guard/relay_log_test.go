package guard

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

func TestRelayLogIsFoundAmongOpenFilesOfMysqld(t *testing.T) {
	if _, err := os.Stat("/proc/self/fdinfo"); err != nil {
		t.Skip("needs /proc")
	}
	dir := t.TempDir()
	open := func(name string, flags byte, mode int) {
		head := append([]byte("\xfebin"), make([]byte, 19)...)
		head[4+17] = flags
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), head, 0o600))
		file, err := os.OpenFile(filepath.Join(dir, name), mode, 0)
		require.NoError(t, err)
		t.Cleanup(func() { file.Close() })
	}
	const ofARelayLog = 0x40
	open("b.000007", 0, os.O_WRONLY)
	open("in.000001", ofARelayLog, os.O_RDONLY)
	log, err := proc.openRelayLog(os.Getpid())
	require.NoError(t, err)
	require.Nil(t, log, "neither the binary log nor what the applier reads")

	open("in-channel.000009", ofARelayLog, os.O_WRONLY)
	open("in.000002", ofARelayLog, os.O_WRONLY)
	log, err = proc.openRelayLog(os.Getpid())
	require.NoError(t, err)
	defer log.file.Close()
	name, err := os.Readlink(log.procFDPath)
	require.NoError(t, err)
	assert.Equal(t, "in.000002", filepath.Base(name))
}

func TestRelayLogIsSyncedLessOftenOnlyIfLeaderReportsAsyncReplica(t *testing.T) {
	var failure error
	r := &RelayLogSyncer{Every: time.Millisecond, Leader: orders(func(api.GuardRequest) (api.GuardReply, error) {
		return api.GuardReply{NoAcker: true}, failure
	})}
	assert.Equal(t, r.Every, r.interval())
	_, _ = r.Guard(t.Context(), api.GuardRequest{})
	assert.Equal(t, nonAckerSyncInterval, r.interval())
	failure = errors.New("no leader")
	_, _ = r.Guard(t.Context(), api.GuardRequest{})
	assert.Equal(t, r.Every, r.interval())
}
