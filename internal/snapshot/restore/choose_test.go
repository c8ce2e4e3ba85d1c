package restore

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const master = "aaaaaaaa-0000-0000-0000-000000000001"

var noon = time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC)

// shelf has snapshots of 10, 20 and 30 transactions, one an hour, in its first store, the
// last two in its second too, and the binary log up to 40 in the second alone.
type shelf struct {
	*snapshot.Repository
	ids []string
}

func newShelf(t *testing.T) shelf {
	t.Helper()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	s := shelf{Repository: &snapshot.Repository{Product: "shop", Codec: codec,
		Stores: []snapshot.NamedStore{{Name: "near", Store: objecttest.NewMemory()}, {Name: "far", Store: objecttest.NewMemory()}}}}
	near, far := s.Stores[0].Store, s.Stores[1].Store
	for i := range 3 {
		id := s.put(t, near, noon.Add(time.Duration(i)*time.Hour), int64(10*(i+1)))
		if s.ids = append(s.ids, id); i > 0 {
			require.NoError(t, snapshot.CopySnapshot(t.Context(), near, far, codec, "shop", id))
		}
	}
	s.ship(t, far, 31, 40)
	return s
}

// put stores a snapshot of a server without tables that executed so many transactions.
func (s shelf) put(t *testing.T, store object.Store, at time.Time, executed int64) string {
	t.Helper()
	m := snapshot.Manifest{Format: snapshot.Format, ID: snapshot.NewID(at, 1), Product: "shop", Epoch: 1, Server: "db4", Started: at,
		Point: at, Finished: at, Full: true,
		GTIDs: gtidset.Span(master, 1, executed)}
	ref := func(name string, content any) snapshot.Ref {
		plain, err := json.Marshal(content)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), store, s.Codec, snapshot.DataPrefix("shop", m.ID)+name, plain)
		require.NoError(t, err)
		return ref
	}
	m.Schema, m.Catalog = ref("schema", snapshot.Schema{}), ref("catalog", snapshot.Catalog{})
	require.NoError(t, snapshot.PutManifest(t.Context(), store, s.Codec, m))
	return m.ID
}

// log is a binary log of empty transactions, one a minute from three o'clock on.
type log struct{ first, last int64 }

var errEnd = errors.New("the log ends")

func (l log) State(context.Context) (binlog.State, error) {
	return binlog.State{UUID: master, Executed: gtidset.Span(master, 1, l.last)}, nil
}

func (l log) Follow(_ context.Context, _ gtidset.Set, yield func(binlog.Event) error, idle func() error) error {
	if err := yield(binlog.Event{Raw: []byte("format"), Format: true}); err != nil {
		return err
	}
	for n := l.first; n <= l.last; n++ {
		at := noon.Add(3*time.Hour + time.Duration(n-l.first)*time.Minute)
		if err := yield(binlog.Event{Raw: []byte("event"), Begins: true, Ends: true, GTID: gtidset.Span(master, n, n),
			Committed: at}); err != nil {
			return err
		}
	}
	return errors.Join(idle(), errEnd)
}

func (s shelf) ship(t *testing.T, store object.Store, first, last int64) {
	t.Helper()
	start := gtidset.Span(master, 1, first-1)
	err := binlog.Ship(t.Context(), binlog.ShipRequest{Log: log{first, last}, Store: store, Codec: s.Codec, Product: "shop",
		Epoch: func() uint64 { return 1 }, Starts: []gtidset.Set{start}, Bytes: 1,
		Now: func() time.Time { return noon.Add(5 * time.Hour) }})
	require.ErrorIs(t, err, errEnd)
}

func begun(id string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return id, nil }
}

func TestRestorePicksNewestSnapshotAndLongestBinlog(t *testing.T) {
	s := newShelf(t)
	for _, c := range []struct {
		name     string
		wanted   Wanted
		snapshot int
		place    string
		replayed int64 // -1: no history
	}{
		{"all that is stored", Wanted{}, 2, "near", 10},
		{"no binary log", Wanted{SnapshotOnly: true}, 2, "near", -1},
		{"one by its name", Wanted{Snapshot: s.ids[0], SnapshotOnly: true}, 0, "near", -1},
		{"up to a time", Wanted{ToTime: noon.Add(3*time.Hour + 90*time.Second)}, 2, "near", 2},
		{"up to a set", Wanted{ToGTIDs: gtidset.Span(master, 1, 35)}, 2, "near", 5},
		{"a set that the newest is beyond", Wanted{ToGTIDs: gtidset.Span(master, 1, 20), SnapshotOnly: true}, 1, "near", -1},
		{"what an earlier restore began with", Wanted{Unfinished: begun(s.ids[1]), SnapshotOnly: true}, 1, "near", -1},
		{"nothing was begun", Wanted{Unfinished: begun("")}, 2, "near", 10},
		{"a name goes before what was begun", Wanted{Snapshot: s.ids[2], Unfinished: begun(s.ids[1]), SnapshotOnly: true}, 2, "near", -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			choice, err := Choose(t.Context(), s.Repository, c.wanted)
			require.NoError(t, err)
			assert.Equal(t, s.ids[c.snapshot], choice.Manifest.ID)
			assert.Equal(t, c.place, choice.From.Name)
			if c.replayed < 0 {
				assert.Nil(t, choice.History)
				return
			}
			require.NotNil(t, choice.History)
			assert.Equal(t, c.replayed, choice.History.GTIDs.Count())
		})
	}
}

func TestUnsatisfiableRestoreRequestsAreRejected(t *testing.T) {
	s := newShelf(t)
	_, err := Choose(t.Context(), s.Repository, Wanted{ToTime: noon.Add(-time.Hour)})
	assert.ErrorIs(t, err, snapshot.ErrNoSnapshot, "before any snapshot")
	_, err = Choose(t.Context(), s.Repository, Wanted{ToGTIDs: gtidset.Span(master, 1, 5)})
	assert.ErrorIs(t, err, snapshot.ErrNoSnapshot, "less than any snapshot holds")
	choice, err := Choose(t.Context(), s.Repository, Wanted{ToTime: noon.Add(24 * time.Hour), LeasePurpose: "test"})
	assert.ErrorIs(t, err, binlog.ErrHistory, "later than what was shipped")
	assert.Equal(t, s.ids[2], choice.Manifest.ID, "it is named, to be restored alone")
	var gone *SnapshotGoneError
	_, err = Choose(t.Context(), s.Repository, Wanted{Unfinished: begun("20200101T000000Z-e1-aaaaaa")})
	require.ErrorAs(t, err, &gone)
	assert.ErrorContains(t, err, "snapshot 20200101T000000Z-e1-aaaaaa is unfinished")

	// The last three transactions of the newest did not survive a promotion.
	for _, p := range s.Stores {
		require.NoError(t, snapshot.PutTimelines(t.Context(), p.Store, "shop", snapshot.Timelines{{Number: 1,
			Cuts: []snapshot.Cut{{Epoch: 2, UUID: "bbbbbbbb-0000-0000-0000-000000000002", GTIDs: gtidset.Span(master, 1, 27)}}}}))
	}
	_, err = Choose(t.Context(), s.Repository, Wanted{SnapshotOnly: true})
	require.ErrorAs(t, err, new(*IncompleteError), "the newest good one alone lacks transactions that survived")
	assert.ErrorContains(t, err, "lacks "+master+":21-27. The later snapshot "+s.ids[2]+" holds them, but also "+master+":28-30,")
	choice, err = Choose(t.Context(), s.Repository, Wanted{SnapshotOnly: true, CatchesUp: true})
	require.NoError(t, err)
	assert.Equal(t, s.ids[1], choice.Manifest.ID, "the newest good one")
	_, err = Choose(t.Context(), s.Repository, Wanted{Snapshot: s.ids[2], SnapshotOnly: true})
	assert.ErrorIs(t, err, ErrDiverged)
	_, err = Choose(t.Context(), s.Repository, Wanted{Snapshot: s.ids[2], SnapshotOnly: true, IncludeDiverged: true})
	assert.NoError(t, err)
}

func TestChosenSnapshotIsProtectedFromPruningUntilReleased(t *testing.T) {
	s := newShelf(t)
	leases := func() int {
		entries, err := s.Stores[0].Store.List(t.Context(), snapshot.Prefix("shop")+"leases/")
		require.NoError(t, err)
		return len(entries)
	}
	choice, err := Choose(t.Context(), s.Repository, Wanted{SnapshotOnly: true})
	require.NoError(t, err)
	assert.Zero(t, leases(), "it is only looked at")
	choice.Release()
	choice, err = Choose(t.Context(), s.Repository, Wanted{SnapshotOnly: true, LeasePurpose: "restore"})
	require.NoError(t, err)
	assert.Equal(t, 1, leases())
	choice.Release()
	assert.Zero(t, leases())
}
