package systemd

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFileStoreKeepsMoreFilesThanOneMessageHolds(t *testing.T) {
	path := "@" + filepath.Base(filepath.Dir(t.TempDir()))
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path})
	require.NoError(t, err)
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	store := OpenFileStore()
	require.NotNil(t, store)
	assert.Nil(t, OpenFileStore(), "a child process finds none")

	last, writer, err := os.Pipe()
	require.NoError(t, err)
	defer last.Close()
	var files []*os.File
	for range maxFDsPerMessage {
		files = append(files, last)
	}
	kept := make(chan error)
	go func() { kept <- store.Keep([]byte("state"), append(files, writer)) }()
	receive := func(want string) int {
		message, rights := make([]byte, 100), make([]byte, 100)
		n, rightsLen, _, _, err := manager.ReadMsgUnix(message, rights)
		require.NoError(t, err)
		require.Equal(t, want, string(message[:n]))
		messages, err := syscall.ParseSocketControlMessage(rights[:rightsLen])
		require.NoError(t, err)
		fds, err := syscall.ParseUnixRights(&messages[0])
		require.NoError(t, err)
		require.Len(t, fds, 1)
		return fds[0]
	}
	parcel := receive("FDSTORE=1\nFDNAME=handover")
	defer syscall.Close(parcel)
	require.NoError(t, syscall.Close(receive("BARRIER=1")))
	require.NoError(t, <-kept)
	require.NoError(t, writer.Close())

	var next FileStore
	require.NoError(t, next.receiveFiles(parcel))
	assert.Equal(t, "state", string(next.State))
	require.Len(t, next.Files, maxFDsPerMessage+1)
	_, err = next.Files[maxFDsPerMessage].WriteString("still open")
	require.NoError(t, err)
	for _, f := range next.Files {
		require.NoError(t, f.Close())
	}
	got, err := io.ReadAll(last)
	require.NoError(t, err)
	assert.Equal(t, "still open", string(got))
}
