package hosts_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestDryRunOfADatabaseHostLearnsTheOtherServers(t *testing.T) {
	e, facts := newEnrolling(t), apitest.Facts()
	e.FactsAt = map[string]topology.Facts{"10.0.0.1:3306": facts["db1"], "10.0.0.2:3306": facts["db2"]}
	ask := e.request("db5", "shop", journal.DatabaseHost)
	ask.DryRun = true
	servers := e.mustEnroll(ask).Servers
	require.Len(t, servers, 2)
	assert.True(t, servers[0].Master && !servers[1].Master)
	assert.Equal(t, facts["db1"].Executed.String(), servers[0].Executed.String())
	assert.Equal(t, facts["db2"].UUID, servers[1].UUID)

	ask = e.request("web1", "shop", journal.WebHost)
	ask.DryRun = true
	assert.Empty(t, e.mustEnroll(ask).Servers)
}

func TestErrantServerIsRefusedWithTheSQLThatLetsItIn(t *testing.T) {
	const gtid = "bbbbbbbb-0000-0000-0000-000000000002:720"
	e := newEnrolling(t)
	e.Findings = []api.Finding{{Server: "db5", Level: api.LevelError, Check: topology.ReqErrant, Found: gtid, Text: gtid}}
	_, err := e.server(e.mustEnroll(e.request("db5", "shop", journal.DatabaseHost)), false)
	var refusal *api.Error
	require.ErrorAs(t, err, &refusal)
	assert.Contains(t, refusal.Help, "at the master: SET gtid_next = '"+gtid+"'; BEGIN; COMMIT")
}
