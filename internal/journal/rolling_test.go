package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestRollingRestartConfirmsOnlyServerItPutInMaintenance(t *testing.T) {
	l := newLog(t)
	now := func() promote.Rolling { return *l.Products["shop"].Rolling }
	roll := func(next *promote.Rolling) Command {
		return Command{Roll: &SetRollingRestart{Product: "shop", Next: *next}}
	}
	accept := func(standing topology.Standing, rolling uint64) Command {
		return Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Maintain, Epoch: 1, Rolling: rolling, Commit: 1,
			Steps: []promote.Step{{Goal: promote.Standing, Server: "c", Standing: standing}}}}
	}
	finish := func() { l.do(Command{Done: &StepDone{Product: "shop", Plan: l.Plans}}) }
	first := promote.Rolling{State: promote.RollingRunning, Epoch: 1,
		Servers: []promote.Restart{{Server: "c", Stage: promote.RestartOrdered, Order: 1}}}
	l.do(roll(&first))
	l.stale(roll(&first)) // a second operator
	l.stale(roll(now().WithStage(promote.RestartConfirmed)))

	l.stale(accept(topology.Maintenance, now().Version+1))
	l.do(accept(topology.Maintenance, now().Version))
	finish()
	require.Equal(t, "c", now().Out)
	l.do(roll(now().WithStage(promote.RestartConfirmed)))
	assert.Equal(t, "restart begun", l.History[len(l.History)-1].What)
	copied, err := Decode(must(l.Encode()))
	require.NoError(t, err)
	assert.Equal(t, now(), *copied.Products["shop"].Rolling)

	l.do(accept(topology.Out, 0)) // a person ends the maintenance
	l.stale(roll(now().WithStage(promote.RestartConfirmed)))
	finish()
	assert.Empty(t, now().Out)
	l.stale(roll(now().WithStage(promote.RestartConfirmed)))

	l.do(accept(topology.Maintenance, now().Version))
	l.do(Command{Abort: &EndPlan{Product: "shop", Plan: l.Plans, Why: "c does not answer"}})
	assert.Equal(t, promote.RollingStopped, now().State)
	assert.Contains(t, now().Problem, "c does not answer")
}
