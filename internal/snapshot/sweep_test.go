package snapshot

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// bench is a store with a history, in a bubble where time passes at will.
type sweepBench struct {
	t     *testing.T
	store *objecttest.Memory
	codec *Codec
}

func inBubble(t *testing.T, run func(t *testing.T, b sweepBench)) {
	t.Helper()
	codec := plainCodec(t) // its goroutines belong outside
	synctest.Test(t, func(t *testing.T) { run(t, sweepBench{t, objecttest.NewMemory(), codec}) })
}

// take makes a snapshot now.
func (b sweepBench) take(c makeCopy) madeCopy {
	b.t.Helper()
	c.store, c.codec, c.at = b.store, b.codec, time.Now().UTC().Truncate(time.Second)
	return c.make(b.t)
}

func (b sweepBench) full() madeCopy { return b.take(makeCopy{chunks: twoChunks("n")}) }

func (b sweepBench) request() SweepRequest {
	return SweepRequest{Store: b.store, Codec: b.codec, Product: madeProduct}
}

func (b sweepBench) sweep() SweepReport {
	b.t.Helper()
	report, err := Sweep(b.t.Context(), b.request())
	require.NoError(b.t, err)
	b.everythingListedIsWhole()
	return report
}

func (b sweepBench) everythingListedIsWhole() {
	b.t.Helper()
	all, errs := List(b.t.Context(), b.store, b.codec, madeProduct)
	require.Empty(b.t, errs)
	for _, m := range all {
		_, err := Verify(b.t.Context(), b.store, b.codec, m, true)
		require.NoError(b.t, err)
	}
}

func (b sweepBench) keys(prefix string) []string {
	b.t.Helper()
	entries, err := b.store.List(b.t.Context(), Prefix(madeProduct)+prefix)
	require.NoError(b.t, err)
	var keys []string
	for _, e := range entries {
		keys = append(keys, strings.TrimPrefix(e.Key, Prefix(madeProduct)))
	}
	return keys
}

func (b sweepBench) put(key string) {
	b.t.Helper()
	_, err := b.store.Put(b.t.Context(), Prefix(madeProduct)+key, []byte("x"), object.Always)
	require.NoError(b.t, err)
}

func TestSweepRemovesExpiredSnapshotsAndKeepsReferencedData(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		full := b.full()
		time.Sleep(15 * time.Minute)
		unchanged := b.take(makeCopy{parent: &full})
		time.Sleep(15 * time.Minute)
		alone := b.full()
		time.Sleep(2 * time.Hour)
		last := b.take(makeCopy{parent: &unchanged, changed: map[int]string{2: "two"}})
		report := b.sweep()
		assert.Empty(t, report.Expired)
		assert.Zero(t, report.Removed)

		time.Sleep(40 * 24 * time.Hour)
		report = b.sweep()
		assert.Equal(t, []string{full.ID, unchanged.ID, alone.ID}, report.Expired)
		assert.Equal(t, []Kept{{last.ID, "the newest"}}, report.Kept)
		assert.Empty(t, report.Held)
		assert.Equal(t, []string{"data/" + full.ID + "/w0-000001", "data/" + last.ID + "/catalog", "data/" + last.ID + "/schema",
			"data/" + last.ID + "/w0-000001"}, b.keys("data/"), "the pack that the newest refers to stays")
		assert.Equal(t, []string{"snapshots/" + last.ID + ".json"}, b.keys("snapshots/"))
		assert.Empty(t, b.keys("leases/"))
	})
}

func TestSweepKeepsDataOfRunningSnapshot(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		b.full()
		began := time.Now()
		b.put("data/20000101T000000Z-e1-aaaaaa/w0-000001")
		for range 3 { // it takes three days
			time.Sleep(20 * time.Hour)
			b.put("data/20000101T000000Z-e1-aaaaaa/w0-00000" + time.Since(began).String())
			report := b.sweep()
			assert.Zero(t, report.Removed)
		}
		upload, err := b.store.Upload(b.t.Context(), Prefix(madeProduct)+"data/20000101T000000Z-e1-aaaaaa/w1-000001")
		require.NoError(t, err)
		time.Sleep(23 * time.Hour)
		assert.Zero(t, b.sweep().Removed+b.sweep().Discarded)
		time.Sleep(time.Hour)
		report := b.sweep()
		assert.Equal(t, 4, report.Removed, "it is dead")
		assert.Equal(t, 1, report.Discarded)
		require.ErrorIs(t, upload.Commit(b.t.Context(), object.Always), object.ErrConflict)
	})
}

func TestSweepDryRunChangesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		b.put("data/20000101T000000Z-e1-aaaaaa/w0-000001")
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		writes, before := b.store.Writes(), b.keys("")
		r := b.request()
		r.DryRun = true
		dry, err := Sweep(b.t.Context(), r)
		require.NoError(t, err)
		assert.Equal(t, writes, b.store.Writes())
		assert.Equal(t, before, b.keys(""))
		assert.Equal(t, []string{old.ID}, dry.Expired)
		report := b.sweep()
		assert.Equal(t, dry.Removed, report.Removed)
		assert.Equal(t, dry.RemovedBytes, report.RemovedBytes)
		assert.Len(t, dry.Garbage, report.Removed)
		for _, key := range dry.Garbage {
			assert.NotContains(t, b.keys(""), strings.TrimPrefix(key, Prefix(madeProduct)))
		}
	})
}

// What could not be seen may refer to anything.
func TestSweepKeepsDataThatMayBeReferenced(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(b sweepBench, newest madeCopy)
		held  string
	}{
		"a manifest that is damaged":    {func(b sweepBench, _ madeCopy) { b.put("snapshots/20000102T000000Z-e1-bbbbbb.json") }, ""},
		"something that is no manifest": {func(b sweepBench, _ madeCopy) { b.put("snapshots/what is this") }, "not all"},
		"a manifest of a later release": {func(b sweepBench, _ madeCopy) {
			key := ManifestKey(madeProduct, "20000102T000000Z-e1-bbbbbb")
			_, err := b.store.Put(b.t.Context(), key, []byte(`{"format":99}`), object.Always)
			require.NoError(b.t, err)
		}, "not all"},
		"a catalog that is listed and not found": {func(b sweepBench, newest madeCopy) {
			b.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
				if call.Method == "get" && call.Key == newest.Catalog.Key {
					return objecttest.Fault{Err: object.ErrNotFound}
				}
				return objecttest.Fault{}
			})
		}, "not all"},
		"no snapshot at all": {func(b sweepBench, _ madeCopy) {
			for _, key := range b.keys("snapshots/") {
				require.NoError(b.t, b.store.Delete(b.t.Context(), Prefix(madeProduct)+key))
			}
		}, "no whole snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b sweepBench) {
				b.put("data/20000101T000000Z-e1-aaaaaa/w0-000001")
				b.full()
				time.Sleep(40 * 24 * time.Hour)
				newest := b.full()
				c.spoil(b, newest)
				data := b.keys("data/")
				report, err := Sweep(b.t.Context(), b.request())
				require.NoError(t, err)
				assert.Contains(t, report.Held, c.held)
				assert.Equal(t, data, b.keys("data/"))
			})
		})
	}
}

func TestSweepRemovesNothingIfStoreCannotBeRead(t *testing.T) {
	for _, c := range []struct{ method, key string }{
		{"list", ""}, {"get", "snapshots/"}, {"get", "catalog"},
	} {
		t.Run(c.method+" "+c.key, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b sweepBench) {
				b.put("data/20000101T000000Z-e1-aaaaaa/w0-000001")
				b.full()
				time.Sleep(40 * 24 * time.Hour)
				b.full()
				before := b.keys("data/")
				b.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
					if call.Method == c.method && strings.Contains(call.Key, c.key) {
						return objecttest.Fault{Err: object.ErrUnavailable}
					}
					return objecttest.Fault{}
				})
				report, err := Sweep(b.t.Context(), b.request())
				b.store.Inject(nil)
				if err == nil {
					assert.NotEmpty(t, report.Held)
					assert.NotEmpty(t, report.Warnings)
				}
				assert.Equal(t, before, b.keys("data/"))
				b.everythingListedIsWhole()
			})
		})
	}
}

// hiding leaves a key out of its listings.
type hiding struct {
	object.Store
	key string
}

func (h hiding) List(ctx context.Context, prefix string) ([]object.Entry, error) {
	entries, err := h.Store.List(ctx, prefix)
	return slices.DeleteFunc(entries, func(e object.Entry) bool { return e.Key == h.key }), err
}

// A store with drives away says "not found" of what is there, or does not list it.
func TestSweepKeepsDataOfSnapshotBrieflyReportedMissing(t *testing.T) {
	for name, deny := range map[string]func(store *objecttest.Memory, key string) object.Store{
		"listed and not found": func(store *objecttest.Memory, key string) object.Store {
			store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
				if call.Method == "get" && call.Key == key {
					return objecttest.Fault{Err: object.ErrNotFound}
				}
				return objecttest.Fault{}
			})
			return store
		},
		"there and not listed": func(store *objecttest.Memory, key string) object.Store { return hiding{store, key} },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b sweepBench) {
				expired := b.full()
				time.Sleep(40 * 24 * time.Hour)
				denied := b.full()
				time.Sleep(25 * time.Hour)
				b.full()
				before := b.keys("data/")
				r := b.request()
				r.Store = deny(b.store, ManifestKey(madeProduct, denied.ID))
				report, err := Sweep(b.t.Context(), r)
				require.NoError(t, err)
				assert.NotEmpty(t, report.Held)
				assert.Contains(t, strings.Join(report.Warnings, "\n"), denied.ID)
				_, errs := List(b.t.Context(), r.Store, b.codec, madeProduct)
				if name == "listed and not found" {
					assert.Len(t, errs, 1, "nor is it left out without a word")
				}
				b.store.Inject(nil)
				assert.Equal(t, before, b.keys("data/"))
				b.everythingListedIsWhole()
				b.sweep()
				assert.NotContains(t, strings.Join(b.keys("data/"), " "), expired.ID, "the next sweep sees everything")
			})
		})
	}
}

func TestSweepKeepsExpiredSnapshotWhileItIsRead(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		lease, err := LeaseSnapshot(b.t.Context(), b.store, madeProduct, old.ID, "test")
		require.NoError(t, err)
		time.Sleep(48 * time.Hour) // it is renewed
		report := b.sweep()
		assert.Empty(t, report.Expired)
		assert.Contains(t, report.Kept, Kept{old.ID, "a restore reads it"})
		lease.End()
		report = b.sweep()
		assert.Equal(t, []string{old.ID}, report.Expired)
		_, err = LeaseSnapshot(b.t.Context(), b.store, madeProduct, old.ID, "test")
		require.ErrorIs(t, err, object.ErrNotFound)
		assert.Empty(t, b.keys("leases/"))
	})
}

// A reader begins when the sweep has decided, just before the manifest is removed: its lease is seen in time, this time
// and the next.
func TestSweepKeepsDataForReaderThatStartsMidSweep(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		var lease *Lease
		b.store.Inject(func(ctx context.Context, call objecttest.Call) objecttest.Fault {
			if call.Method == "delete" && call.Key == ManifestKey(madeProduct, old.ID) && lease == nil {
				var err error
				lease, err = LeaseSnapshot(ctx, b.store, madeProduct, old.ID, "test")
				assert.NoError(t, err)
			}
			return objecttest.Fault{}
		})
		report := b.sweep()
		assert.Equal(t, []string{old.ID}, report.Expired)
		assert.Contains(t, report.Held, "a restore reads")
		require.NotNil(t, lease)
		for range 2 {
			_, err := Verify(b.t.Context(), b.store, b.codec, old.Manifest, true)
			require.NoError(t, err, "the reader goes on")
			time.Sleep(24 * time.Hour)
			assert.Contains(t, b.sweep().Held, "a restore reads")
		}
		lease.End()
		assert.Empty(t, b.sweep().Held)
		_, err := Verify(b.t.Context(), b.store, b.codec, old.Manifest, true)
		require.ErrorIs(t, err, ErrDamaged)
	})
}

func TestLeaseOfDeadReaderExpires(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		b.put("leases/readers/" + old.ID + "/0000.json")
		assert.Empty(t, b.sweep().Expired)
		time.Sleep(leaseTTL)
		assert.Equal(t, []string{old.ID}, b.sweep().Expired)
		assert.NotEmpty(t, b.keys("leases/"))
		time.Sleep(deadLeaseRetention)
		b.sweep()
		assert.Empty(t, b.keys("leases/"))
	})
}

func TestSnapshotWriterAndGarbageSweepExcludeEachOther(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		b.put("data/20000101T000000Z-e1-aaaaaa/w0-000001")
		b.full()
		time.Sleep(48 * time.Hour)
		writing, err := LeaseAll(b.t.Context(), b.store, madeProduct, "test")
		require.NoError(t, err)
		report := b.sweep()
		assert.Contains(t, report.Held, "is being written")
		assert.Zero(t, report.Removed)
		writing.End()

		sweeping, err := takeLease(b.t.Context(), b.store, leaseKey(madeProduct, leaseSweep), "test")
		require.NoError(t, err)
		_, err = Sweep(b.t.Context(), b.request())
		require.ErrorIs(t, err, ErrBusy, "two sweeps")
		waits, cancel := context.WithTimeout(b.t.Context(), time.Hour)
		defer cancel()
		_, err = LeaseAll(waits, b.store, madeProduct, "test")
		require.ErrorIs(t, err, ErrBusy)
		go func() {
			time.Sleep(10 * time.Second)
			sweeping.End()
		}()
		writing, err = LeaseAll(b.t.Context(), b.store, madeProduct, "test")
		require.NoError(t, err)
		writing.End()
		assert.Empty(t, b.keys("leases/"))
	})
}

// A snapshot that refers to otherwise unused objects is finished, and its writer gone, when the sweep looks for the
// second time: the sweep's listing does not have that snapshot.
func TestSweepKeepsDataOfWriterThatFinishesMidSweep(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		body, err := b.store.Get(b.t.Context(), ManifestKey(madeProduct, old.ID))
		require.NoError(t, err)
		require.NoError(t, b.store.Delete(b.t.Context(), ManifestKey(madeProduct, old.ID))) // as an earlier sweep did
		writing, err := LeaseAll(b.t.Context(), b.store, madeProduct, "test")
		require.NoError(t, err)
		b.store.Inject(func(ctx context.Context, call objecttest.Call) objecttest.Fault {
			if call.Method == "get" && strings.HasSuffix(call.Key, "catalog") && writing != nil {
				lease := writing
				writing = nil
				_, err := b.store.Put(ctx, ManifestKey(madeProduct, old.ID), body.Body, object.IfAbsent)
				assert.NoError(t, err)
				lease.End()
			}
			return objecttest.Fault{}
		})
		assert.Contains(t, b.sweep().Held, "is being written")
		assert.Nil(t, writing)
	})
}

// A sweep that was frozen must not go on to remove what it decided long ago.
func TestSweepStopsIfLeaseCannotBeRenewed(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		var taken atomic.Bool
		b.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
			if call.Method == "put" && strings.Contains(call.Key, "leases/sweeps") && taken.Swap(true) {
				return objecttest.Fault{Err: object.ErrUnavailable}
			}
			if call.Method == "get" && strings.HasSuffix(call.Key, "catalog") {
				time.Sleep(leaseTTL)
			}
			return objecttest.Fault{}
		})
		_, err := Sweep(b.t.Context(), b.request())
		require.ErrorContains(t, err, "held up")
		b.store.Inject(nil)
		_, err = LoadManifest(b.t.Context(), b.store, b.codec, madeProduct, old.ID)
		require.NoError(t, err)
	})
}

func TestSweepKeepsBinlogAfterNewestSnapshot(t *testing.T) {
	const day = 24 * time.Hour
	inBubble(t, func(t *testing.T, b sweepBench) {
		segment := func(n string) { b.put("binlog/0000000001/00000000000" + n) }
		segment("1")
		time.Sleep(day)
		segment("2")
		b.full()
		time.Sleep(time.Hour)
		segment("3")
		time.Sleep(6 * day)
		b.sweep()
		assert.Len(t, b.keys("binlog/"), 2, "the first is older than a week")
		time.Sleep(20 * day)
		b.sweep()
		assert.Len(t, b.keys("binlog/"), 2, "no snapshot was taken since")
		b.full()
		time.Sleep(day)
		b.sweep()
		assert.Len(t, b.keys("binlog/"), 2, "the moments before the new snapshot are inside the window")
		time.Sleep(6 * day)
		b.sweep()
		assert.Equal(t, []string{"binlog/0000000001/000000000003"}, b.keys("binlog/"), "the last stays: the next goes on from it")
		segment("4")
		b.sweep()
		assert.Equal(t, []string{"binlog/0000000001/000000000004"}, b.keys("binlog/"))
	})
}

// A machine may store snapshots and be able to open none of them.
func TestSweepWorksWithoutPrivateKey(t *testing.T) {
	recipient, identity := newKeys(t)
	can := encryptedCodec(t, []string{recipient}, identity)
	keys, err := ParseKeys([]string{recipient}, nil)
	require.NoError(t, err)
	cannot, err := NewEncryptedCodec(keys)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		b := sweepBench{t, objecttest.NewMemory(), can}
		old := b.full()
		time.Sleep(40 * 24 * time.Hour)
		diverged := b.take(makeCopy{chunks: twoChunks("n"), unlike: func(m *Manifest) { m.Diverged = gtids(t) }})
		time.Sleep(8 * 24 * time.Hour)
		newest := b.full()
		r := b.request()
		r.Codec = cannot
		report, err := Sweep(b.t.Context(), r)
		require.NoError(t, err)
		assert.Empty(t, report.Held)
		assert.Equal(t, []string{old.ID, diverged.ID}, report.Expired)
		b.everythingListedIsWhole()
		for _, key := range b.keys("data/") {
			assert.Contains(t, key, newest.ID)
		}

		// A machine with the key has taken one that refers to others.
		time.Sleep(time.Hour)
		b.take(makeCopy{parent: &newest, changed: map[int]string{2: "two"}})
		time.Sleep(40 * 24 * time.Hour)
		last := b.full()
		report, err = Sweep(b.t.Context(), r)
		require.NoError(t, err)
		assert.Empty(t, report.Held, "it has expired")
		part := b.take(makeCopy{parent: &last, changed: map[int]string{2: "two"}})
		time.Sleep(time.Hour)
		between := b.full()
		time.Sleep(40 * 24 * time.Hour)
		b.full()
		r.Drilled = map[string]time.Time{part.ID: time.Now()}
		report, err = Sweep(b.t.Context(), r)
		require.NoError(t, err)
		assert.Equal(t, []string{last.ID, between.ID}, report.Expired)
		assert.Empty(t, b.keys("data/"+between.ID), "it came later, so the incremental one does not refer to it")
		b.everythingListedIsWhole()
	})
}

func TestSweepKeepsDrillReportsAndPromotionRecords(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		for i := range minDrillsKept + 5 {
			b.put("drills/20000101T0000" + string(rune('a'+i)) + ".json")
		}
		require.NoError(t, PutTimelines(t.Context(), b.store, madeProduct, Timelines{{Number: FirstTimeline, Cuts: []Cut{{Epoch: 2}}}}))
		b.put("something else")
		time.Sleep(drillRetention)
		b.full()
		b.sweep()
		assert.Len(t, b.keys("drills/"), minDrillsKept)
		assert.Equal(t, "drills/20000101T0000f.json", b.keys("drills/")[0])
		assert.Len(t, b.keys("cuts/"), 1)
		assert.Len(t, b.keys("something"), 1)
	})
}

func TestSweepCachesCatalogReferences(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		full := b.full()
		time.Sleep(time.Minute)
		b.take(makeCopy{parent: &full, changed: map[int]string{2: "two"}})
		read := 0
		b.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
			if call.Method == "get" && strings.HasSuffix(call.Key, "catalog") {
				read++
			}
			return objecttest.Fault{}
		})
		r := b.request()
		r.Marks = &RefCache{}
		for range 3 {
			_, err := Sweep(b.t.Context(), r)
			require.NoError(t, err)
		}
		assert.Equal(t, 2, read)
		time.Sleep(40 * 24 * time.Hour)
		report, err := Sweep(b.t.Context(), r)
		require.NoError(t, err)
		assert.Equal(t, []string{full.ID}, report.Expired)
		assert.Equal(t, 2, read)
		assert.Len(t, r.Marks.objects, 1)
		b.everythingListedIsWhole()
	})
}

func TestSweepKeepsLastSnapshotAndBinlogBeforeServerBecameSuspect(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		on := func(timeline uint64, executed string) madeCopy {
			return b.take(makeCopy{chunks: twoChunks("n"), unlike: func(m *Manifest) { m.Timeline, m.GTIDs = timeline, upTo(t, executed) }})
		}
		trusted := on(1, "2")
		time.Sleep(time.Hour)
		b.put("binlog/0000000001/000000000001")
		require.NoError(t, PutTimelines(t.Context(), b.store, madeProduct,
			Timelines{{Number: 2, Parent: 1, Fork: upTo(t, "3"), Began: time.Now(), Doubt: "it has a filter"}}))
		time.Sleep(40 * aDay)
		on(2, "4")
		b.put("binlog/t000002-0000000001/000000000001")
		time.Sleep(40 * aDay)
		on(2, "5")
		assert.Contains(t, b.sweep().Kept, Kept{trusted.ID, "the last trusted one"})
		assert.Len(t, b.keys("binlog/"), 2)
	})
}

func TestSweepHonorsLongerRetentionOfStoredPolicy(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * aDay)
		b.full()
		d := &Repository{Product: madeProduct, Codec: b.codec, Stores: []NamedStore{{"one", b.store}}}
		expired := func(r SweepRequest) []string {
			r.DryRun = true
			report, err := d.Sweep(t.Context(), d.Stores[0], r)
			require.NoError(t, err)
			return report.Expired
		}
		outlived, err := d.Outlived(t.Context(), d.Stores[0])
		require.NoError(t, err)
		assert.True(t, outlived)
		require.NoError(t, WritePolicy(t.Context(), b.store, madeProduct, Policy{Retention: &aYear}))
		assert.Empty(t, expired(SweepRequest{Retention: DefaultRetention}))
		assert.Equal(t, []string{old.ID}, expired(SweepRequest{Retention: DefaultRetention, Explicit: true}))
		b.put("policy.json")
		assert.Empty(t, expired(SweepRequest{Retention: DefaultRetention}), "it is damaged")
	})
}

func TestSweepFreesSpaceInFullStore(t *testing.T) {
	for name, writer := range map[string]bool{"alone": false, "until a writer comes": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b sweepBench) {
				old := b.full()
				time.Sleep(40 * aDay)
				b.full()
				b.store.Inject(func(ctx context.Context, call objecttest.Call) objecttest.Fault {
					if call.Method == "put" && strings.Contains(call.Key, "leases/sweeps") {
						return objecttest.Fault{Err: errors.New("no space left on device")}
					}
					if call.Method == "delete" && writer {
						_, err := b.store.Put(ctx, leaseKey(madeProduct, leaseWriter), nil, object.Always)
						assert.NoError(t, err)
					}
					return objecttest.Fault{}
				})
				report, err := Sweep(t.Context(), b.request())
				assert.Equal(t, []string{old.ID}, report.Expired)
				assert.Equal(t, writer, errors.Is(err, ErrBusy), "%v", err)
				assert.Equal(t, writer, len(b.keys("data/"+old.ID)) > 0)
				b.everythingListedIsWhole()
			})
		})
	}
}

func TestSweepKeepsIntactSnapshotThatPrecedesDamagedOne(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		expired := b.full()
		time.Sleep(time.Hour)
		whole := b.full()
		time.Sleep(35 * 24 * time.Hour)
		marked := b.full()
		require.NoError(t, MarkDamage(t.Context(), b.store, madeProduct, VerifyReport{ID: marked.ID, Damages: []Damage{{What: "cut off"}}}))
		time.Sleep(5 * 24 * time.Hour)

		report := b.sweep()

		assert.Equal(t, []string{expired.ID}, report.Expired)
		assert.Equal(t, []Kept{{whole.ID, "the newest"}, {marked.ID, "damaged, for a person to look at"}}, report.Kept)
	})
}

func TestSweepKeepsASoundSnapshotWhenLaterOnesShareADamagedPiece(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		sound := b.full()
		time.Sleep(time.Hour)
		changed := b.take(makeCopy{parent: &sound, changed: map[int]string{2: "two"}})
		time.Sleep(time.Hour)
		newest := b.take(makeCopy{parent: &changed})
		catalog, err := LoadCatalog(t.Context(), b.store, b.codec, changed.Manifest)
		require.NoError(t, err)
		shared := catalog.Tables[0].Deltas[0].Upserts.Ref
		found := VerifyReport{ID: newest.ID, Damages: []Damage{{Place: shared, What: "cut off"}}}
		require.NoError(t, MarkDamage(t.Context(), b.store, madeProduct, found))

		marked, err := MarkSharedDamage(t.Context(), b.store, b.codec, madeProduct, found)

		require.NoError(t, err)
		assert.Equal(t, []string{changed.ID}, marked)
		time.Sleep(40 * 24 * time.Hour)
		assert.Equal(t, []Kept{{sound.ID, "the newest"}}, b.sweep().Kept)
	})
}
