package sim

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
)

var upgradeSeeds = flag.Uint64("upgrade-seeds", 1, "how many worlds to play of a major upgrade with each fault, and 40 times as many alone")

func TestFailoverFinishesAtEveryStageOfAMajorUpgrade(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 40**upgradeSeeds, Options{Scenario: upgradeChore})
	assert.Greater(t, total.Promotions, 80)
}

func TestMajorUpgradeIsSafeUnderEveryFault(t *testing.T) {
	t.Parallel()
	for i, f := range faults {
		for n := range *upgradeSeeds {
			r := Run(uint64(i)*1000+n+1, Options{Scenario: upgradeChore + " + " + f.name})
			assert.Empty(t, r.Failure, "seed %d (%s)", r.Seed, r.Scenario)
		}
	}
}

func TestRollbackReplicaWithStoppedApplierAcksInThreeServerUpgrade(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{withSlave, withDump} {
		playSeeds(t, 12**upgradeSeeds, Options{Policy: policy, Scenario: wayBackChore})
	}
}
