package soak

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSoakRoundsAreReproducibleAndCoverEveryOperation(t *testing.T) {
	drawn := map[string]bool{}
	for n := range 2000 {
		script := draw(7, n)
		require.Equal(t, script, draw(7, n))
		read, err := Stage.ParseScript(script.String())
		require.NoError(t, err)
		require.Equal(t, script, read)
		for _, step := range script {
			drawn[step.Operation] = true
		}
	}
	delete(drawn, "")
	assert.Len(t, drawn, len(stageOperations))
	assert.NotEqual(t, draw(7, 1), draw(8, 1))
}

func TestSoakScriptParserRejectsABadStepAndListsValidOnes(t *testing.T) {
	for _, text := range []string{"kil@master", "kill", "kill@db1", "switchover@master"} {
		_, err := Stage.ParseScript(text)
		assert.ErrorContains(t, err, "kill -9 of mysqld", text)
	}
}
