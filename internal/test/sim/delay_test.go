package sim

import "testing"

func TestConfiguredReplicaDelaySurvivesEveryFault(t *testing.T) {
	t.Parallel()
	for _, f := range faults {
		playSeeds(t, 1, Options{Policy: delayedDump, Scenario: f.name})
	}
}
