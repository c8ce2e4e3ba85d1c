package haproxy_test

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/haproxy"
	"github.com/failoverd/failoverd/internal/publish"
)

func TestSyncSwitchesBackendToNewWriter(t *testing.T) {
	p := startProxy(t)
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	assert.Empty(t, connect(t, p.writes).server, "before it is told one, HAProxy has no writer")

	changes, err := p.place.Sync(t.Context(), document(&db1, db2), true)
	require.NoError(t, err)
	assert.Equal(t, []string{fmt.Sprintf("127.0.0.1:%d gets writes, backend shop_rw", db1.Port),
		fmt.Sprintf("127.0.0.1:%d gets reads, backend shop_ro", db2.Port)}, changes)
	assert.Empty(t, connect(t, p.writes).server, "a dry run changes nothing")

	_, err = p.place.Sync(t.Context(), document(&db1, db2), false)
	require.NoError(t, err)
	old, reader := connect(t, p.writes), connect(t, p.reads)
	assert.Equal(t, "db1", old.server)
	assert.Equal(t, "db2", reader.server)

	changes, err = p.place.Sync(t.Context(), document(&db2, db1), false)
	require.NoError(t, err)
	assert.Len(t, changes, 4)
	assert.True(t, old.cut(), "no old connection writes on")
	assert.True(t, reader.cut())
	assert.Equal(t, "db2", connect(t, p.writes).server)
	assert.Equal(t, "db1", connect(t, p.reads).server)

	changes, err = p.place.Sync(t.Context(), document(&db2, db1), false)
	require.NoError(t, err)
	assert.Empty(t, changes)

	last := connect(t, p.writes)
	_, err = p.place.Sync(t.Context(), document(nil, db1), false)
	require.NoError(t, err)
	assert.True(t, last.cut())
	assert.Empty(t, connect(t, p.writes).server, "nobody takes writes")
}

func TestReaderBackendFollowsPublishedReaders(t *testing.T) {
	p := startProxy(t, "reader 4", "reader 2")
	db1, db2, db3, db4 := startServer(t, "db1"), startServer(t, "db2"), startServer(t, "db3"), startServer(t, "db4")
	_, err := p.place.Sync(t.Context(), document(&db1), false)
	require.NoError(t, err)
	assert.Equal(t, "db1", connect(t, p.reads).server, "the writer is read from when no other server can be")

	_, err = p.place.Sync(t.Context(), document(&db1, db2, db3), false)
	require.NoError(t, err)
	reached := map[string]client{}
	for range 4 {
		c := connect(t, p.reads)
		reached[c.server] = c
	}
	assert.Len(t, reached, 2)
	_, err = p.place.Sync(t.Context(), document(&db1, db3, db4), false)
	require.NoError(t, err)
	assert.True(t, reached["db2"].cut())
	now := map[string]bool{}
	for range 4 {
		now[connect(t, p.reads).server] = true
	}
	assert.Equal(t, map[string]bool{"db3": true, "db4": true}, now)

	_, err = p.place.Sync(t.Context(), document(&db2, db1, db3, db4), false)
	assert.EqualError(t, err, "product shop: backend shop_ro has 2 server lines and needs 3: write this line there instead of them, "+
		"and reload HAProxy: server-template reader 3 127.0.0.1:1 disabled")
	assert.Equal(t, "db2", connect(t, p.writes).server, "the writer moves all the same")
}

func TestClientIsRedispatchedWhenReaderIsDown(t *testing.T) {
	p := startProxy(t)
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	gone := publish.Server{Host: "127.0.0.1", Port: 1}
	_, err := p.place.Sync(t.Context(), document(&db1, gone, db2), false)
	require.NoError(t, err)
	for range 4 {
		assert.Equal(t, "db2", connect(t, p.reads).server)
	}
}

// TestOrphanedSessionDoesNotBlockNewWriter is about sessions that HAProxy does not end when it is told to.
func TestOrphanedSessionDoesNotBlockNewWriter(t *testing.T) {
	t.Parallel()
	p := startProxy(t, "server-fin 1s", "server-fin 1h")
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	_, err := p.place.Sync(t.Context(), document(&db1), false)
	require.NoError(t, err)
	require.NoError(t, connect(t, p.writes).conn.Close())
	_, err = p.place.Sync(t.Context(), document(&db2), false)
	require.NoError(t, err)
	assert.Equal(t, "db2", connect(t, p.writes).server)
	changes, err := p.place.Sync(t.Context(), document(&db2), false)
	require.NoError(t, err)
	assert.Empty(t, changes)
}

// TestReloadedHAProxyHasNoWriterUntilNextSync starts a new process beside the old one, as a reload does.
func TestReloadedHAProxyHasNoWriterUntilNextSync(t *testing.T) {
	p := startProxy(t, "hard-stop-after 10s", "hard-stop-after 100ms")
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	_, err := p.place.Sync(t.Context(), document(&db1), false)
	require.NoError(t, err)
	old, before := connect(t, p.writes), p.program
	p.start("-sf", fmt.Sprint(before.PID()))
	assert.True(t, old.cut(), "the old process gives up its connections")
	require.Eventually(t, func() bool { return !before.Running() }, backendTimeout, tick)
	assert.Empty(t, connect(t, p.writes).server, "what is in the file takes no writes")
	_, err = p.place.Sync(t.Context(), document(&db2), false)
	require.NoError(t, err)
	assert.Equal(t, "db2", connect(t, p.writes).server)
}

func TestHAProxyErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	p := startProxy(t, "level admin", "level operator")
	p.place.Products["shop"] = haproxy.Backends{Writer: "shop_rw"}
	db1 := startServer(t, "db1")
	_, err := p.place.Sync(t.Context(), document(&db1), false)
	assert.ErrorContains(t, err, `the socket needs "level admin"`)
	assert.ErrorContains(t, err, "Permission denied")
	_, err = p.place.Sync(t.Context(), &publish.Document{}, false)
	assert.EqualError(t, err, "product shop: it is not in the published config, and its backends stay as they are")
	p.place.Products["shop"] = haproxy.Backends{Writer: "blog_rw"}
	_, err = p.place.Sync(t.Context(), document(&db1), false)
	assert.ErrorContains(t, err, "HAProxy has no servers in a backend blog_rw")
	p.place.Socket = "/no/such.sock"
	_, err = p.place.Sync(t.Context(), document(&db1), false)
	assert.EqualError(t, err, "HAProxy does not answer at its stats socket: dial unix /no/such.sock: connect: no such file or directory")
}

func TestExampleHAProxyConfigIsValid(t *testing.T) {
	p := startProxy(t)
	cmd := exec.CommandContext(t.Context(), p.path, "-c", "-f", "../../../deploy/haproxy.cfg")
	cmd.Env = []string{p.env}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.NotContains(t, string(out), "WARNING")
}

func TestCheckRejectsInvalidHAProxySettings(t *testing.T) {
	for why, c := range map[string]struct {
		key string
		cfg *haproxy.Config
	}{
		"": {"", &haproxy.Config{Socket: "127.0.0.1:9999", Products: map[string]haproxy.Backends{"shop": {Writer: "a", Readers: "b"},
			"blog": {Writer: "c"}, "news": {Writer: "d"}}}},
		"is neither the path of a socket nor host:port": {"socket",
			&haproxy.Config{Socket: "admin.sock"}},
		"is missing: name the backends of each product, {shop: {writer: shop_rw, readers: shop_ro}}": {"products",
			&haproxy.Config{Socket: "/a"}},
		"has no writer: give the name of a backend": {"products.shop",
			&haproxy.Config{Socket: "/a", Products: map[string]haproxy.Backends{"shop": {Readers: "b"}}}},
		`"a;b" is not the name of a backend`: {"products.shop",
			&haproxy.Config{Socket: "/a", Products: map[string]haproxy.Backends{"shop": {Writer: "a;b"}}}},
		"backend a is already one of shop: writers and readers of each product need backends of their own": {"products.shop",
			&haproxy.Config{Socket: "/a", Products: map[string]haproxy.Backends{"shop": {Writer: "a", Readers: "a"}}}},
	} {
		key, wrong := c.cfg.Check()
		assert.Equal(t, c.key, key)
		assert.Equal(t, why, wrong)
	}
}
