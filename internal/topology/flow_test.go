package topology

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// mill is a master whose clients wait for their commits, and a candidate that executes at its own pace.
type mill struct {
	clients            float64
	commit             time.Duration // without a delay
	applies            float64       // transactions a second
	received, executed float64
	now                time.Time
	flow               Flow
	pace               Pace
}

func (m *mill) facts() *Facts {
	span := func(n float64) gtidset.Set { return gtidset.Span(uuidOf(0), 1, 1+int64(n)) }
	return &Facts{Executed: span(m.executed), Link: &Link{Received: span(m.received), Behind: Duration(m.lag())}}
}

func (m *mill) lag() time.Duration {
	return time.Duration((m.received - m.executed) / max(m.applies, 1) * float64(time.Second))
}

// run returns the master's rate and the largest lag.
func (m *mill) run(lasts, look, limit time.Duration) (rate float64, worst time.Duration) {
	before := m.received
	for range lasts / look {
		m.received += m.clients / (m.commit + m.flow.Delay).Seconds() * look.Seconds()
		m.executed = min(m.executed+m.applies*look.Seconds(), m.received)
		m.now, worst = m.now.Add(look), max(worst, m.lag())
		m.flow.Observe(m.facts(), m.now, limit)
	}
	return (m.received - before) / lasts.Seconds(), worst
}

func TestFlowControlLimitsLagAndCostsLittleThroughput(t *testing.T) {
	for _, m := range []mill{
		{clients: 64, commit: 80 * time.Millisecond, applies: 450},
		{clients: 64, commit: 5 * time.Millisecond, applies: 3000},
		{clients: 1, commit: 2 * time.Millisecond, applies: 200},
		{clients: 500, commit: 20 * time.Millisecond, applies: 2000},
	} {
		for _, limit := range []time.Duration{time.Second, 5 * time.Second} {
			t.Run(fmt.Sprint(m.clients, " clients, ", m.applies, ", ", limit), func(t *testing.T) {
				m := m
				m.run(time.Minute, 250*time.Millisecond, limit)
				rate, worst := m.run(time.Minute, 250*time.Millisecond, limit)
				assert.Less(t, worst, limit)
				assert.InEpsilon(t, m.applies, rate, 0.1)
			})
		}
	}
}

func TestFlowControlDoesNotThrottleWhileTheCandidateKeepsUp(t *testing.T) {
	m := mill{clients: 64, commit: 80 * time.Millisecond, applies: 1000}
	rate, _ := m.run(time.Minute, time.Second, time.Second)
	assert.InDelta(t, 800, rate, 1)
}

func TestFlowControlThrottleIsBoundedAndEndsWithItsCause(t *testing.T) {
	for name, reason := range map[string]func(*mill){
		"the candidate is stuck":  func(m *mill) { m.applies = 0 },
		"the candidate is faster": func(m *mill) { m.applies = 5000 },
		"the clients are gone":    func(m *mill) { m.clients, m.applies = 0, 5000 },
	} {
		m := mill{clients: 64, commit: 80 * time.Millisecond, applies: 10}
		m.run(20*time.Second, 250*time.Millisecond, time.Second)
		assert.Equal(t, MaxThrottle, m.flow.Delay, name)
		reason(&m)
		m.run(10*time.Second, 250*time.Millisecond, time.Second)
		assert.Zero(t, m.flow.Delay, name)
		assert.Equal(t, m.applies == 0, m.flow.Stuck, name)
	}
}

func TestThrottleIsDistinguishedFromAnOperatorsCommitDelay(t *testing.T) {
	own := CommitDelay{Micros: 2000, Count: 10}
	assert.Zero(t, own.Throttle())
	assert.Equal(t, CommitDelay{Micros: 2037}, own.Throttled(time.Millisecond), "never less than a person has set")
	assert.Equal(t, 500037*time.Microsecond, own.Throttled(time.Hour).Throttle())
}

func TestPaceForgetsAFastCatchUpOnceTheApplierIsSlow(t *testing.T) {
	m := mill{clients: 64, commit: 80 * time.Millisecond}
	var drain Duration
	for _, m.applies = range []float64{700, 700, 700, 700, 20, 20} {
		m.run(time.Second, time.Second, time.Hour)
		_, drain = m.pace.Observe(m.facts(), m.now)
	}
	f := m.facts()
	assert.InEpsilon(t, float64(f.Held().Minus(f.Executed).Count())/20, drain.Std().Seconds(), 0.1)
}

func TestPaceEstimatesRelayLogDrainTime(t *testing.T) {
	m := mill{clients: 64, commit: 80 * time.Millisecond, applies: 400}
	look := func() (rate int, drain Duration) {
		m.run(time.Second, time.Second, time.Hour)
		return m.pace.Observe(m.facts(), m.now)
	}
	for range 9 {
		look()
	}
	rate, drain := look()
	assert.Equal(t, 400, rate)
	assert.InDelta(t, 10, drain.Std().Seconds(), 0.5)

	m.applies = 0
	for range 100 {
		m.clients = 0
		_, drain = look()
	}
	assert.GreaterOrEqual(t, drain.Std(), 99*time.Second, "an applier that stands is not promised to be done soon")

	m.applies = 1e6
	_, drain = look()
	assert.Zero(t, drain)
}
