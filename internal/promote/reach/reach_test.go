package reach

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

// healthy returns the rule table's case of a chain in which all is well.
func healthy(t *testing.T) (c topology.Case) {
	t.Helper()
	rulecase.Read(t, "healthy/all-well", &c)
	return c
}

func TestEveryStepGoalHasAHandler(t *testing.T) {
	seen := map[promote.Goal]bool{}
	for _, g := range Goals {
		assert.False(t, seen[g.Goal], "%s once", g.Goal)
		seen[g.Goal] = true
		assert.NotNil(t, g.reach, g.Goal)
	}
	_, err := Step(t.Context(), nil, topology.Chain{}, promote.Plan{}, promote.Step{Goal: "unheard-of"})
	assert.ErrorContains(t, err, "upgrade this watcher")
}
