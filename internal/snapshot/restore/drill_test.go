package restore

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// fakePlayer has its server execute a history, but for the transactions that it loses.
type fakePlayer struct {
	server *pretender
	loses  gtidset.Set
	err    error
}

func (p *fakePlayer) Play(_ context.Context, r binlog.Replay) ([]snapshot.Note, error) {
	p.server.job.GTIDs = r.From.Union(r.History.GTIDs).Minus(p.loses)
	return nil, p.err
}

func TestRestoreDrillFailsWhenRealRestoreWouldFail(t *testing.T) {
	segment := binlog.SegmentID{Timeline: 1, Epoch: 1, Seq: 3}.Key("shop")
	truncate := func(t *testing.T, store object.Store) {
		_, err := store.Put(t.Context(), segment, []byte("cut off"), object.Always)
		require.NoError(t, err)
	}
	for name, c := range map[string]struct {
		spoil  func(*testing.T, shelf)
		player fakePlayer
		fails  string
		notes  string
	}{
		"all is well":       {},
		"a damaged segment": {spoil: func(t *testing.T, s shelf) { truncate(t, s.Stores[1].Store) }, fails: segment},
		"a gap": {spoil: func(t *testing.T, s shelf) { require.NoError(t, s.Stores[1].Store.Delete(t.Context(), segment)) },
			fails: "a restore is refused"},
		"the replay stops":       {player: fakePlayer{err: errors.New("error 1032")}, fails: "replay the binary log: error 1032"},
		"the replay falls short": {player: fakePlayer{loses: gtidset.Span(master, 40, 40)}, fails: "it lacks " + master + ":40"},
		"the other store is whole": {notes: segment, spoil: func(t *testing.T, s shelf) {
			s.ship(t, s.Stores[0].Store, 31, 40)
			truncate(t, s.Stores[0].Store)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShelf(t)
			if c.spoil != nil {
				c.spoil(t, s)
			}
			report, err := Drills{Repository: s.Repository, Scratch: &pretender{player: &c.player}}.Run(t.Context(), "")
			require.NoError(t, err)
			require.Equal(t, c.fails == "", report.Passed, report.Failed)
			assert.Contains(t, strings.Join(report.Failed, "; "), c.fails)
			stored, err := s.Drills(t.Context(), s.StoreNamed(report.Store))
			require.NoError(t, err)
			require.Len(t, stored, 1)
			assert.Equal(t, report.Failed, stored[0].Failed)
			if report.Passed {
				assert.EqualValues(t, 10, report.Replayed)
				assert.Contains(t, report.Notes[len(report.Notes)-1].Text, c.notes)
			}
		})
	}
}

func TestDamagedManifestFallsBackToPreviousSnapshot(t *testing.T) {
	store, codec, first := madeIn(t)
	for _, later := range []time.Duration{time.Hour, 2 * time.Hour} {
		key := snapshot.ManifestKey(product, storeCopy(t, store, codec, first.Point.Add(later), twoLots("b"), nil).ID)
		o, err := store.Get(t.Context(), key)
		require.NoError(t, err)
		_, err = store.Put(t.Context(), key, bytes.Replace(o.Body, []byte(`"way"`), []byte("way"), 1), object.Always)
		require.NoError(t, err)
	}
	told := map[string]bool{}
	repository := &snapshot.Repository{Product: product, Codec: codec, Stores: []snapshot.NamedStore{{Name: "only", Store: store}},
		Warn: func(err error) { told[err.Error()] = true }}
	choice, err := Choose(t.Context(), repository, Wanted{SnapshotOnly: true})
	require.ErrorIs(t, err, ErrUnreadable, "nothing says what the newest one held")
	assert.Equal(t, first.ID, choice.Manifest.ID)
	assert.NotEmpty(t, choice.Manifest.Tables)
	assert.Len(t, told, 2)
}
