package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestHeartbeatHangsOnlyWhileACommitOrTheDiskDoes(t *testing.T) {
	busy := func(reads int64) topology.Workload {
		return topology.Workload{Statements: "reports", Disk: [5]topology.DiskWork{{Pending: true, Done: reads}}}
	}
	committing := topology.Workload{Statements: "reports", Committing: true}
	for fact, c := range map[string]struct {
		at      func(second int64) topology.Workload
		hanging float64 // seconds, after 30
	}{
		"queries keep the disk busy": {busy, 0},
		"a query passes through its commit": {func(s int64) topology.Workload {
			return topology.Workload{Statements: "reports", Committing: s > 27}
		}, 0},
		"a commit hangs beside queries":  {func(int64) topology.Workload { return committing }, 30},
		"queries wait for a stuck disk":  {func(int64) topology.Workload { return busy(7) }, 29},
		"the disk sticks in an overload": {func(s int64) topology.Workload { return busy(min(s, 18)) }, 12},
		"nothing else runs":              {func(int64) topology.Workload { return topology.Workload{} }, 30},
	} {
		watching(t, func(t *testing.T, s *serverProber, probe *fakeProbe, _ func() int) {
			s.setHeartbeatInterval(t.Context(), time.Second)
			for second := range int64(30) {
				probe.mu.Lock()
				probe.workload = c.at(second)
				probe.mu.Unlock()
				time.Sleep(time.Second)
			}
			seen := s.sighting()
			assert.InDelta(t, c.hanging, seen.Hanging.Std().Seconds(), 0.5, fact)
			assert.Equal(t, c.hanging == 0, seen.Overload.Statements == "reports", fact)
			probe.answers <- true
			synctest.Wait()
			assert.Zero(t, s.sighting().Overload, fact)
		})
	}
}
