package sim

import "testing"

func TestFailoverIsSafeWhenTheSemiSyncReplicasDiskIsFull(t *testing.T) {
	t.Parallel()
	playAll(t, Options{Scenario: "candidate's disk full, then the master is lost"}, 60)
}
