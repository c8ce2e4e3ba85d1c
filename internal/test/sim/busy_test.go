package sim

import "testing"

// TestBusyChainIsSafeWithRelayLogBacklogAndFlowControl plays relay logs that are not synced, long drains and flow control.
func TestBusyChainIsSafeWithRelayLogBacklogAndFlowControl(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"acker and master lose their power in turn", "power cut",
		"acker and master lose their power in turn + dead master replaced by hand", "candidate far behind, then the master dies"} {
		playAll(t, Options{Scenario: name, Unsynced: true}, 60)
	}
	for _, name := range []string{"candidate applies slowly + leader crashes", "candidate applies slowly + switchover"} {
		playAll(t, Options{Scenario: name, FlowControl: true}, 60)
	}
}
