package follow_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
)

// TestFollowerServesWriterToLocalPrograms needs neither targets nor a cache directory.
func TestFollowerServesWriterToLocalPrograms(t *testing.T) {
	w := newWorld(t)
	dir, err := os.MkdirTemp("", "answer") // t.TempDir may be too long for a socket
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	path := filepath.Join(dir, "follow.sock")
	cfg := w.config()
	cfg.CacheDir, cfg.Listen = "", []string{path}
	stop := w.run(cfg)

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}}}
	says := func() string {
		response, err := client.Get("http://localhost/writer/shop")
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(body)
	}
	w.eventually(func() bool { return says() == "no config has arrived yet\n" }, "an answer before there is a config")
	w.feed.Set(w.render(1, "db1"))
	w.eventually(func() bool { return says() == "db1:3306" }, "the writer")
	w.feed.Set(w.render(2, "db2"))
	w.eventually(func() bool { return says() == "db2:3306" }, "the next writer")

	require.ErrorContains(t, follow.Run(t.Context(), cfg, w.logger()), "listen on "+path+": another process listens there")
	stop()
	assert.NoFileExists(t, path)
}
