package haproxy_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/haproxy"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

const fleetSize = 200

// fleet is one HAProxy with the example's backends for each product. In epoch n a product's writer is servers[n%2].
type fleet struct {
	*proxy
	names   []string
	epochs  map[string]uint64
	servers [2]publish.Server
}

func startFleet(t testing.TB) *fleet {
	t.Helper()
	f := &fleet{proxy: newProxy(t), epochs: map[string]uint64{}, servers: [2]publish.Server{startServer(t, "0"), startServer(t, "1")}}
	config, backends, _ := strings.Cut(f.example(), "listen shop_rw")
	f.place.Products = map[string]haproxy.Backends{}
	for i := range fleetSize {
		name := fmt.Sprintf("p%03d", i)
		f.names, f.epochs[name] = append(f.names, name), 1
		f.place.Products[name] = haproxy.Backends{Writer: name + "_rw", Readers: name + "_ro"}
		config += strings.NewReplacer("shop", name, f.writes, f.socket(name, "rw"), f.reads, f.socket(name, "ro")).
			Replace("listen shop_rw" + backends)
	}
	f.run(config)
	return f
}

func (f *fleet) socket(product, role string) string {
	return filepath.Join(filepath.Dir(f.config), product+role)
}

// move gives products their next epoch, and returns all.
func (f *fleet) move(names ...string) map[string]publish.Product {
	for _, name := range names {
		f.epochs[name]++
	}
	products := map[string]publish.Product{}
	for name, epoch := range f.epochs {
		products[name] = publish.Product{Epoch: epoch, State: "healthy", Writer: &f.servers[epoch%2],
			Readers: []publish.Server{f.servers[(epoch+1)%2]}}
	}
	return products
}

// serves says whether a new client of the product reaches its writer.
func (f *fleet) serves(name string) bool {
	c := connect(f.t, f.socket(name, "rw"))
	defer c.leave()
	return c.server == fmt.Sprint(f.epochs[name]%2)
}

func TestOneSyncMovesWritersOfManyProducts(t *testing.T) {
	t.Parallel()
	f := startFleet(t)
	mustSync(t, f.place, &publish.Document{Products: f.move()})
	var old []client
	for _, name := range f.names {
		old = append(old, connect(t, f.socket(name, "rw")))
	}

	f.place.Products["absent"], f.epochs["absent"] = haproxy.Backends{Writer: "absent_rw"}, 1
	d := &publish.Document{Products: f.move(f.names...)}
	d.Products["p000"] = publish.Product{Epoch: 2, Writer: &publish.Server{Host: "not a name", Port: 1}}
	_, err := f.place.Sync(t.Context(), d, false)
	assert.ErrorContains(t, err, "product absent: HAProxy has no servers in a backend absent_rw")
	assert.ErrorContains(t, err, "product p000: lookup not a name")
	for i, name := range f.names[1:] {
		require.Equal(t, "1", old[i+1].server)
		require.True(t, old[i+1].cut(), name)
		require.True(t, f.serves(name), name)
		require.Equal(t, "1", connect(t, f.socket(name, "ro")).server, name)
	}
}

func TestManyBackendsPausedForSwitchoverDoNotDelayFailover(t *testing.T) {
	t.Parallel()
	f := startFleet(t)
	d := &publish.Document{Products: f.move()}
	mustSync(t, f.place, d)
	releases := make([]func(context.Context) error, 50) // more than the stats socket takes connections
	var holding sync.WaitGroup
	for i := range releases {
		holding.Go(func() {
			var err error
			releases[i], err = f.place.Hold(t.Context(), d, f.names[i])
			assert.NoError(t, err)
		})
	}
	mustSync(t, f.place, &publish.Document{Products: f.move("p199")})
	assert.True(t, f.serves("p199"))
	holding.Wait()
	for i, release := range releases {
		require.NoError(t, release(t.Context()))
		assert.True(t, f.serves(f.names[i]))
	}
}

// await starts a client every 2 ms, until one has reached each product's writer: that is first. Clients that came between two writers wait
// for HAProxy's next try, and last is when they are through too.
func (f *fleet) await(names []string) (first, last time.Duration) {
	began := time.Now()
	var clients sync.WaitGroup
	for _, name := range names {
		served, tell := context.WithCancel(f.t.Context())
		for served.Err() == nil {
			require.Less(f.t, time.Since(began), backendTimeout, "%s has its writer", name)
			clients.Go(func() {
				if f.serves(name) {
					tell()
				}
			})
			retry.Sleep(served, 2*time.Millisecond)
		}
		tell()
	}
	first = time.Since(began)
	clients.Wait()
	return first, time.Since(began)
}

// BenchmarkFleet runs a follower, and measures from a config's publication, or HAProxy's start, until new clients reach the writers.
func BenchmarkFleet(b *testing.B) {
	f := startFleet(b)
	key, err := publish.GenerateKey()
	require.NoError(b, err)
	store := objecttest.NewMemory()
	var head *publish.Head
	move := func(names ...string) {
		head, err = publish.Render(head, publish.Input{Zones: []string{}, Products: f.move(names...)}, key, time.Now())
		require.NoError(b, err)
		_, err = store.Put(b.Context(), publish.HeadKey, head.Bytes, object.Always)
		require.NoError(b, err)
	}
	move()
	ctx, stop := context.WithCancel(b.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		assert.NoError(b, follow.Run(ctx, follow.Config{Store: store, Trust: publish.Trust{key.Public()},
			CacheDir: filepath.Join(b.TempDir(), "cache"), Poll: time.Millisecond,
			Targets: []follow.Target{{HAProxy: f.place}}}, hclog.NewNullLogger()))
	})
	f.await(f.names)
	for _, c := range []struct {
		name     string
		products []string
		event    func(...string)
	}{
		{"one writer", f.names[fleetSize-1:], move},
		{"all writers", f.names, move},
		{"restart", f.names, func(...string) { f.program.Kill(); f.start() }},
	} {
		b.Run(c.name, func(b *testing.B) {
			var took, held []time.Duration
			for b.Loop() {
				<-time.After(time.Duration(len(took)%10) * 110 * time.Millisecond) // anywhere between two comparisons
				c.event(c.products...)
				first, last := f.await(c.products)
				took, held = append(took, first), append(held, last)
			}
			slices.Sort(took)
			b.ReportMetric(slices.Max(held).Seconds()*1000, "last-client-ms")
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(took[len(took)/2].Seconds()*1000, "median-ms")
			b.ReportMetric(took[len(took)-1].Seconds()*1000, "max-ms")
		})
	}
}
