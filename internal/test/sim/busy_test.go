package sim

import "testing"

// TestBusyChainIsSafeWithRelayLogBacklogAndFlowControl plays relay logs that are not synced, long drains and flow control.
func TestBusyChainIsSafeWithRelayLogBacklogAndFlowControl(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"acker and master lose their power in turn", "power cut",
		"acker and master lose their power in turn + dead master replaced by hand", "candidate far behind, then the master dies"} {
		playAll(t, Options{Scenario: name, Unsynced: true}, 60)
	}
	playAll(t, Options{Scenario: lagging.name, Unsynced: true}, 100)
	// The leader seldom crashes while it throttles.
	playAll(t, Options{Scenario: "candidate applies slowly + leader crashes", FlowControl: true}, 300)
	playAll(t, Options{Scenario: "candidate applies slowly + switchover", FlowControl: true}, 60)
}
