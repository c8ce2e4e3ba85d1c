package mysql

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestCloneWorksAfterItsAssignmentsAndTheyOutlastItsRestart(t *testing.T) {
	ctx := t.Context()
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true,
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}, {Name: "b", Seat: testenv.Candidate}}})
	var nodes []*realNode
	for _, s := range c.Servers {
		mysqltest.AsRoot(t, s, append([]string{"SET GLOBAL read_only = OFF"}, mysqltest.GrantsAt(s)...)...)
		nodes = append(nodes, &realNode{t: t, mysqld: s, server: control(t, s)})
	}
	a, b := nodes[0], nodes[1]
	b.server.cfg.Timeout = 30 * time.Second
	mysqltest.AsRoot(t, a.mysqld, "SET PERSIST collation_server = latin1_bin", "SET PERSIST character_set_filesystem = utf8mb4")
	mysqltest.AsRoot(t, b.mysqld, "SET PERSIST max_allowed_packet = 1048576", "SET GLOBAL super_read_only = ON")
	order := func() topology.Replacement {
		r := topology.Replacement{Target: "b", Source: "a", Facts: map[string]topology.Facts{},
			Chain: topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Slave}}}}
		for _, n := range nodes {
			all, err := n.server.Variables(ctx)
			require.NoError(t, err)
			r.Facts[n.mysqld.Name] = topology.Facts{Variables: all}
		}
		return r
	}
	require.ErrorContains(t, b.server.Clone(ctx, a.Place()), "3868")

	require.NoError(t, b.server.Assign(ctx, order().CloneAssignments()))
	require.NoError(t, b.server.Clone(ctx, a.Place()))
	facts, _ := cloned(t, b)
	require.Equal(t, topology.CloneCompleted, facts.Clone.State, "%+v", facts.Clone)
	after := order()
	assert.Empty(t, after.Chain.Fitness(after.Facts).Unlike("b"))
	assert.Empty(t, after.Chain.Fitness(after.Facts).Unsaved("b"))
}
