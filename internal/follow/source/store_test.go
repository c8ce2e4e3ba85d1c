package source

import (
	"context"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// site is a store, one watcher behind a network in memory, and web servers of one product.
type site struct {
	t        *testing.T
	key      publish.PrivateKey
	head     *publish.Head
	store    *objecttest.Memory
	feed     *publish.Feed
	server   *http.Server
	accepted chan net.Conn
	closed   chan struct{}

	requests          atomic.Int64 // of the store
	leaderless, muted atomic.Bool
}

func newSite(t *testing.T) *site {
	t.Helper()
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	s := &site{t: t, key: key, store: objecttest.NewMemory(), feed: publish.NewFeed(), accepted: make(chan net.Conn),
		closed: make(chan struct{})}
	s.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
		s.requests.Add(1)
		if strings.HasPrefix(call.Key, publish.ProductsPrefix) { // as with a policy for config.json alone
			return objecttest.Fault{Err: syscall.EACCES}
		}
		return objecttest.Fault{}
	})
	s.feed.HeartbeatWhile(func() bool { return !s.leaderless.Load() })
	s.feed.Set(s.publish())
	s.server = &http.Server{Handler: s.feed}
	go func() { _ = s.server.Serve(s) }()
	t.Cleanup(func() { s.server.Close() })
	return s
}

func (s *site) Addr() net.Addr { return &net.TCPAddr{} }
func (s *site) Close() error   { close(s.closed); return nil }

func (s *site) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *site) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case s.accepted <- mutable{far, &s.muted}:
		return near, nil
	case <-s.closed:
		return nil, syscall.ECONNREFUSED
	}
}

// mutable is a watcher's connection. While it is muted, nothing arrives and nothing breaks, as when the watcher is frozen or cut off.
type mutable struct {
	net.Conn
	muted *atomic.Bool
}

func (m mutable) Write(p []byte) (int, error) {
	if m.muted.Load() {
		return len(p), nil
	}
	return m.Conn.Write(p)
}

// publish puts the next config into the store alone.
func (s *site) publish() *publish.Head {
	epoch := uint64(1)
	if s.head != nil {
		epoch += s.head.Document.Version
	}
	head, err := publish.Render(s.head, publish.Input{Products: map[string]publish.Product{"shop": {Epoch: epoch, State: "healthy"}}},
		s.key, time.Now())
	require.NoError(s.t, err)
	_, err = s.store.Put(s.t.Context(), publish.HeadKey, head.Bytes, object.Always)
	require.NoError(s.t, err)
	s.head = head
	return head
}

func (s *site) webServers(count int) (all []*Source) {
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	for range count {
		web, err := New(Config{Stores: map[string]object.Store{"store": s.store}, Poll: time.Second, Products: []string{"shop"},
			Endpoints: func() []string { return []string{"http://watcher"} }, Client: &http.Client{Transport: &http.Transport{DialContext: s.dial}},
			Trust: func() (publish.Trust, error) { return publish.Trust{s.key.Public()}, nil }}, hclog.NewNullLogger())
		require.NoError(s.t, err)
		running.Go(func() { web.Run(s.t.Context()) })
		all = append(all, web)
	}
	return all
}

// Three watchers and a dump service make about 2,400 requests an hour of the 10,000 that a product may cost.
func TestWebServersPollStoreRarelyWhileWatcherHasLeader(t *testing.T) {
	onOneProcessor(t, func(t *testing.T) {
		s := newSite(t)
		s.webServers(50)
		time.Sleep(time.Minute)
		before := s.requests.Load()
		time.Sleep(12 * time.Minute)
		hourly := 5 * (s.requests.Load() - before)
		t.Logf("%d requests an hour", hourly)
		assert.Less(t, hourly, int64(4000))
		assert.Greater(t, hourly, int64(2000), "the store is still read")
	})
}

func TestNewConfigArrivesFromStoreWithinTwoSecondsWithoutWatchers(t *testing.T) {
	for name, lose := range map[string]func(*site){
		"dead":              func(s *site) { s.server.Close() },
		"frozen or cut off": func(s *site) { s.muted.Store(true) },
		"without a leader":  func(s *site) { s.leaderless.Store(true) },
		"behind the store":  func(s *site) { s.publish(); time.Sleep(3 * slowPollInterval) },
		"of an old release": func(s *site) { s.feed.HeartbeatWhile(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			onOneProcessor(t, func(t *testing.T) {
				s := newSite(t)
				webs := s.webServers(5)
				time.Sleep(10*time.Second + time.Millisecond) // just after a heartbeat
				lose(s)
				for range 30 {
					want := s.publish().Document.Version
					time.Sleep(2 * time.Second)
					for _, web := range webs {
						require.Equal(t, want, web.Head().Document.Version)
					}
				}
			})
		})
	}
}

// onOneProcessor is synctest.Test. The race detector crashes when many timers of a bubble fire on several processors (Go issue 78156).
func onOneProcessor(t *testing.T, test func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}

func TestConfigThatArrivesAtShutdownIsCached(t *testing.T) {
	s := newSite(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var web *Source
	cfg := Config{CacheDir: t.TempDir(), Poll: time.Second, Client: &http.Client{},
		Trust: func() (publish.Trust, error) { return publish.Trust{s.key.Public()}, nil },
		Endpoints: func() []string {
			stop()
			require.NoError(t, web.offer(s.head.Bytes, "store"))
			return nil
		}}
	web, err := New(cfg, hclog.NewNullLogger())
	require.NoError(t, err)
	web.Run(ctx)
	next, err := New(cfg, hclog.NewNullLogger())
	require.NoError(t, err)
	assert.NotNil(t, next.Head())
}
