package snapshot

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// withAndWithoutIdentity runs a test on an encrypted store: once with a sweep that can decrypt it, and once with one that cannot.
func withAndWithoutIdentity(t *testing.T, run func(t *testing.T, b sweepBench, r SweepRequest)) {
	t.Helper()
	recipient, identity := newKeys(t)
	private := encryptedCodec(t, []string{recipient}, identity)
	keys, err := ParseKeys([]string{recipient}, nil)
	require.NoError(t, err)
	public, err := NewEncryptedCodec(keys)
	require.NoError(t, err)
	for name, codec := range map[string]*Codec{"with the identity": private, "without the identity": public} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := sweepBench{t, objecttest.NewMemory(), private}
				r := b.request()
				r.Codec, r.Marks = codec, &RefCache{}
				run(t, b, r)
			})
		})
	}
}

func (b sweepBench) run(r SweepRequest) SweepReport {
	b.t.Helper()
	report, err := Sweep(b.t.Context(), r)
	require.NoError(b.t, err)
	return report
}

// cut removes the last bytes of an object, or the object if there are no more. It returns what puts them back.
func (b sweepBench) cut(key string, bytes int) (repair func()) {
	b.t.Helper()
	o, err := b.store.Get(b.t.Context(), key)
	require.NoError(b.t, err)
	if bytes < len(o.Body) {
		_, err = b.store.Put(b.t.Context(), key, o.Body[:len(o.Body)-bytes], object.Always)
	} else {
		err = b.store.Delete(b.t.Context(), key)
	}
	require.NoError(b.t, err)
	return func() {
		_, err := b.store.Put(b.t.Context(), key, o.Body, object.Always)
		require.NoError(b.t, err)
	}
}

const allBytes = 1 << 30

func TestSweepKeepsAWholeSnapshotInPlaceOfOnesThatLostAnObject(t *testing.T) {
	for _, name := range []string{"w0-000001", "catalog", "schema"} {
		for how, bytes := range map[string]int{" is gone": allBytes, " is cut off": 1} {
			t.Run(name+how, func(t *testing.T) {
				withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
					var all []madeCopy
					for range 4 {
						all = append(all, b.full())
						time.Sleep(time.Hour)
					}
					b.run(r) // a cached catalog must not hide its loss
					b.cut(DataPrefix(madeProduct, all[2].ID)+name, bytes)
					b.cut(DataPrefix(madeProduct, all[3].ID)+name, bytes)
					time.Sleep(40 * aDay)

					r.DryRun = true
					dry := b.run(r)
					assert.Empty(t, b.keys("damaged/"))
					r.DryRun = false
					report := b.run(r)

					assert.Equal(t, []Kept{{all[1].ID, "the newest"}}, report.Kept)
					assert.Equal(t, dry.Expired, report.Expired)
					assert.Contains(t, strings.Join(report.Warnings, "\n"), all[3].ID)
					requireWhole(t, b.store, b.codec, all[1].ID)
				})
			})
		}
	}
}

func TestSweepExpiresNothingIfNoSnapshotIsWhole(t *testing.T) {
	withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
		old := b.full()
		time.Sleep(40 * aDay)
		b.take(makeCopy{parent: &old, changed: map[int]string{2: "two"}})
		b.cut(old.Data.Chunks[0].Key, allBytes)
		data := b.keys("data/")
		report := b.run(r)
		assert.NotEmpty(t, report.Held)
		assert.Empty(t, report.Expired)
		assert.Len(t, report.Kept, 2, "the report counts all that stay")
		assert.Equal(t, data, b.keys("data/"))
	})
}

func TestSweepWithoutIdentityKeepsAFullSnapshotBesideIncrementalOnes(t *testing.T) {
	withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
		whole := b.full()
		time.Sleep(time.Hour)
		broken := b.full()
		time.Sleep(time.Hour)
		b.take(makeCopy{parent: &broken})
		b.cut(broken.Data.Chunks[0].Key, allBytes)
		time.Sleep(40 * aDay)
		assert.Contains(t, b.run(r).Expired, broken.ID)
		requireWhole(t, b.store, b.codec, whole.ID)
	})
}

func TestSweepRemovesItsOwnMarkWhenTheObjectIsBack(t *testing.T) {
	withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
		verified := b.full()
		require.NoError(t, MarkDamage(t.Context(), b.store, madeProduct, VerifyReport{ID: verified.ID, Damages: []Damage{{What: "a bit"}}}))
		time.Sleep(time.Hour)
		newest := b.full()
		repairs := []func(){b.cut(verified.Data.Chunks[0].Key, allBytes), b.cut(newest.Data.Chunks[0].Key, allBytes)}
		b.run(r)
		assert.Len(t, b.keys("damaged/"), 2)
		for _, repair := range repairs {
			repair()
		}
		assert.Contains(t, b.run(r).Kept, Kept{newest.ID, "the newest"})
		assert.Equal(t, []string{"damaged/" + verified.ID}, b.keys("damaged/"), "sizes do not refute a verification")
	})
}

// hidingOnce leaves a key out of the listing of the whole product, as when a snapshot is finished while that listing runs.
type hidingOnce struct{ hiding }

func (h hidingOnce) List(ctx context.Context, prefix string) ([]object.Entry, error) {
	if prefix == Prefix(madeProduct) {
		return h.hiding.List(ctx, prefix)
	}
	return h.Store.List(ctx, prefix)
}

func TestSweepMarksNoSnapshotWhoseObjectOnlyItsListingLacks(t *testing.T) {
	withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
		newest := b.full()
		r.Store = hidingOnce{hiding{b.store, newest.Data.Chunks[0].Key}}
		assert.Empty(t, b.run(r).Warnings)
		assert.Empty(t, b.keys("damaged/"))
	})
}

func TestSweepKeepsAWholeSnapshotInAStoreThatTakesNoMark(t *testing.T) {
	withAndWithoutIdentity(t, func(t *testing.T, b sweepBench, r SweepRequest) {
		expired := b.full()
		time.Sleep(time.Hour)
		whole := b.full()
		time.Sleep(40 * aDay)
		b.cut(b.full().Data.Chunks[0].Key, allBytes)
		b.store.Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
			if call.Method == "put" {
				return objecttest.Fault{Err: errors.New("no space left on device")}
			}
			return objecttest.Fault{}
		})
		assert.Equal(t, []string{expired.ID}, b.run(r).Expired)
		requireWhole(t, b.store, b.codec, whole.ID)
	})
}

func TestSweepGoesOnBesideASnapshotThatDoesNotSayWhatItUses(t *testing.T) {
	for name, spoil := range map[string]func(b sweepBench, m madeCopy){
		"its catalog is gone":     func(b sweepBench, m madeCopy) { b.cut(m.Catalog.Key, allBytes) },
		"its manifest is cut off": func(b sweepBench, m madeCopy) { b.cut(ManifestKey(madeProduct, m.ID), 9) },
		"its catalog has other bytes": func(b sweepBench, m madeCopy) {
			_, err := b.store.Put(b.t.Context(), m.Catalog.Key, make([]byte, m.Catalog.Bytes), object.Always)
			require.NoError(b.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b sweepBench) {
				parent := b.full()
				time.Sleep(20 * aDay)
				damaged := b.take(makeCopy{parent: &parent, changed: map[int]string{2: "two"},
					unlike: func(m *Manifest) { m.FullAt = parent.Point }})
				whole := map[string][]byte{}
				for _, key := range []string{damaged.Catalog.Key, ManifestKey(madeProduct, damaged.ID)} {
					o, err := b.store.Get(t.Context(), key)
					require.NoError(t, err)
					whole[key] = o.Body
				}
				spoil(b, damaged)
				time.Sleep(aDay)
				b.full()
				time.Sleep(time.Hour)
				later := b.full()
				time.Sleep(15 * aDay)
				b.full()

				report := b.run(b.request())

				assert.Empty(t, report.Held)
				assert.Equal(t, []string{parent.ID, later.ID}, report.Expired)
				assert.Len(t, report.Kept, len(b.keys("snapshots/")))
				assert.Contains(t, strings.Join(report.Warnings, "\n"), damaged.ID)
				assert.Empty(t, b.keys("data/"+later.ID))
				for key, body := range whole {
					_, err := b.store.Put(t.Context(), key, body, object.Always)
					require.NoError(t, err)
				}
				b.everythingListedIsWhole()
			})
		})
	}
}

func TestSweepFreesDataFromBeforeTheFullSnapshotThatALostCatalogBuiltOn(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		old := b.full()
		time.Sleep(40 * aDay)
		parent := b.full()
		time.Sleep(time.Hour)
		b.cut(b.take(makeCopy{parent: &parent, unlike: func(m *Manifest) { m.FullAt = parent.Point }}).Catalog.Key, allBytes)
		b.run(b.request())
		assert.Empty(t, b.keys("data/"+old.ID))
	})
}

func TestSearchForSharedDamageMarksASnapshotThatLostItsCatalog(t *testing.T) {
	inBubble(t, func(t *testing.T, b sweepBench) {
		parent := b.full()
		time.Sleep(time.Hour)
		child := b.take(makeCopy{parent: &parent})
		b.cut(parent.Catalog.Key, allBytes)
		found := VerifyReport{ID: child.ID, Damages: []Damage{{Place: parent.Data.Chunks[0].Ref, What: "cut off"}}}
		marked, err := MarkSharedDamage(t.Context(), b.store, b.codec, madeProduct, found)
		require.NoError(t, err)
		assert.Equal(t, []string{parent.ID}, marked)
	})
}
