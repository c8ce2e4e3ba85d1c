package farm_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/doctor"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/farm"
)

// TestFakeMySQLFarmSupportsProbesAndFailover: every statement of a look and of a failover is answered as MySQL does.
func TestFakeMySQLFarmSupportsProbesAndFailover(t *testing.T) {
	c, err := farm.NewChain(901, 100)
	require.NoError(t, err)
	defer c.Close()
	ctx := t.Context()
	open := func(s *farm.Server) *mysql.Server {
		server, err := mysql.Open(mysql.Config{Addr: s.Addr(), Account: mysql.Account{User: "control", Password: farm.Password},
			Replication: mysql.Replication{Account: mysql.Account{User: "replica", Password: farm.Password}}})
		require.NoError(t, err)
		t.Cleanup(func() { server.Close() })
		return server
	}
	probe, err := mysql.NewProbe(mysql.Config{Addr: c.Servers[0].Addr(), Account: mysql.Account{User: "probe", Password: farm.Password}})
	require.NoError(t, err)
	defer probe.Close()
	contact, err := probe.Ping(ctx)
	require.NoError(t, err)
	assert.Equal(t, topology.Answered, contact)
	master, err := probe.Status(ctx)
	require.NoError(t, err)
	again, err := probe.Status(ctx)
	require.NoError(t, err)
	master.Executed, master.Uptime = again.Executed, again.Uptime
	assert.Equal(t, master, again, "by a prepared statement")
	assert.True(t, master.Open())
	assert.Equal(t, topology.SourceSemiSync{Installed: true, Enabled: true, On: true, Clients: 1, Acks: 1}, master.Source)

	candidate := open(c.Servers[1])
	require.NoError(t, candidate.KillOlderSessions(ctx))
	facts, err := candidate.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, c.Servers[0].Addr(), facts.Link.SourceAddr)
	assert.Equal(t, topology.On, facts.Link.IO)
	assert.True(t, facts.ReplicaSemiSync)

	died := time.Now()
	c.Servers[0].Kill()
	contact, _ = probe.Ping(ctx)
	assert.Equal(t, topology.Refused, contact)
	require.NoError(t, candidate.StopReceiver(ctx))
	require.NoError(t, candidate.SetSourceSemiSync(ctx, 1))
	require.NoError(t, candidate.SetSuperReadOnly(ctx, false))
	assert.Equal(t, c.Servers[1], c.Master())
	after, ok := c.FailoverSince(died, c.Servers[0])
	assert.True(t, ok)
	assert.IsIncreasing(t, []time.Duration{0, after.Detected, after.Opened, time.Since(died)})
	require.NoError(t, candidate.ForgetSource(ctx))
	require.NoError(t, open(c.Servers[3]).Follow(ctx, c.Servers[1].Server, topology.LinkTLS{}))

	require.NoError(t, c.Servers[0].Start())
	returned, err := open(c.Servers[0]).Status(ctx)
	require.NoError(t, err)
	assert.True(t, returned.SuperReadOnly)
	assert.False(t, returned.Source.Enabled)
}

func TestDoctorInspectsFakeServersLikeRealOnes(t *testing.T) {
	c, err := farm.NewChain(902, 0)
	require.NoError(t, err)
	defer c.Close()
	accounts := mysql.Credentials{Probe: mysql.Account{User: "probe", Password: farm.Password},
		Control:     mysql.Account{User: "control", Password: farm.Password},
		Replication: mysql.Replication{Account: mysql.Account{User: "replica", Password: "wrong"}}}
	x := doctor.Examine(t.Context(), c.Servers[1].Server, accounts)
	require.NotNil(t, x.Facts, "else a benchmark of apply would leave out most of its work: %v", x.Findings)
	found := map[string]string{}
	for _, f := range x.Findings {
		found[f.Requirement] = f.Found
		assert.NotContains(t, f.Found, "the farm does not know")
	}
	assert.Equal(t, "has its privileges", found["control-account"])
	assert.Contains(t, found["replication-account"], "Access denied")
}

func TestBaselineMeasurementEndsWhenAServerDoesNotAnswer(t *testing.T) {
	c, err := farm.NewChain(903, 0)
	require.NoError(t, err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	assert.NoError(t, farm.Floor(ctx, []string{c.Servers[1].Addr()}))
	c.Close()
	assert.Error(t, farm.Floor(t.Context(), []string{c.Servers[1].Addr()}))
}
