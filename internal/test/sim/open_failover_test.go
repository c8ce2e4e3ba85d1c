package sim

import "testing"

func TestFailoverKeepsItsTargetWhileItAppliesItsRelayLog(t *testing.T) {
	t.Parallel()
	playAll(t, Options{Scenario: "the only acker is far behind, then the master dies", Policy: "default"}, 20)
}

func TestFencedSemiSyncReplicaRestartedManuallyDoesNotAcknowledge(t *testing.T) {
	t.Parallel()
	playAll(t, Options{Scenario: "revoked ackers are started by hand", Policy: "write probes, acks from candidate or dump slave"}, 20)
}
