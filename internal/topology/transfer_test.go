package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func receivesAt(names string, rate int64) change {
	return at(names, func(f *Facts) { f.Link.Bytes, f.Link.Inflow = 1<<20, rate })
}

func TestSemiSyncReplicaInALargeTransferIsKeptUnlessAnotherIsFaster(t *testing.T) {
	const rate = 1 << 20
	tried := func(c *Case) { c.Backoffs.AckerTried = []string{"a"} }
	reconnected := func(c *Case) { c.Backoffs.AckersReconnected = []string{"a"} }
	slow := together(stalledFor(2*time.Minute), receivesAt("b", rate))
	master, _ := changed(t).Chain.At(Master)
	onTrial := at("c", func(f *Facts) {
		f.Link.SourceAddr, f.Link.SourceUUID, f.ReplicaSemiSync = master.Addr(), master.UUID, false
	})
	hasIt := at("d", func(f *Facts) { f.Link.Received = f.Link.Received.Union(gtidset.Must(master.UUID + ":99999")) })
	for name, c := range map[string]struct {
		change change
		rule   RuleName
		server string
	}{
		"another line is tried":          {together(), RuleAckerSlow, "c"},
		"no reconnect, no second acker":  {tried, RuleCommitsStalled, "a"},
		"no failover":                    {together(allAck, tried, reconnected), RuleCommitsStalled, "a"},
		"faster replica stays on trial":  {together(tried, onTrial, receivesAt("c", 5*rate)), RuleCommitsStalled, "a"},
		"replica on the same line stops": {together(tried, onTrial, receivesAt("c", rate)), RuleReplicaAstray, "c"},
		"replica that has it takes over": {together(tried, hasIt), RuleAckersLost, "d"},
		"transfer has ended in silence":  {together(receivesAt("b", 0), unheardAt("b", 4*time.Second)), RuleAckersLost, "d"},
	} {
		t.Run(name, func(t *testing.T) {
			v := changed(t, slow, c.change).Judge()
			assert.Equal(t, c.rule, v.Rule, v.Why)
			assert.Equal(t, c.server, v.Server, v.Why)
		})
	}
}
