package probe

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestProbesSlowDownUnderCPUOverload(t *testing.T) {
	var told []bool
	p := &Pacer{OnSlowdown: func(slow bool) { told = append(told, slow) }}
	after := func(d time.Duration) time.Duration { return d * time.Duration(p.clock().percent) / 100 }
	assert.Equal(t, time.Second, after(time.Second))
	p.Adjust(time.Millisecond, 1200)
	assert.Equal(t, time.Second, after(time.Second))
	p.Adjust(20*time.Millisecond, 1200)
	assert.Equal(t, 1500*time.Millisecond, after(time.Second))
	for range 20 {
		p.Adjust(20*time.Millisecond, 1200)
	}
	assert.Equal(t, 8*time.Second, after(time.Second), "and not for ever rarer")
	p.Adjust(6*time.Millisecond, 1200)
	assert.Equal(t, 8*time.Second, after(time.Second))
	for range 100 {
		p.Adjust(0, 1200)
	}
	assert.Equal(t, time.Second, after(time.Second))
	assert.Equal(t, []bool{true, false}, told)
	for range 20 {
		p.Adjust(time.Second, 40)
	}
	assert.Equal(t, time.Second, after(time.Second), "ten chains keep no machine busy")
}

func TestSlowdownDoesNotDelayOnDemandProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		probe := &fakeProbe{contact: topology.Answered}
		s := newServerProber("w1", topology.Server{Name: "a"}, probe, 250*time.Millisecond, func() {})
		s.pace = &Pacer{}
		s.pace.tempo.Store(&scaledClock{percent: maxSlowdownPercent, since: time.Now()})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); s.run(ctx) }()
		time.Sleep(16 * time.Second)
		synctest.Wait() // a look may be due at this moment
		looks := probe.looked()
		assert.InDelta(t, 2, looks, 1)
		start := time.Now()
		s.probeNow(ctx)
		assert.Zero(t, time.Since(start))
		assert.Equal(t, looks+1, probe.looked())
		cancel()
		<-done
	})
}

// TestSchedulingDelayRevealsCPUOverload: more work than the processors can do at once.
func TestSchedulingDelayRevealsCPUOverload(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the other processors stay free for the tests of other packages
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 50 * runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for ctx.Err() == nil {
				for start := time.Now(); time.Since(start) < time.Millisecond; {
					continue
				}
				runtime.Gosched()
			}
		})
	}
	assert.Greater(t, measureSchedulingDelay(ctx), slowDownDelay)
}

func TestSuspectMasterIsRecheckedSoonThenWithBackoff(t *testing.T) {
	var w suspectBackoff
	every := 250 * time.Millisecond
	after := func(rule string) time.Duration {
		return w.next(topology.Verdict{Rule: topology.RuleName(rule), Action: topology.Wait}, every)
	}
	assert.Equal(t, every, after("facts-missing"), "which hundreds of chains are at a start")
	for _, wanted := range []time.Duration{20, 40, 80, 160, 250, 250} {
		assert.Equal(t, wanted*time.Millisecond, after("master-suspect"))
	}
	assert.Equal(t, every, after("too-few-views"))
	assert.Equal(t, firstSuspectDelay, after("master-suspect"), "it begins anew")
}

func TestRoutineWorkPausesForPossibleFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Pacer{}
		p.pauseRoutineWork()
		assert.Zero(t, p.RoutineDelay(), "with a few servers nobody has to wait")
		p.many.Store(true)
		p.pauseRoutineWork()
		time.Sleep(priorityPause - time.Millisecond)
		assert.Positive(t, p.RoutineDelay())
		time.Sleep(time.Millisecond)
		assert.Zero(t, p.RoutineDelay())
		p.pauseRoutineWork()
		assert.Zero(t, p.RoutineDelay(), "servers that come and go hold up the others once in a while only")
		time.Sleep(minPriorityPauseGap)
		p.pauseRoutineWork()
		assert.Positive(t, p.RoutineDelay())
	})
}

func TestRoutinePingsPauseWhenServerIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		p := &Pacer{}
		p.many.Store(true)
		start := func(name string) (*fakeProbe, *serverProber) {
			probe := &fakeProbe{contact: topology.Answered}
			s := newServerProber("w1", topology.Server{Name: name}, probe, 20*time.Millisecond, func() {})
			s.pace = p
			go s.run(ctx)
			return probe, s
		}
		master, ofMaster := start("a")
		other, ofOther := start("b")
		time.Sleep(time.Minute)
		synctest.Wait() // a ping may be due at this moment
		master.be(topology.Refused)
		ofMaster.probeNow(ctx) // finds it dead
		before := other.pingCount()
		time.Sleep(priorityPause - time.Millisecond)
		assert.Equal(t, before, other.pingCount())
		ofOther.probeNow(ctx)
		assert.Equal(t, before+1, other.pingCount(), "what is asked for does not wait")
		time.Sleep(3 * priorityPause)
		assert.Greater(t, other.pingCount(), before+1)
		cancel()
		synctest.Wait()
	})
}

func TestHealthyChainsTickLessOftenInLargeFleet(t *testing.T) {
	const every = 250 * time.Millisecond
	well, ill := topology.Verdict{Action: topology.None}, topology.Verdict{Action: topology.Wait}
	p := &Pacer{}
	assert.Equal(t, every, p.idleTickInterval(well, every))
	p.many.Store(true)
	assert.Equal(t, StatusProbeInterval, p.idleTickInterval(well, every))
	assert.Equal(t, 2*StatusProbeInterval, p.idleTickInterval(well, 2*StatusProbeInterval))
	assert.Equal(t, every, p.idleTickInterval(ill, every))
}
