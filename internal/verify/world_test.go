package verify

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// world is a leader, a master m and a doubted replica r, with one table of one row. A chunk takes a second to read.
// The tests with real servers are in mysql/checksum.
type world struct {
	*Service
	t      *testing.T
	resign context.CancelFunc

	mu    sync.Mutex
	state *journal.State
	shown *journal.State // a copy, until the next change
	facts map[string]topology.Facts
	// hot changes the row between any two reads, unless it is locked.
	hot, damaged, locked bool
	version              int
	lag, lagUnderLock    time.Duration
	lockLost             error
	locks                []time.Duration
	// objects fills in a server's catalog.
	objects func(server string, c *Catalog)
	only    *journal.Part
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, state: journal.New(), facts: map[string]topology.Facts{"m": {UUID: "m", ServerID: 1},
			"r": {UUID: "r", ServerID: 2, Link: &topology.Link{SourceAddr: "m:1", SourceUUID: "m"}}}}
		w.state.Products["shop"] = &journal.Product{Chain: topology.Chain{Product: "shop", Epoch: 1, Servers: []topology.Server{
			{Name: "m", Host: "m", Port: 1, Seat: topology.Master},
			{Name: "r", Host: "r", Port: 1, Seat: topology.Candidate, Doubt: &topology.Suspicion{Why: "a filter"}}}}}
		w.Service = &Service{Watcher: w, Logger: hclog.NewNullLogger(), Open: func(s topology.Server) Server { return fake{w: w, name: s.Name} }}
		ctx, resign := context.WithCancel(t.Context())
		w.resign = resign
		var wg sync.WaitGroup
		defer wg.Wait()
		defer resign()
		wg.Go(func() { w.Run(ctx) })
		synctest.Wait()
		test(t, w)
	})
}

// verify makes a change in the midst of a comparison, and returns the product after its end.
func (w *world) verify(meanwhile func(*journal.Product)) *journal.Product {
	_, started, err := w.Start(w.t.Context(), w.State().Products["shop"], Request{Timeout: 10 * time.Second, Only: w.only})
	require.NoError(w.t, err)
	require.True(w.t, started)
	time.Sleep(550 * time.Millisecond)
	if meanwhile != nil {
		w.change(meanwhile)
	}
	for w.Running("shop") != nil {
		time.Sleep(time.Second)
	}
	return w.State().Products["shop"]
}

func (w *world) change(do func(*journal.Product)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do(w.state.Products["shop"])
	w.shown = nil
}

// State is read-only, as a watcher's is.
func (w *world) State() *journal.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shown == nil {
		w.shown = w.state.Clone()
	}
	return w.shown
}

func (w *world) Case(context.Context, string, bool) (topology.Case, error) {
	view := topology.View{Sightings: map[string]topology.Sighting{}}
	w.mu.Lock()
	for name, f := range w.facts {
		view.Sightings[name] = topology.Sighting{Server: name, Contact: topology.Answered, Facts: &f}
	}
	w.mu.Unlock()
	return topology.Case{Chain: w.State().Products["shop"].Chain, Watchers: 1, Views: []topology.View{view}}, nil
}

func (w *world) Propose(_ context.Context, c journal.Command) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shown = nil
	c.Format = journal.Format
	return 0, w.state.Apply(1, c.Encode())
}

type fake struct {
	Server
	w    *world
	name string
}

func (f fake) Close()                                              {}
func (f fake) Check(context.Context) (string, error)               { return f.name, nil }
func (f fake) Position(context.Context) (gtidset.Set, error)       { return gtidset.Set{}, nil }
func (f fake) Bound(context.Context, Table, Key, int) (Key, error) { return nil, nil }
func (f fake) Row(context.Context, Table, Key) (Sum, error)        { return Sum{1, f.hash()}, nil }

func (f fake) Catalog(context.Context) (Catalog, error) {
	c := Catalog{Objects: map[string]Object{}, Places: map[Name]bool{{Database: "shop"}: true, {"shop", "t"}: true}}
	f.w.change(func(*journal.Product) {
		if f.w.objects != nil {
			f.w.objects(f.name, &c)
		}
	})
	return c, nil
}

func (f fake) Source(_ context.Context, o Object) (Source, error) {
	return Source{Comparable: f.name, Create: "CREATE " + o.String()}, nil
}

func (f fake) Tables(context.Context) (map[Name]Listing, error) {
	return map[Name]Listing{{"shop", "t"}: {}}, nil
}

func (f fake) Describe(ctx context.Context, name Name) (Table, error) {
	return Table{Name: name, Definition: []string{"id"}, Key: []Column{{Name: "id"}}}, ctx.Err()
}

func (f fake) Await(ctx context.Context, _ gtidset.Set) (bool, error) {
	lag := f.w.lag
	if f.w.locked {
		lag += f.w.lagUnderLock
	}
	retry.Sleep(ctx, min(lag, MaxLockTime))
	return lag < MaxLockTime, ctx.Err()
}

func (f fake) Sum(ctx context.Context, _ Table, _ Range, _ int) (Sum, error) {
	retry.Sleep(ctx, time.Second)
	return Sum{1, f.hash()}, ctx.Err()
}

func (f fake) Rows(context.Context, Table, Range, int) ([]Row, error) {
	return []Row{{Key{{"1", "1"}}, f.hash()}}, nil
}

func (f fake) Lock(context.Context, Table, Key) (func() error, error) {
	began := time.Now()
	f.w.locked = f.w.lockLost == nil
	return func() error {
		f.w.locked, f.w.locks = false, append(f.w.locks, time.Since(began))
		return f.w.lockLost
	}, nil
}

func (f fake) hash() string {
	if f.w.hot && !f.w.locked {
		f.w.version++
	}
	return fmt.Sprint(f.w.version, f.w.damaged && f.name == "r")
}
