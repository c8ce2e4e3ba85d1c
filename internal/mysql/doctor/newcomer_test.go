package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestDoctorReportsWhetherNewServerWillBeCloned(t *testing.T) {
	const master, replica, fresh = "3e11fa47-71ca-11e1-9e33-c80aa9429561", "3e11fa47-71ca-11e1-9e33-c80aa9429562",
		"3e11fa47-71ca-11e1-9e33-c80aa9429565"
	whole := gtidset.Must(master + ":1-1000")
	for name, c := range map[string]struct {
		facts    topology.Facts
		tables   []string
		standing topology.Standing
		rebuild  topology.RebuildMode
		check    string // empty: it is taken in with what it has
		level    Level
		says     string
	}{
		"nothing": {check: FirstCopy, level: Warn, says: "a clone of b"},
		"accounts, and their transactions": {facts: topology.Facts{Executed: gtidset.Must(fresh + ":1-9")}, check: FirstCopy,
			level: Warn, says: "a clone of b"},
		"somebody's tables": {tables: []string{"crm (12 tables)"}, check: ForeignData, level: Fail, says: "somebody else"},
		"a copy of the chain": {facts: topology.Facts{Executed: gtidset.Must(master + ":1-900")},
			tables: []string{"shop (3 tables)"}},
		"nothing, and CLONE cannot bring it": {facts: topology.Facts{Version: "8.0.40"}, check: FirstCopy, level: Fail,
			says: "CLONE needs the same series"},
		"nothing, and nobody may copy": {rebuild: topology.RebuildNever, check: FirstCopy, level: Fail, says: "rebuild: never"},
		"nothing, in rotation":         {standing: topology.In},
	} {
		t.Run(name, func(t *testing.T) {
			chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), Servers: []topology.Server{
				{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In},
				{Name: "c", Seat: topology.Slave, Standing: topology.Out}}}
			if c.standing != "" {
				chain.Servers[2].Standing = c.standing
			}
			if c.rebuild != "" {
				chain.Policy.Rebuild = c.rebuild
			}
			if c.facts.UUID = fresh; c.facts.Version == "" {
				c.facts.Version = "8.4.6"
			}
			facts := map[string]topology.Facts{
				"a": {UUID: master, Version: "8.4.6", Executed: whole},
				"b": {UUID: replica, Version: "8.4.6", Executed: whole, Link: &topology.Link{IO: topology.On, SQL: topology.On, Received: whole}},
				"c": c.facts,
			}
			found, ok := newServerFinding(chain, facts, chain.Servers[2], c.tables)
			assert.Equal(t, c.check != "", ok)
			assert.Equal(t, c.check, found.Requirement)
			assert.Equal(t, c.level, found.Level)
			assert.Contains(t, found.Why, c.says)
		})
	}
}
