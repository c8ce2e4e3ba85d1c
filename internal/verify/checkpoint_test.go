package verify

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// large has two old tables of 100 chunks each. Until caughtUp it is behind, and applies a transaction each second.
type large struct {
	fake
	caughtUp time.Time
}

const longAgo = "1999-01-01 00:00:00"

func (l large) Tables(context.Context) (map[Name]Listing, error) {
	return map[Name]Listing{{"shop", "a"}: {Created: longAgo}, {"shop", "b"}: {Created: longAgo}}, nil
}

func (l large) Describe(ctx context.Context, name Name) (Table, error) {
	t, err := l.fake.Describe(ctx, name)
	t.Created = longAgo
	return t, err
}

func (l large) Bound(_ context.Context, _ Table, after Key, _ int) (Key, error) {
	n, _ := strconv.Atoi(after.String())
	if n == 99 {
		return nil, nil
	}
	return Key{{fmt.Sprint(n + 1), fmt.Sprint(n + 1)}}, nil
}

func (l large) Position(context.Context) (gtidset.Set, error) {
	return gtidset.Parse(fmt.Sprint("11111111-1111-1111-1111-111111111111:1-", time.Now().Unix()))
}

func (l large) Await(context.Context, gtidset.Set) (bool, error) {
	time.Sleep(min(time.Until(l.caughtUp), MaxLockTime))
	return !time.Now().Before(l.caughtUp), nil
}

func (w *world) enlarge(lag time.Duration) {
	w.Open = func(s topology.Server) Server { return large{fake{w: w, name: s.Name}, time.Now().Add(lag)} }
}

func TestComparisonWaitsForAReplicaThatGetsFurther(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.enlarge(2 * time.Minute)
		assert.Equal(t, journal.DataEqual, w.verify(nil).Verification.Result())
	})
}

func TestNextLeaderContinuesAComparisonOfTheSameData(t *testing.T) {
	for cloned, want := range map[bool]journal.Equality{false: journal.DataEqual, true: journal.DataUnknown} {
		inWorld(t, func(t *testing.T, w *world) {
			w.enlarge(0)
			time.AfterFunc(500*time.Second, w.resign) // of 600
			require.Nil(t, w.verify(nil).Verification)
			synctest.Wait()
			if f := w.facts["r"]; cloned {
				f.Clone = &topology.Clone{Begun: "meanwhile"}
				w.facts["r"] = f
			}
			leading, resign := context.WithTimeout(t.Context(), 140*time.Second)
			defer resign()
			w.Run(leading)
			p := w.State().Products["shop"]
			require.NotNil(t, p.Verification)
			assert.Equal(t, want, p.Verification.Result())
			assert.Equal(t, !cloned, p.Verification.Rows == 200 && p.Verification.Tables == 2)
			assert.Nil(t, p.VerifyCheckpoint)
		})
	}
}
