package answer_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/failoverd/failoverd/internal/follow/answer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestListenAcceptsOnlyLoopbackOrUnixSocket(t *testing.T) {
	for _, good := range []string{"127.0.0.1:7481", "[::1]:7481", "127.3.2.1:1", "/run/failoverd/follow.sock"} {
		require.NoError(t, answer.CheckAddress(good), good)
	}
	for _, bad := range []string{"0.0.0.0:7481", ":7481", "10.0.0.5:7481", "[::]:7481", "127.0.0.1", "follow.sock", "",
		"/" + strings.Repeat("x", 120)} {
		require.Error(t, answer.CheckAddress(bad), bad)
	}
}

// socket is short: the path of a socket has 103 bytes at most, and t.TempDir may be longer.
func socket(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "answer")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return filepath.Join(dir, "run", "follow.sock")
}

func TestServeAnswersOnUnixSocketUntilShutdown(t *testing.T) {
	path := socket(t)
	listeners, err := answer.Listen([]string{path, "127.0.0.1:0"})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- answer.Serve(ctx, listeners, feed(t)) }()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	client := &http.Client{Transport: &http.Transport{DialContext: dial}}
	for _, url := range []string{"http://localhost/writer/shop", "http://" + listeners[1].Addr().String() + "/writer/shop"} {
		response, err := client.Get(url)
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		assert.Equal(t, "db1.example.net:3306", string(body))
		client = http.DefaultClient
	}
	waiting := make(chan error, 1)
	go func() {
		response, err := client.Get("http://" + listeners[1].Addr().String() + "/v1/config?after=1&wait=60s")
		if err == nil {
			err = response.Body.Close()
		}
		waiting <- err
	}()
	cancel()
	require.NoError(t, <-done)
	<-waiting // it does not hold up the end
	assert.NoFileExists(t, path)
	client.CloseIdleConnections()
}

func TestListenReplacesStaleSocket(t *testing.T) {
	path := socket(t)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	killed, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	require.NoError(t, err)
	killed.SetUnlinkOnClose(false)
	require.NoError(t, killed.Close())

	first, err := answer.Listen([]string{path})
	require.NoError(t, err)
	info, err := os.Stat(path)
	require.NoError(t, err)
	assert.Equal(t, os.FileMode(0o666), info.Mode().Perm(), "the application has another account")

	_, err = answer.Listen([]string{"127.0.0.1:0", path})
	require.ErrorContains(t, err, "another process listens there")
	require.NoError(t, first[0].Close())

	require.NoError(t, os.WriteFile(path, []byte("mine"), 0o600))
	_, err = answer.Listen([]string{path})
	require.ErrorContains(t, err, "no socket")
	assert.FileExists(t, path)
}
