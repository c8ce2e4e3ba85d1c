package sessions

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestCommitsAreSlowOnlyIfThatIsNewAndLasts(t *testing.T) {
	after := func(ms ...int64) (slow topology.SlowCommits) {
		var m commitMeter
		var w topology.CommitWaits
		for i, each := range ms {
			w.Acks, w.AckMicros = w.Acks+10, w.AckMicros+10_000*each
			slow = m.observe(w, time.Unix(int64(10*i), 0))
		}
		return slow
	}
	assert.Equal(t, topology.SlowCommits{Phase: topology.PhaseAck, Ms: 150}, after(1, 150, 150, 150))
	assert.NotZero(t, after(600, 600, 600), "a new leader knows no better time")
	assert.Zero(t, after(150, 150, 150, 150), "an acker that is far away")
	assert.Zero(t, after(1, 900, 900, 1, 900), "bursts")
	assert.Zero(t, after(1, 30, 30, 30))
}
