package probe

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// TestPingsAreSpreadOutAgainAfterProcessStall: all of them were late at the same time, and would be at the same time for ever.
func TestPingsAreSpreadOutAgainAfterProcessStall(t *testing.T) {
	for _, percent := range []int64{100, 300} {
		t.Run(fmt.Sprint(percent), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const many = 3000
				all := &Pacer{}
				all.tempo.Store(&scaledClock{percent: percent, since: time.Now()})
				all.many.Store(true)
				ctx, cancel := context.WithCancel(t.Context())
				var probes []*fakeProbe
				for i := range many {
					probe := &fakeProbe{contact: topology.Answered}
					s := newServerProber("w1", topology.Server{Name: "a"}, probe, 250*time.Millisecond, func() {})
					s.pace = all
					s.pings = phase(i) / many // random turns bunch by chance
					s.schedule = newProbeSchedule(s.pings, s.every)
					probes = append(probes, probe)
					go s.run(ctx)
				}
				time.Sleep(10 * time.Second)
				all.pauseRoutineWork() // holds up all, too
				time.Sleep(5 * time.Second)
				var pings, looks []int
				sum := func(f func(*fakeProbe) int) (n int) {
					for _, probe := range probes {
						n += f(probe)
					}
					return n
				}
				for range 50 {
					p, l := sum((*fakeProbe).pingCount), sum((*fakeProbe).looked)
					time.Sleep(50 * time.Millisecond)
					synctest.Wait()
					pings, looks = append(pings, sum((*fakeProbe).pingCount)-p), append(looks, sum((*fakeProbe).looked)-l)
				}
				expected := many * 100 / int(percent) / 5
				assert.InDelta(t, expected, slices.Max(pings), 0.4*float64(expected))
				assert.InDelta(t, expected, slices.Min(pings), 0.4*float64(expected))
				assert.Less(t, slices.Max(looks), 2*expected/5)
				cancel()
				synctest.Wait()
			})
		})
	}
}

func TestStatusProbeScheduleAlignsWithPings(t *testing.T) {
	for _, every := range []time.Duration{100 * time.Millisecond, 250 * time.Millisecond, time.Second, 10 * time.Second} {
		for range 20 {
			pings := randomPhase()
			l := newProbeSchedule(pings, every)
			rounds := map[int64]int{}
			for i := range 120 {
				early := every / jitterDivisor * time.Duration(i%4) / 3
				_, left := pings.round(0, every)
				n, _ := l.turn.round(left+time.Duration(i)*every-early, l.every)
				rounds[n]++
			}
			for n, pings := range rounds {
				assert.LessOrEqual(t, pings, int(l.every/every), "round %d of %s", n, every)
			}
			assert.InDelta(t, 120*every/l.every, len(rounds), 1)
		}
	}
}
