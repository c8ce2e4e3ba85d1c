package backup

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

type storeFault = func(context.Context, objecttest.Call) objecttest.Fault

// delayed makes each call take that long.
func delayed(by time.Duration) storeFault {
	return func(ctx context.Context, _ objecttest.Call) objecttest.Fault {
		retry.Sleep(ctx, by)
		return objecttest.Fault{}
	}
}

// hung holds each call until the test ends, as a file system does that heeds no context.
func hung(t *testing.T) storeFault {
	return func(context.Context, objecttest.Call) objecttest.Fault {
		<-t.Context().Done()
		return objecttest.Fault{Err: object.ErrUnavailable}
	}
}

// onWrites applies a fault to the writes whose key has this part.
func onWrites(part string, fault storeFault) storeFault {
	return func(ctx context.Context, call objecttest.Call) objecttest.Fault {
		if (call.Method == "put" || call.Method == "write") && strings.Contains(call.Key, part) {
			return fault(ctx, call)
		}
		return objecttest.Fault{}
	}
}

func noRoom(context.Context, objecttest.Call) objecttest.Fault {
	return objecttest.Fault{Err: syscall.ENOSPC}
}

func runnerOf(d *snapshot.Repository) *Runner {
	return &Runner{Repository: d, Log: &followed{}, Retention: snapshot.DefaultRetention, Logger: hclog.NewNullLogger()}
}

// storesTried stores one object as a snapshot would, and returns the stores that were tried.
func storesTried(t *testing.T, c *Runner) []string {
	t.Helper()
	tried := make(chan string, len(c.Repository.Stores))
	_, err := c.takeWithFallback(t.Context(), func(ctx context.Context, p snapshot.NamedStore) (snapshot.Manifest, error) {
		tried <- p.Name
		_, err := snapshot.PutEncoded(ctx, p.Store, c.Repository.Codec, snapshot.DataPrefix("shop", snapshot.NewID(time.Now(), 1))+"x", nil)
		return snapshot.Manifest{}, err
	})
	require.NoError(t, err)
	var names []string
	for len(tried) > 0 {
		names = append(names, <-tried)
	}
	return names
}

func TestSnapshotFallsBackToNextStore(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*testing.T) storeFault
		tried []string
	}{
		"full":          {func(*testing.T) storeFault { return onWrites("", noRoom) }, []string{"far"}},
		"nearly full":   {func(*testing.T) storeFault { return onWrites("/data/", noRoom) }, []string{"near", "far"}},
		"slow":          {func(*testing.T) storeFault { return delayed(10 * time.Second) }, []string{"far"}},
		"frozen":        {hung, []string{"far"}},
		"frozen writes": {func(t *testing.T) storeFault { return onWrites("", hung(t)) }, []string{"far"}},
		"frozen meanwhile": {func(t *testing.T) storeFault {
			return func(ctx context.Context, call objecttest.Call) objecttest.Fault {
				if call.Method == "put" {
					return objecttest.Fault{}
				}
				return hung(t)(ctx, call)
			}
		}, []string{"near", "far"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, near, far := twoStores(t)
				runner, began := runnerOf(d), time.Now()
				near.Inject(c.fault(t))
				assert.Equal(t, c.tried, storesTried(t, runner))
				assert.Less(t, time.Since(began), 40*time.Second)
				assert.Equal(t, []string{"far"}, storesTried(t, runner), "the server is read once")

				missed := storeEmpty(t, d, far, time.Now())
				near.Inject(nil)
				time.Sleep(time.Minute)
				require.NoError(t, runner.Tend(t.Context(), "near", binlog.Chain{}))
				_, err := snapshot.LoadManifest(t.Context(), near, d.Codec, d.Product, missed.ID)
				require.NoError(t, err, "it is filled up")
				assert.Equal(t, []string{"near"}, storesTried(t, runner))
			})
		})
	}
}

func TestSnapshotLeavesStoreThatCannotBeListed(t *testing.T) {
	d, near, _ := twoStores(t)
	runner, denied := runnerOf(d), errors.New("listing is denied")
	near.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
		if call.Method == "list" {
			return objecttest.Fault{Err: denied}
		}
		return objecttest.Fault{}
	})
	m, err := runner.takeWithFallback(t.Context(), func(ctx context.Context, p snapshot.NamedStore) (snapshot.Manifest, error) {
		if p.Name == "far" {
			return snapshot.Manifest{ID: "in far"}, nil
		}
		m, err := runner.takeInto(ctx, p, TakeOptions{}, binlog.Placement{}, nil)
		assert.ErrorIs(t, err, denied)
		return m, err
	})
	require.NoError(t, err)
	assert.Equal(t, "in far", m.ID)
}

func TestServerErrorIsNotRetriedInNextStore(t *testing.T) {
	d, _, _ := twoStores(t)
	tries := 0
	_, err := runnerOf(d).takeWithFallback(t.Context(), func(context.Context, snapshot.NamedStore) (snapshot.Manifest, error) {
		tries++
		return snapshot.Manifest{}, errors.New("access denied for user")
	})
	require.Error(t, err)
	assert.Equal(t, 1, tries)
}

func TestSlowStoreDoesNotDelayOtherStores(t *testing.T) {
	for name, fault := range map[string]func(*testing.T) storeFault{
		"slow": func(*testing.T) storeFault { return delayed(20 * time.Second) }, "frozen": hung,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, near, far := twoStores(t)
				third := objecttest.NewMemory()
				d.Stores = append(d.Stores, snapshot.NamedStore{Name: "third", Store: third})
				ancient := storeEmpty(t, d, far, time.Now().Add(-365*24*time.Hour))
				young := storeEmpty(t, d, far, time.Now())
				near.Inject(fault(t))
				runner := runnerOf(d)
				soon := func() context.Context {
					time.Sleep(time.Minute) // what was known of the stores is outdated
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					t.Cleanup(cancel)
					return ctx
				}

				survey := runner.Survey(soon())
				assert.Contains(t, survey.Stores[0].Error, "to answer")
				assert.Equal(t, young.ID, survey.Stores[1].Newest)

				require.NoError(t, runner.Tend(soon(), "third", binlog.Chain{}))
				_, err := snapshot.LoadManifest(t.Context(), third, d.Codec, d.Product, young.ID)
				require.NoError(t, err, "it was copied")

				require.NoError(t, runner.Tend(soon(), "far", binlog.Chain{}))
				_, err = snapshot.LoadManifest(t.Context(), far, d.Codec, d.Product, ancient.ID)
				require.ErrorIs(t, err, object.ErrNotFound, "it was pruned")

				err = runner.Ship(soon(), "far", func() binlog.Chain { return binlog.Chain{} }, func(Shipped) {})
				require.ErrorIs(t, err, context.Canceled, "the log was followed")
			})
		})
	}
}

func TestSlowStoreIsWaitedForWhenNoOtherAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, near, far := twoStores(t)
		stored := storeEmpty(t, d, near, time.Now())
		near.Inject(delayed(20 * time.Second))
		far.Inject(func(context.Context, objecttest.Call) objecttest.Fault {
			return objecttest.Fault{Err: object.ErrUnavailable}
		})
		runner := runnerOf(d)
		assert.Equal(t, stored.ID, runner.Survey(t.Context()).Stores[0].Newest)
		assert.Equal(t, []string{"near"}, storesTried(t, runner))
		time.Sleep(snapshot.ProbeTimeout)
	})
}

func TestFullStoreIsPrunedThoughCopiesFail(t *testing.T) {
	d, near, far := twoStores(t)
	ancient := storeEmpty(t, d, near, time.Now().Add(-365*24*time.Hour))
	storeEmpty(t, d, near, time.Now().Add(-time.Hour))
	for ago := range 3 {
		storeEmpty(t, d, far, time.Now().Add(-time.Duration(ago)*time.Minute))
	}
	near.Inject(onWrites("/data/", noRoom))
	err := runnerOf(d).Tend(t.Context(), "near", binlog.Chain{})
	require.ErrorIs(t, err, syscall.ENOSPC)
	assert.Equal(t, 1, strings.Count(err.Error(), "copy snapshot"), "the older ones are not tried")
	_, err = snapshot.LoadManifest(t.Context(), near, d.Codec, d.Product, ancient.ID)
	assert.ErrorIs(t, err, object.ErrNotFound)
}

// stuckTending never ends the maintenance of the store "slow".
type stuckTending struct{ *fakeWork }

func (w stuckTending) Tend(ctx context.Context, store string, chain binlog.Chain) error {
	if store == "slow" {
		<-ctx.Done()
		return ctx.Err()
	}
	return w.fakeWork.Tend(ctx, store, chain)
}

func TestStoresAreMaintainedIndependently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work := &fakeWork{}
		ctx, cancel := context.WithTimeout(t.Context(), 10*tendEvery)
		defer cancel()
		NewService(ServiceConfig{Product: "shop", Every: time.Hour, Stores: []string{"slow", "s3"}, Work: stuckTending{work}}).Run(ctx)
		assert.GreaterOrEqual(t, work.look().tended, 10)
	})
}

func TestScrubSkipsUnresponsiveStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, near, far := twoStores(t)
		stored := storeEmpty(t, d, far, time.Now())
		require.NoError(t, far.Delete(t.Context(), stored.Schema.Key))
		near.Inject(delayed(time.Hour))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := runnerOf(d).Scrub(ctx, 0)
		assert.ErrorContains(t, err, snapshot.ErrSlow.Error())
		assert.ErrorContains(t, err, "store far: snapshot "+stored.ID)
	})
}

func TestSnapshotAvoidsStoreOfLowBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, near, far := twoStores(t)
		runner := runnerOf(d)
		takeAndCopy := func() (into string) {
			_, err := runner.takeWithFallback(t.Context(), func(ctx context.Context, p snapshot.NamedStore) (snapshot.Manifest, error) {
				into = p.Name
				m := storeEmpty(t, d, p.Store, time.Now())
				schema, err := p.Store.Get(ctx, m.Schema.Key)
				require.NoError(t, err)
				_, err = p.Store.Put(ctx, m.Schema.Key, append(schema.Body, make([]byte, minSampleBytes)...), object.Always)
				return m, err
			})
			require.NoError(t, err)
			for _, p := range d.Stores {
				require.NoError(t, runner.Tend(t.Context(), p.Name, binlog.Chain{}))
			}
			time.Sleep(time.Minute)
			return into
		}
		near.Inject(onWrites("/data/", delayed(lowBandwidthWait)))
		far.Inject(onWrites("/data/", delayed(lowBandwidthWait)))
		assert.Equal(t, "near", takeAndCopy())
		far.Inject(nil)
		assert.Equal(t, "near", takeAndCopy(), "the other was no faster")
		assert.Equal(t, "far", takeAndCopy())
		near.Inject(nil)
		assert.Equal(t, "far", takeAndCopy())
		assert.Equal(t, "near", takeAndCopy(), "a copy has shown that it is fast again")
	})
}
