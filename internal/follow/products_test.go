package follow_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/publish"
)

// blog adds a second product, of that epoch, to what is published.
func (w *world) blog(epoch uint64) *publish.Head {
	w.t.Helper()
	in := publish.Input{Products: map[string]publish.Product{"blog": {Epoch: epoch, State: "healthy",
		Writer: &publish.Server{Host: "db9", Port: 3306}}}}
	head, err := publish.Render(w.head, in, w.key, time.Now())
	require.NoError(w.t, err)
	w.head = head
	return head
}

// TestFollowerOfOneProductReceivesNoOtherProducts hears of no other, from the watchers and from the store.
func TestFollowerOfOneProductReceivesNoOtherProducts(t *testing.T) {
	for _, from := range []string{"watcher", "store", "store without documents of products"} {
		t.Run(from, func(t *testing.T) {
			w := newWorld(t)
			w.feed.SignWith(w.key)
			shelf := publish.NewProductFiles(w.store, w.key, nil)
			announce := func(head *publish.Head) {
				w.feed.Set(head)
				if from == "store" {
					require.NoError(t, shelf.Store(t.Context(), head))
				} else {
					w.put(head)
				}
			}
			cfg := w.config(w.target())
			cfg.Products = []string{"shop"}
			if from == "watcher" {
				cfg.Store = nil
			} else {
				cfg.Endpoints = nil
			}
			w.render(1, "db1")
			announce(w.blog(1))
			watcher := w.watch(cfg)
			head, err := watcher.Next(t.Context(), nil)
			require.NoError(t, err)
			assert.Equal(t, []string{"shop"}, slices.Collect(maps.Keys(head.Document.Products)))

			announce(w.blog(2))
			announce(w.render(2, "db2"))
			for head.Document.Products["shop"].Epoch < 2 {
				head, err = watcher.Next(t.Context(), head)
				require.NoError(t, err)
				assert.NotContains(t, head.Document.Products, "blog")
			}
			assert.Equal(t, "db2", head.Document.Products["shop"].Writer.Host)
		})
	}
}

// TestFollowerLogsUnpublishedProduct: the name may be wrong, and a person is to hear of it.
func TestFollowerLogsUnpublishedProduct(t *testing.T) {
	w := newWorld(t)
	w.put(w.render(1, "db1"))
	cfg := w.config(w.target())
	cfg.Endpoints, cfg.Products = nil, []string{"shp"}
	w.run(cfg)
	w.eventually(func() bool { return strings.Contains(w.log.String(), "nothing is published for: shp") }, "it says so")
	assert.Empty(t, w.read("web.conf"))
	cfg.Products = []string{"shop", "shop"}
	_, err := follow.NewSource(cfg, w.logger())
	assert.ErrorContains(t, err, "products[1]: is empty, or there twice")
}

// TestLargeConfigArrivesAsDelta: what the watcher sends is a fraction of it, and the copy on the disk is the whole.
func TestLargeConfigArrivesAsDelta(t *testing.T) {
	w := newWorld(t)
	many := publish.Input{Products: map[string]publish.Product{}}
	for i := range 500 {
		many.Products[fmt.Sprintf("shop%d", i)] = publish.Product{Epoch: 1, State: "healthy", Writer: &publish.Server{Host: "db", Port: 3306}}
	}
	head, err := publish.Render(w.render(1, "db1"), many, w.key, time.Now())
	require.NoError(t, err)
	w.head = head
	w.feed.Set(head)
	var changes atomic.Int32 // answers that had no more
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w.feed.ServeHTTP(rw, r)
		if rw.Header().Get("Content-Encoding") == publish.DeltaEncoding {
			changes.Add(1)
		}
	}))
	t.Cleanup(server.Close)
	cfg := w.config(w.target())
	cfg.Store, cfg.Endpoints = nil, []string{server.URL}
	stop := w.run(cfg)
	defer stop() // before its watcher
	w.eventuallyReads("web.conf", "writer=db1:3306\n")
	for epoch := uint64(2); changes.Load() == 0; epoch++ { // the watcher needs a moment to prepare for the next one
		writer := fmt.Sprintf("db%d", epoch)
		w.feed.Set(w.render(epoch, writer))
		w.eventuallyReads("web.conf", "writer="+writer+":3306\n")
	}
	w.eventually(func() bool { return w.read("cache/config.json") == string(w.head.Bytes) }, "the copy is the whole")
}
