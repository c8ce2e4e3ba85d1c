package serve

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/views"
)

// other is another watcher with some products, and what was asked of it.
type other struct {
	*peerClient
	mu                 sync.Mutex
	connections, bytes int
	requests           []string
}

// counted counts what a watcher answers.
type counted struct {
	http.ResponseWriter
	o *other
}

func (c counted) Write(p []byte) (int, error) {
	c.o.mu.Lock()
	c.o.bytes += len(p)
	c.o.mu.Unlock()
	return c.ResponseWriter.Write(p)
}

func newOther(t *testing.T, change func(*http.Request), products ...string) *other {
	t.Helper()
	b := apitest.New()
	for _, name := range products {
		b.AddShop(name)
		b.See(name, apitest.HealthyViews(name)...)
	}
	o := &other{}
	handler := apitest.NewHandler(b, apitest.Options{Now: b.Now})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.mu.Lock()
		o.requests = append(o.requests, r.URL.RawQuery)
		o.mu.Unlock()
		change(r)
		handler.ServeHTTP(counted{w, o}, r)
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			o.mu.Lock()
			o.connections++
			o.mu.Unlock()
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	o.peerClient = &peerClient{cfg: config.Config{ID: "w1", Watchers: []config.Watcher{{ID: "w2", API: server.URL}}}, client: server.Client(),
		check:   func(*tls.ConnectionState) error { return nil },
		answers: map[string]views.Baseline{},
		own:     func(string, string) *topology.Facts { return nil }}
	return o
}

func asIs(*http.Request) {}

// TestPeerClientDrainsResponsesToReuseConnections: each request made a new connection, with
// a TLS handshake that costs more than the answer.
func TestPeerClientDrainsResponsesToReuseConnections(t *testing.T) {
	o := newOther(t, asIs, "shop", "blog", "forum", "wiki")
	for range 10 {
		for _, products := range [][]string{nil, {"shop"}, {"shop", "blog"}} {
			_, err := o.Views(t.Context(), "w2", products, len(products) > 0)
			require.NoError(t, err)
		}
		_, err := o.Views(t.Context(), "w2", []string{"unheard-of"}, false)
		require.Error(t, err)
	}
	assert.Equal(t, 1, o.connections)
}

func TestPeerResponsesOmitUnchangedServerFacts(t *testing.T) {
	o := newOther(t, asIs, "shop", "blog")
	first, err := o.Views(t.Context(), "w2", nil, false)
	require.NoError(t, err)
	whole := o.bytes
	second, err := o.Views(t.Context(), "w2", nil, false)
	require.NoError(t, err)
	assert.Equal(t, factsOf(first), factsOf(second))
	assert.Less(t, o.bytes-whole, whole/2)

	o.answers["w2"] = views.Baseline{ID: "of another process"}
	third, err := o.Views(t.Context(), "w2", nil, false)
	require.NoError(t, err)
	assert.Equal(t, factsOf(first), factsOf(third))
}

func TestHighWaterMarksAreBatchedOnlyIfAllPeersSupportIt(t *testing.T) {
	o := newOther(t, asIs, "shop")
	assert.False(t, o.supportBatchedMarks([]string{"w2"}), "it has not answered yet")
	_, err := o.Views(t.Context(), "w2", nil, false)
	require.NoError(t, err)
	assert.True(t, o.supportBatchedMarks([]string{"w2"}))
	assert.False(t, o.supportBatchedMarks([]string{"w2", "w3"}))

	earlier := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("[]")) }))
	defer earlier.Close()
	o.cfg.Watchers[0].API = earlier.URL
	_, err = o.Views(t.Context(), "w2", nil, false)
	require.NoError(t, err)
	assert.False(t, o.supportBatchedMarks([]string{"w2"}), "it was set back to an earlier release")
}

// factsOf are those of all servers, by product and name.
func factsOf(views []topology.View) map[string]*topology.Facts {
	out := map[string]*topology.Facts{}
	for _, v := range views {
		for name, s := range v.Sightings {
			out[v.Product+" "+name] = s.Facts
		}
	}
	return out
}

func TestPeerClientFallsBackToPerProductRequestsForOldWatchers(t *testing.T) {
	o := newOther(t, func(r *http.Request) { // it takes the first product and knows nothing of answers before
		query := r.URL.Query()
		query.Del("after")
		if query.Has("product") {
			query.Set("product", query.Get("product"))
		}
		r.URL.RawQuery = query.Encode()
	}, "shop", "blog", "forum")
	views, err := o.Views(t.Context(), "w2", []string{"shop", "blog", "forum"}, true)
	require.NoError(t, err)
	assert.Len(t, views, 3)
	for range 2 {
		views, err = o.Views(t.Context(), "w2", nil, false)
		require.NoError(t, err)
		require.Len(t, views, 3)
		assert.NotNil(t, views[0].Sightings["db1"].Facts)
	}
}
