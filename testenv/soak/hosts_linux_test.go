package soak

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// doneBriskly is what comes of a script if each operation takes so long that the expected number fits into an aftermath.
func doneBriskly(script Script) (done []*Done) {
	at := time.Time{}
	for _, part := range script.parts() {
		done = append(done, &Done{familyOf(part[0].Operation), at, at})
		at = at.Add(aftermath / stepsOfAftermath)
	}
	return done
}

func TestEachOrderedPairOccursWithinFewRounds(t *testing.T) {
	pairs, err := OpenPairs("")
	require.NoError(t, err)
	all := len(hostOperations.families()) * len(hostOperations.families())
	assert.Contains(t, pairs.String(), "not yet after kill: restart upgrade")
	rounds := 0
	for ; len(pairs.seen) < all; rounds++ {
		require.Less(t, rounds, 40, pairs)
		require.NoError(t, pairs.note(doneBriskly(pairs.draw(Options{On: Hosts, Seed: 1}.shape(), rounds))))
	}
	assert.Equal(t, fmt.Sprintf("%d of %d ordered pairs have occurred", all, all), pairs.String())
	t.Log(rounds, "rounds")
}

func TestRoundsOnHostsAreReproducibleAndCoverEveryOperation(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(300) {
		o := Options{On: Hosts, Seed: seed}
		script := firstRoundOf(t, o)
		require.Equal(t, script, firstRoundOf(t, o))
		read, err := Hosts.ParseScript(script.String())
		require.NoError(t, err)
		require.Equal(t, script, read)
		for _, step := range script {
			drawn[step.Operation] = true
			assert.False(t, step.Seat == slave && o.shape().servers == 3, "three servers have no slave")
		}
	}
	delete(drawn, "")
	assert.Len(t, drawn, len(hostOperations))
}

func firstRoundOf(t *testing.T, o Options) Script {
	pairs, err := OpenPairs("")
	require.NoError(t, err)
	return pairs.draw(o.shape(), 1)
}

func TestRowsOfAFamilyStandTogether(t *testing.T) {
	families := hostOperations.families()
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(families))), len(families))
}
