package binlog

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology"
)

// files is a log with one transaction in each file, whose formats these are.
type files []string

var errEnd = errors.New("the log ends")

func (files) State(context.Context) (State, error) { return State{}, nil }

func (f files) Follow(_ context.Context, _ topology.GTIDSet, yield func(Event) error, _ func() error) error {
	for i, format := range f {
		gtid := topology.GTIDSpan("aaaaaaaa-0000-0000-0000-000000000001", int64(i+1), int64(i+1))
		if err := errors.Join(yield(Event{Raw: []byte(format), Format: true}),
			yield(Event{Raw: []byte("in " + format), Begins: true, Ends: true, GTID: gtid, Committed: time.Now()})); err != nil {
			return err
		}
	}
	return errEnd
}

func TestEventsStayUnderTheFormatOfTheirFile(t *testing.T) {
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	require.ErrorIs(t, Ship(t.Context(), ShipRequest{Log: files{"8.0", "8.4", "open"}, Store: store, Codec: codec, Product: "shop",
		Epoch: func() uint64 { return 1 }, Every: time.Hour}), errEnd)
	var got []string
	_, err = Scan(t.Context(), ScanRequest{Repository: &snapshot.Repository{Product: "shop", Codec: codec,
		Places: []snapshot.NamedStore{{Store: store}}}}, func(e Event) error {
		got = append(got, string(e.Raw))
		return nil
	})
	require.NoError(t, err)
	assert.Equal(t, []string{"8.0", "in 8.0", "8.4", "in 8.4"}, got)
}
