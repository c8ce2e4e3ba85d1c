package soak

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFailureIsCutDownToItsFewestOperations(t *testing.T) {
	script, err := Stage.ParseScript("verify 3s purge@master 1s add switchover then myisam kill@master 6s pause brake")
	require.NoError(t, err)
	for want, needs := range map[string][]string{
		"purge@master 1s kill@master 6s": {"purge", "kill"},
		"add then brake":                 {"add", nextRound, "brake"},
		"verify 3s":                      {"verify"},
	} {
		tries := 0
		got := fewest(script, func(part Script) bool {
			tries++
			for _, operation := range needs {
				if !part.has(operation) {
					return false
				}
			}
			return true
		})
		assert.Equal(t, want, got.String())
		assert.LessOrEqual(t, tries, 2*len(script), strings.Join(needs, " "))
	}
}

func TestScriptWithItsPastIsPlayedRoundByRound(t *testing.T) {
	result := Result{Past: Script{{Operation: "add"}}, Script: Script{{Operation: "kill", Seat: master}}}
	assert.Equal(t, "add then kill@master", result.withPast().String())
	assert.Equal(t, []Script{result.Past, result.Script}, result.withPast().rounds())
}
