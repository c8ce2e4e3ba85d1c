package objecttest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
)

// ConformUnderFaults is the part of the suite for a store on the network. It puts a proxy before addr, which spoils every second request.
// newStore returns an empty store at the proxy's address. throttle answers as the vendor does to too many requests.
func ConformUnderFaults(t *testing.T, addr string, throttle http.HandlerFunc, newStore func(t *testing.T, addr string) object.Store) {
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", addr }}
	behind := func(t *testing.T, fault http.HandlerFunc) object.Store {
		var requests atomic.Int32
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // a short one fails at the store
			r.Body = io.NopCloser(bytes.NewReader(body))
			if requests.Add(1)%2 == 1 {
				fault(w, r)
			} else {
				forward.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(proxy.Close)
		return newStore(t, proxy.Listener.Addr().String())
	}
	t.Run("throttling only delays", func(t *testing.T) {
		s := behind(t, throttle)
		_, err := s.Put(t.Context(), "key", []byte("one"), object.IfAbsent)
		require.NoError(t, err)
		entries, err := s.List(t.Context(), "")
		require.NoError(t, err)
		assert.Len(t, entries, 1)
	})
	t.Run("a write whose answer is lost is done once", func(t *testing.T) {
		s := behind(t, func(_ http.ResponseWriter, r *http.Request) {
			forward.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		})
		cond := object.IfAbsent
		for _, body := range []string{"one", "two"} {
			_, err := s.Put(t.Context(), "key", []byte(body), cond)
			require.ErrorIs(t, err, object.ErrConflict, "the repetition keeps its condition")
			o, err := s.Get(t.Context(), "key")
			require.NoError(t, err)
			require.Equal(t, body, string(o.Body))
			cond = object.IfMatch(o.ETag)
		}
	})
}
