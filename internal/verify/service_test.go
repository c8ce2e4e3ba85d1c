package verify

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestComparisonReportsUnknownUnlessResultIsProved(t *testing.T) {
	for name, c := range map[string]struct {
		given func(*world)
		want  journal.Equality
		locks bool
	}{
		"equal":               {func(*world) {}, journal.DataEqual, false},
		"hot":                 {func(w *world) { w.hot = true }, journal.DataEqual, true},
		"hot and damaged":     {func(w *world) { w.hot, w.damaged = true, true }, journal.DataDiffers, true},
		"the lock is lost":    {func(w *world) { w.hot, w.lockLost = true, errors.New("killed") }, journal.DataUnknown, true},
		"lagging":             {func(w *world) { w.lag = 400 * time.Millisecond }, journal.DataEqual, false},
		"hot and lagging":     {func(w *world) { w.hot, w.lag = true, 400*time.Millisecond }, journal.DataUnknown, false},
		"lags under the lock": {func(w *world) { w.hot, w.lagUnderLock = true, time.Hour }, journal.DataUnknown, true},
		"never catches up":    {func(w *world) { w.lag = time.Hour }, journal.DataUnknown, false},
		"delayed":             {func(w *world) { w.facts["r"].Link.Delay = topology.Duration(time.Hour) }, journal.DataUnknown, false},
		"unseen":              {func(w *world) { delete(w.facts, "r") }, journal.DataUnknown, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				c.given(w)
				p := w.verify(nil)
				assert.Equal(t, c.want, p.Verification.Result(), "%+v", p.Verification)
				assert.Equal(t, c.want == journal.DataEqual, p.Chain.Servers[1].Doubt == nil)
				assert.Equal(t, c.locks, len(w.locks) > 0)
				for _, held := range w.locks {
					assert.LessOrEqual(t, held, MaxLockTime)
				}
			})
		})
	}
}

func TestComparisonStopsWaitingForAReplicaThatTurnsOutToBeDelayed(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.lag = time.Hour
		time.AfterFunc(5*time.Second, func() {
			w.change(func(*journal.Product) { // the comparison may still read the former facts
				facts := w.facts["r"]
				link := *facts.Link
				link.Delay = topology.Duration(time.Hour)
				facts.Link = &link
				w.facts["r"] = facts
			})
		})
		v := w.verify(nil).Verification
		assert.Contains(t, v.Replicas[0].Why, "it is a delayed replica")
		assert.Less(t, v.Ended.Sub(v.Began), 10*time.Second)
	})
}

func TestReplicaStaysSuspectIfTopologyChangesDuringComparison(t *testing.T) {
	for why, happens := range map[string]func(*world, *journal.Product){
		"became the master": func(_ *world, p *journal.Product) { p.Chain.Epoch++ },
		"a failover has begun": func(_ *world, p *journal.Product) {
			p.Open = &promote.Progress{Plan: promote.Plan{Kind: promote.Failover}}
		},
		"another address":  func(_ *world, p *journal.Product) { p.Chain.Servers[1].Port++ },
		"ann cancelled it": func(w *world, _ *journal.Product) { w.Cancel("shop", "ann") },
		"was replaced": func(w *world, _ *journal.Product) {
			f := w.facts["r"]
			f.Clone = &topology.Clone{Begun: "now", State: topology.CloneCompleted}
			w.facts["r"] = f
		},
		"may still miss rows": func(w *world, _ *journal.Product) { // for half a second only
			before, f := w.facts["r"], w.facts["r"]
			f.Partial = []string{"REPLICATE_IGNORE_DB shop"}
			w.facts["r"] = f
			time.AfterFunc(time.Second/2, func() { w.change(func(*journal.Product) { w.facts["r"] = before }) })
		},
	} {
		t.Run(why, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				p := w.verify(func(p *journal.Product) { happens(w, p) })
				assert.Equal(t, journal.DataUnknown, p.Verification.Result())
				assert.Contains(t, p.Verification.Replicas[0].Why, why)
				assert.Equal(t, &topology.Suspicion{Why: "a filter"}, p.Chain.Servers[1].Doubt)
			})
		})
	}
}

func TestFormerLeaderRunsNoComparisons(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		p := w.verify(func(*journal.Product) { w.resign() })
		synctest.Wait()
		assert.Empty(t, w.State().History)
		_, _, err := w.Start(t.Context(), p, Request{})
		assert.ErrorIs(t, err, ErrNotLeading)
	})
}

func TestScheduledComparisonWaitsUntilPauseEnds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		time.Sleep(time.Minute)
		w.change(func(p *journal.Product) {
			p.Chain.Policy.VerifyEvery, p.Chain.Pause = topology.Duration(time.Minute), &topology.Pause{Until: time.Now().Add(time.Minute)}
		})
		time.Sleep(59 * time.Second)
		require.Empty(t, w.State().History)
		time.Sleep(100 * time.Second)
		assert.Len(t, w.State().History, 2)
	})
}

func TestReplicaThatKeepsItsDataIsComparedAtOnceAndOnlyOnce(t *testing.T) {
	for name, c := range map[string]struct {
		given      func(*world)
		runs       int
		uncompared bool
	}{
		"equal":   {func(*world) {}, 1, false},
		"drifted": {func(w *world) { w.hot, w.damaged = true, true }, 1, false},
		"stopped": {func(w *world) { w.facts["r"].Link.SQL = topology.Off }, 0, true},
		"delayed": {func(w *world) { w.facts["r"].Link.Delay = topology.Duration(time.Hour) }, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.change(func(p *journal.Product) {
					p.Chain.Servers[1].Doubt, p.Chain.Servers[1].Uncompared, p.Chain.Servers[1].Standing = nil, true, topology.Out
					w.facts["r"].Link.IO, w.facts["r"].Link.SQL = topology.On, topology.On
					c.given(w)
				})
				time.Sleep(time.Minute)
				assert.Len(t, w.State().History, c.runs)
				time.Sleep(2 * time.Hour)
				assert.Len(t, w.State().History, c.runs)
				assert.Equal(t, c.uncompared, w.State().Products["shop"].Chain.Servers[1].Uncompared)
			})
		})
	}
}

func TestPersonJoinsOnlyAComparisonThatBeganWithEveryServerInRotation(t *testing.T) {
	for standing, startsAnew := range map[topology.Standing]bool{topology.Out: true, topology.In: false} {
		inWorld(t, func(t *testing.T, w *world) {
			w.change(func(p *journal.Product) {
				p.Chain.Servers[1].Doubt, p.Chain.Servers[1].Uncompared, p.Chain.Servers[1].Standing = nil, true, standing
				w.facts["r"].Link.IO, w.facts["r"].Link.SQL = topology.On, topology.On
				w.lag = time.Hour
			})
			time.Sleep(time.Minute)
			require.NotNil(t, w.Running("shop"))
			w.change(func(p *journal.Product) { p.Chain.Servers[1].Standing = topology.In })

			running, started, err := w.Start(t.Context(), w.State().Products["shop"], Request{Actor: "ann"})
			require.NoError(t, err)
			assert.Equal(t, startsAnew, started)
			assert.Equal(t, startsAnew, running.Actor == "ann")
			assert.Empty(t, w.State().History)
		})
	}
}
