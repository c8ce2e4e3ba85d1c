package binlog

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
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// files is a log with one transaction in each file, whose formats these are.
type files []string

var errEnd = errors.New("the log ends")

func (files) State(context.Context) (State, error) { return State{}, nil }

func (f files) Follow(_ context.Context, _ gtidset.Set, yield func(Event) error, _ func() error) error {
	for i, format := range f {
		gtid := gtidset.Span("aaaaaaaa-0000-0000-0000-000000000001", int64(i+1), int64(i+1))
		if err := errors.Join(yield(Event{Raw: []byte(format), Format: true}),
			yield(Event{Raw: []byte("in " + format), Begins: true, Ends: true, GTID: gtid, Committed: time.Now()})); err != nil {
			return err
		}
	}
	return errEnd
}

func TestShipperKeepsEventsWithTheirFormatDescription(t *testing.T) {
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	require.ErrorIs(t, Ship(t.Context(), ShipRequest{Log: files{"8.0", "8.4", "open"}, Store: store, Codec: codec, Product: "shop",
		Epoch: func() uint64 { return 1 }, Every: time.Hour}), errEnd)
	var got []string
	_, err = Scan(t.Context(), ScanRequest{Repository: &snapshot.Repository{Product: "shop", Codec: codec,
		Stores: []snapshot.NamedStore{{Store: store}}}}, func(e Event) error {
		got = append(got, string(e.Raw))
		return nil
	})
	require.NoError(t, err)
	assert.Equal(t, []string{"8.0", "in 8.0", "8.4", "in 8.4"}, got)
}

// quiet is the log of a master that commits one transaction, and then nothing.
type quiet struct{}

var only = gtidset.Span("aaaaaaaa-0000-0000-0000-000000000001", 1, 1)

func (quiet) State(context.Context) (State, error) {
	return State{Executed: only, Fresh: time.Now()}, nil
}

func (quiet) Follow(ctx context.Context, _ gtidset.Set, yield func(Event) error, idle func() error) error {
	err := errors.Join(yield(Event{Raw: []byte("format"), Format: true}),
		yield(Event{Raw: []byte("event"), Begins: true, Ends: true, GTID: only, Committed: time.Now()}))
	for ; err == nil && ctx.Err() == nil; err = idle() {
		time.Sleep(250 * time.Millisecond)
	}
	return errors.Join(err, ctx.Err())
}

// shipQuietly ships for an hour of the bubble's time, or until that fails.
func shipQuietly(t *testing.T, store object.Store) (last Shipped, err error) {
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	err = Ship(ctx, ShipRequest{Log: quiet{}, Store: store, Codec: codec, Product: "shop", Starts: []gtidset.Set{{}},
		Epoch: func() uint64 { return 1 }, Report: func(s Shipped) { last = s }})
	return last, err
}

func TestIdleShipperRarelyWritesToStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := objecttest.NewMemory()
		last, _ := shipQuietly(t, store)
		assert.Less(t, store.Writes(), 60)
		assert.WithinDuration(t, time.Now(), last.Until, 6*time.Second)
		note, err := getIdleMarker(t.Context(), store, idleMarkerKey("shop"))
		require.NoError(t, err)
		assert.WithinDuration(t, last.Until, note.At, 0, "the last one is written at the end")
	})
}

func TestIdleShipperDetectsFailingStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, refuses, denied := objecttest.NewMemory(), time.Now().Add(10*time.Minute), errors.New("access denied")
		store.Inject(func(context.Context, objecttest.Call) (f objecttest.Fault) {
			if time.Now().After(refuses) {
				f.Err = denied
			}
			return f
		})
		last, err := shipQuietly(t, store)
		require.ErrorIs(t, err, denied)
		assert.False(t, last.Until.After(refuses))
	})
}

func TestShipperRetriesThrottledStoreWithoutRelisting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, listings, refused := objecttest.NewMemory(), 0, map[string]int{}
		store.Inject(func(_ context.Context, c objecttest.Call) (f objecttest.Fault) {
			if c.Method == "list" && strings.HasPrefix(c.Key, SegmentPrefix("shop")) {
				listings++
			}
			if c.Method == "put" && refused[c.Key] < 20 {
				refused[c.Key]++
				f = objecttest.Fault{Err: object.ErrUnavailable, Took: true}
			}
			return f
		})
		last, err := shipQuietly(t, store)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		assert.Equal(t, 1, listings)
		assert.Equal(t, 1, last.Segments)
		assert.Len(t, refused, 2, "the segment and the note")
		assert.NoError(t, last.Unavailable)
	})
}
