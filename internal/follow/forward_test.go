package follow_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/publish"
)

// greeter is a server that says its name, as much as the proxy needs.
func greeter(t *testing.T, name string) publish.Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Write([]byte(name))
			_ = c.Close()
		}
	}()
	return publish.Server{Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port}
}

// TestProxyRetriesBusyPortAndFollowsConfig begins with a port that another program has.
func TestProxyRetriesBusyPortAndFollowsConfig(t *testing.T) {
	w := newWorld(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	addr := taken.Addr().String()
	cfg := w.config()
	cfg.CacheDir, cfg.Proxies = "", []proxy.Config{{Writer: addr}}
	w.run(cfg)
	publishWriter := func(epoch uint64, server publish.Server) {
		in := publish.Input{Products: map[string]publish.Product{"shop": {Epoch: epoch, State: "healthy", Writer: &server,
			Readers: []publish.Server{}}}}
		w.head, err = publish.Render(w.head, in, w.key, time.Now())
		require.NoError(t, err)
		w.feed.Set(w.head)
	}
	says := func() string {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return err.Error()
		}
		defer c.Close()
		name, _ := io.ReadAll(c)
		return string(name)
	}
	publishWriter(1, greeter(t, "first"))
	w.eventually(func() bool { return strings.Contains(w.log.String(), "is in use by another program") }, "the reason in the log")
	require.NoError(t, taken.Close())
	w.eventually(func() bool { return says() == "first" }, "the first writer")
	publishWriter(2, greeter(t, "second"))
	w.eventually(func() bool { return says() == "second" }, "the second writer")

	t.Run("and is shown before it runs", func(t *testing.T) {
		var out logBuffer
		cfg.Noop, cfg.Out = true, &out
		require.NoError(t, follow.RunOnce(t.Context(), cfg, w.logger()))
		assert.Contains(t, out.String(), addr+" for writes of shop: 127.0.0.1:")
	})
}
