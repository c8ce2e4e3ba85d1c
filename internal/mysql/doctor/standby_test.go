package doctor

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestDoctorAtAStandbyChecksWhatWritingNeedsAndCommitsNothing(t *testing.T) {
	var c topology.Case
	rulecase.Read(t, "healthy/early-replica-of-a-standby", &c)
	c.Chain.Policy.WriteProbe = 1
	master := *c.Views[0].Sightings["a"].Facts
	for _, server := range c.Chain.Servers {
		at, facts := newServerContext(c.Chain, server), *c.Views[0].Sightings[server.Name].Facts
		assert.Equal(t, OK, checkErrant(at, master, facts).Level, server.Name)
		assert.Equal(t, OK, checkReadOnly(at, facts).Level, server.Name)
	}
	e := serverState{place: newServerContext(c.Chain, c.Chain.Servers[0]), heartbeat: errors.New("no table"), mayCreateHeartbeat: true}
	e.Facts.Settings = map[string]string{"sync_binlog": "0"}
	assert.NotEqual(t, OK, checkReadOnly(e.place, e.Facts).Level, "somebody has opened the master")
	found := map[string]Finding{}
	for _, f := range checkRequirementsAlone(e) {
		found[f.Requirement] = f
	}
	assert.Equal(t, Fail, found["sync-binlog"].Level)
	assert.Contains(t, found[HeartbeatTable].Mend, "on the master of site us")
	change, why := planRepair(HeartbeatTable, e)
	assert.Empty(t, change.all())
	assert.Contains(t, why, "a standby commits nothing")
}
