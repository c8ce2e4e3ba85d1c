package watcher

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// faultyGuards report that the guard of each master cannot restart mysqld.
type faultyGuards struct{ noAgents }

func (faultyGuards) GuardFaults(chain topology.Chain) promote.GuardFaults {
	return promote.GuardFaults{chain.Master(): "it has no unit"}
}

// TestWatcherWithoutAgentsNeverClaimsToHaveKilledMysqld: a failover would go on while the old master runs.
func TestWatcherWithoutAgentsNeverClaimsToHaveKilledMysqld(t *testing.T) {
	chain := caseOf(t, "healthy/all-well").Chain
	env := &leaderEnv{w: New(Config{NewPublisher: func(func(context.Context, *publish.Head) error) Publisher { return nil }})}
	assert.ErrorIs(t, env.World(chain).Kill(t.Context(), chain.Servers[0], "it is frozen"), errors.ErrUnsupported)
	assert.Empty(t, env.World(chain).AnnounceSwitchover(t.Context(), chain.Product, chain.Epoch), "the history names no web server")
	env.World(chain).WithdrawSwitchover(chain.Product, chain.Epoch)
	assert.Empty(t, env.GuardFaults(chain))
}

func TestControllerLearnsOfGuardFaults(t *testing.T) {
	chain := caseOf(t, "healthy/all-well").Chain
	env := &leaderEnv{w: &Watcher{}}
	env.w.SetAgents(faultyGuards{}, noAgents{}, noAgents{}, noAgents{})
	assert.Equal(t, promote.GuardFaults{chain.Master(): "it has no unit"}, env.GuardFaults(chain))
}
