package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestReplicasThatAreUncomparedOrUnlikeLoseNothing(t *testing.T) {
	t.Parallel()
	for _, faults := range []string{"switchover", "master killed", "stray write at the candidate"} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			playAll(t, Options{Scenario: faults, Drift: true}, 40)
		})
	}
}

func TestFailoverAmongDriftedReplicasStaysRight(t *testing.T) {
	t.Parallel()
	for seed, was := range map[uint64]string{
		12466: "a server that differed was promoted, and the rows of the others were erased",
		25612: "the new master's doubt took the place of a replica's known difference",
		27025: "likewise, for a quarantined dump slave",
		49416: "the failover waited for a compared server whose applier stood still",
	} {
		assert.Empty(t, Run(seed, Options{Encoded: seed%16 == 0, Many: seed%3 == 0}).Failure, was)
	}
}

func TestFailoverThatCannotEndIsGivenUp(t *testing.T) {
	t.Parallel()
	for seed, was := range map[uint64]string{
		12472: "it waited for a lost acker, although the master was back",
		21356: "its ackers were found to differ meanwhile, and the open plan kept a person from consenting",
	} {
		assert.Empty(t, Run(seed, Options{Mode: Liveness, Many: seed%3 == 0}).Failure, was)
	}
}

func TestStopOfADriftedChainsMasterPromotesOnlyAnEqualServer(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 40, Options{Scenario: "the master of a drifted chain is stopped for a while", Drift: true})
	assert.Positive(t, total.HandOvers)
	assert.Less(t, total.Promotions, 40, "some masters restart in place")
}

func TestServerThatIsKnownToLackRowsIsPromotedOnlyByConsent(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 40, Options{Scenario: "all replicas lack rows, and the master goes", Drift: true})
	assert.Positive(t, total.Consents)
}

func TestNewMyCnfWinsInAnyOrderOfRestarts(t *testing.T) {
	t.Parallel()
	playAll(t, Options{Scenario: "a new my.cnf is rolled out", Drift: true}, 30)
}
