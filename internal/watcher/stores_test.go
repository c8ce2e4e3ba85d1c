package watcher

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology"
)

// desk is a leading watcher whose chain needs nothing, and its three stores.
type desk struct {
	*Watcher
	t      *testing.T
	node   *lonely
	stores []*objecttest.Memory // the first one first
}

// atTheDesk runs test in a bubble, with the loops of the stores and without controllers.
func atTheDesk(t *testing.T, test func(d *desk), before ...func(publish.PrivateKey, []*objecttest.Memory)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		key, err := publish.GenerateKey()
		require.NoError(t, err)
		trust := publish.Trust{key.Public()}
		d := &desk{t: t, stores: []*objecttest.Memory{objecttest.NewMemory(), objecttest.NewMemory(), objecttest.NewMemory()}}
		for _, prepare := range before {
			prepare(key, d.stores)
		}
		d.Watcher = New(Config{ID: "w1", Logger: hclog.NewNullLogger(), Trust: trust,
			NewPublisher: func(announce func(context.Context, *publish.Head) error) Publisher {
				return publish.NewPublisher(d.stores[0], key, publish.Options{Announce: announce, Elsewhere: []object.Store{d.stores[1], d.stores[2]}})
			},
			ProductWriters: []ProductFiles{{"", publish.NewProductFiles(d.stores[0], key, nil)},
				{"vendor", publish.NewProductFiles(d.stores[1], key, nil)},
				{"dir", publish.NewProductFiles(d.stores[2], key, nil)}},
			Further: []MirrorStore{{Name: "vendor", Mirror: publish.NewMirror(d.stores[1], trust)},
				{Name: "dir", Mirror: publish.NewMirror(d.stores[2], trust)}},
		})
		d.node = &lonely{hangs: &hangs{}, machine: d.Machine()}
		d.Watcher.node = d.node
		chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), Servers: []topology.Server{
			{Name: "a", Host: "10.0.0.1", Port: 3306, Seat: topology.Master}, {Name: "b", Host: "10.0.0.2", Port: 3306, Seat: topology.Candidate}}}
		d.do(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
		d.do(journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: topology.Auto}})
		d.setLeading(true)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { d.syncPrimaryStore(ctx) })
		for _, s := range d.mirrors {
			running.Go(func() { d.syncMirror(ctx, s) })
		}
		for _, s := range d.productSyncs {
			running.Go(func() { d.syncProductFiles(ctx, s) })
		}
		time.Sleep(2 * time.Second) // a store that hangs holds up the very first document for one
		test(d)
		cancel()
		running.Wait()
	})
}

func (d *desk) do(c journal.Command) {
	d.t.Helper()
	result, err := d.node.Apply(d.t.Context(), c.Encode())
	require.NoError(d.t, err)
	refused, _ := result.(error)
	require.NoError(d.t, refused)
}

// promote brings the chain into its next epoch, and announces that as a controller does.
func (d *desk) promote() {
	d.t.Helper()
	p, _ := d.machine.product("shop")
	after := p.Chain
	after.Epoch++
	after.Servers = []topology.Server{p.Chain.Servers[1], p.Chain.Servers[0]}
	after.Servers[0].Seat, after.Servers[1].Seat = topology.Master, topology.Candidate
	plan := promote.Plan{Product: "shop", Kind: promote.Switchover, Epoch: after.Epoch, After: &after, Target: after.Servers[0].Name,
		Steps: []promote.Step{{Goal: promote.Writable}}}
	d.do(journal.Command{Accept: &plan})
	d.do(journal.Command{Done: &journal.StepDone{Product: "shop", Plan: d.State().Plans}})
	start := time.Now()
	_, err := d.publisher.Announce(d.t.Context(), d.publishInput())
	require.NoError(d.t, err)
	assert.Zero(d.t, time.Since(start), "no store delays a promotion")
}

// has is what a follower of the store finds there.
func (d *desk) has(i int) (version, epoch uint64) {
	o, err := d.stores[i].Get(context.WithoutCancel(d.t.Context()), publish.HeadKey)
	if err != nil {
		return 0, 0
	}
	head, err := d.cfg.Trust.Verify(o.Body)
	if err != nil {
		return 0, 0
	}
	return head.Document.Version, head.Document.Products["shop"].Epoch
}

// requireAll has all stores hold the same bytes, those that the watchers serve.
func (d *desk) requireAll() {
	d.t.Helper()
	for i, s := range d.Stores() {
		o, err := d.stores[i].Get(d.t.Context(), publish.HeadKey)
		require.NoError(d.t, err)
		assert.Equal(d.t, string(d.feed.Head().Bytes), string(o.Body), s.Name)
		assert.NoError(d.t, s.Err, s.Name)
		assert.Equal(d.t, d.feed.Head().Document.Version, s.Version, s.Name)
		assert.Zero(d.t, s.Behind, s.Name)
		history, err := d.stores[i].List(d.t.Context(), publish.HistoryPrefix)
		require.NoError(d.t, err)
		assert.Len(d.t, history, int(s.Version), s.Name)
		o, err = d.stores[i].Get(d.t.Context(), publish.ProductKey("shop"))
		require.NoError(d.t, err)
		own, err := d.cfg.Trust.Verify(o.Body)
		require.NoError(d.t, err)
		assert.Equal(d.t, d.feed.Head().Document.Products, own.Document.Products, s.Name)
	}
}

func hanging(ctx context.Context, _ objecttest.Call) objecttest.Fault {
	<-ctx.Done()
	return objecttest.Fault{Err: errors.Join(object.ErrUnavailable, ctx.Err())}
}

func refusing(context.Context, objecttest.Call) objecttest.Fault {
	return objecttest.Fault{Err: errors.New("403 AccessDenied")}
}

func TestEachStoreReceivesConfigIndependently(t *testing.T) {
	for name, fault := range map[string]func(context.Context, objecttest.Call) objecttest.Fault{"hangs": hanging, "refuses": refusing} {
		for away := range 3 {
			t.Run([]string{"the first store ", "the second ", "the third "}[away]+name, func(t *testing.T) {
				atTheDesk(t, func(d *desk) {
					d.requireAll()
					d.stores[away].Inject(fault)
					time.Sleep(30 * time.Second)
					d.promote()
					time.Sleep(time.Second)
					for i, s := range d.Stores() {
						if i == away {
							assert.NotZero(t, s.Behind)
							continue
						}
						_, epoch := d.has(i)
						assert.EqualValues(t, 2, epoch, "at once, whatever the other does")
						assert.Zero(t, s.Behind)
					}
					time.Sleep(29 * time.Second)
					s := d.Stores()[away]
					require.Error(t, s.Err)
					assert.Equal(t, 30*time.Second, time.Since(s.Behind))
					d.promote()
					d.stores[away].Inject(nil)
					time.Sleep(storeTimeout + storeSyncInterval)
					d.requireAll()
				})
			})
		}
	}
}

// TestDamagedPerProductConfigIsReplaced: a web server of that product refuses it meanwhile.
func TestDamagedPerProductConfigIsReplaced(t *testing.T) {
	atTheDesk(t, func(d *desk) {
		for _, store := range d.stores {
			_, err := store.Put(t.Context(), publish.ProductKey("shop"), []byte("{}"), object.Always)
			require.NoError(t, err)
		}
		time.Sleep(productFileRecheck + storeSyncInterval)
		d.requireAll()
	})
}

func TestConfigIsServedWhileAllStoresAreDownAndStoredLater(t *testing.T) {
	atTheDesk(t, func(d *desk) {
		for _, store := range d.stores {
			store.Inject(hanging)
		}
		time.Sleep(time.Minute)
		d.promote()
		assert.EqualValues(t, 2, d.feed.Head().Document.Products["shop"].Epoch, "web servers hear of it from the watchers")
		time.Sleep(time.Minute)
		for _, s := range d.Stores() {
			assert.Error(t, s.Err, s.Name)
			assert.Equal(t, time.Minute, time.Since(s.Behind), s.Name)
		}
		for _, store := range d.stores {
			store.Inject(nil)
		}
		time.Sleep(storeTimeout + storeSyncInterval)
		d.requireAll()
	})
}

func TestOldOrTruncatedMirrorConfigIsReplacedButUnsignedOneIsKept(t *testing.T) {
	for name, tt := range map[string]struct {
		object func(old, now []byte) []byte
		heals  bool
	}{
		"older":     {func(old, _ []byte) []byte { return old }, true},
		"cut short": {func(_, now []byte) []byte { return now[:100] }, true},
		"unsigned":  {func(_, _ []byte) []byte { return []byte("{}\n") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			atTheDesk(t, func(d *desk) {
				old := d.feed.Head().Bytes
				d.promote()
				time.Sleep(time.Second)
				bad := tt.object(old, d.feed.Head().Bytes)
				_, err := d.stores[1].Put(t.Context(), publish.HeadKey, bad, object.Always)
				require.NoError(t, err)
				time.Sleep(storeReadInterval + storeSyncInterval)
				if !tt.heals {
					s := d.Stores()[1]
					require.ErrorIs(t, s.Err, publish.ErrUnverified)
					assert.Zero(t, s.Version)
					assert.NotZero(t, s.Behind)
					o, err := d.stores[1].Get(t.Context(), publish.HeadKey)
					require.NoError(t, err)
					assert.Equal(t, bad, o.Body, "it may be somebody's")
					require.NoError(t, d.stores[1].Delete(t.Context(), publish.HeadKey))
					time.Sleep(storeSyncInterval)
				}
				d.requireAll()
			})
		})
	}
}

// The watchers' disks and the first store are gone. Web servers have version 42 from another store.
func TestNewClusterSupersedesNewerConfigInMirrorStore(t *testing.T) {
	for name, away := range map[string]bool{"that answers": false, "that answers later": true} {
		t.Run(name, func(t *testing.T) {
			var old *publish.Head
			atTheDesk(t, func(d *desk) {
				if away {
					assert.EqualValues(t, 1, d.feed.Head().Document.Version)
					d.stores[1].Inject(nil)
					time.Sleep(storeTimeout + storeSyncInterval)
				}
				require.NoError(t, d.feed.Head().Document.Supersedes(old.Document), "web servers take it")
				for i, s := range d.Stores() {
					version, _ := d.has(i)
					assert.EqualValues(t, 43, version, s.Name)
					assert.NoError(t, s.Err, s.Name)
				}
			}, func(key publish.PrivateKey, stores []*objecttest.Memory) {
				var err error
				server := &publish.Server{Host: "10.0.0.2", Port: 3306}
				old, err = publish.Render(nil, publish.Input{LastVersion: 41,
					Products: map[string]publish.Product{"shop": {Epoch: 1, State: "healthy", Writer: server}}}, key, time.Now())
				require.NoError(t, err)
				_, err = stores[1].Put(t.Context(), publish.HeadKey, old.Bytes, object.Always)
				require.NoError(t, err)
				if away {
					stores[1].Inject(hanging)
				}
			})
		})
	}
}

// A product was promoted before all watchers were lost. Nobody but a person knows that no others publish there.
func TestHigherEpochInMirrorStoreIsLeftToOperator(t *testing.T) {
	atTheDesk(t, func(d *desk) {
		s := d.Stores()[1]
		require.ErrorIs(t, s.Err, publish.ErrEpochBehind)
		version, epoch := d.has(1)
		assert.EqualValues(t, []uint64{42, 3}, []uint64{version, epoch}, "it stays")
		require.NoError(t, d.stores[1].Delete(t.Context(), publish.HeadKey)) // as the manual says
		time.Sleep(storeReadInterval + storeSyncInterval)
		for i, s := range d.Stores() {
			version, _ := d.has(i)
			assert.Equal(t, d.feed.Head().Document.Version, version, s.Name)
			assert.NoError(t, s.Err, s.Name)
		}
	}, func(key publish.PrivateKey, stores []*objecttest.Memory) {
		old, err := publish.Render(nil,
			publish.Input{LastVersion: 41, Products: map[string]publish.Product{"shop": {Epoch: 3, State: "healthy"}}}, key, time.Now())
		require.NoError(t, err)
		_, err = stores[1].Put(t.Context(), publish.HeadKey, old.Bytes, object.Always)
		require.NoError(t, err)
	})
}

func TestLeaderKnowsSinceWhenAStoreFailsWhileNothingIsPublished(t *testing.T) {
	for unavailable, fault := range map[bool]func(context.Context, objecttest.Call) objecttest.Fault{true: hanging, false: refusing} {
		atTheDesk(t, func(d *desk) {
			time.Sleep(time.Minute)
			began := time.Now()
			for _, store := range d.stores {
				store.Inject(fault)
			}
			time.Sleep(time.Hour)
			for _, s := range d.Stores() {
				assert.Error(t, s.Err, s.Name)
				assert.Equal(t, unavailable, s.Unavailable(), s.Name)
				assert.WithinRange(t, s.Failing, began, began.Add(30*time.Second), s.Name)
			}
			for _, store := range d.stores {
				store.Inject(nil)
			}
			time.Sleep(time.Minute)
			for _, s := range d.Stores() {
				assert.Zero(t, s.Failing, s.Name)
			}
		})
	}
}
