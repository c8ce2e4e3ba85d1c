package control

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestSwitchoverWarnsOfClientsThatWouldStayOnOldMaster(t *testing.T) {
	followers := api.Followers{Followers: []api.Follower{{Host: "10.0.0.4"}, {Host: "10.0.0.5", Away: true}}}
	const behind, unknown, moves = "left behind", "unknown", "move if"
	for name, c := range map[string]struct {
		host      string
		newLeader bool
		want      string
	}{
		"a follower's host":         {host: "10.0.0.4", want: moves},
		"a silent follower's host":  {host: "10.0.0.5", want: behind},
		"another host":              {host: "10.0.0.9", want: behind},
		"a name":                    {host: "web9.example.net", want: unknown},
		"not all have reported yet": {host: "10.0.0.9", newLeader: true, want: unknown},
		"the socket":                {host: "localhost", newLeader: true, want: behind},
	} {
		followers.Complete = !c.newLeader
		notes := classifyClients("db1", []topology.Clients{{User: "shop", Host: c.host, Sessions: 3}}, followers)
		if assert.Len(t, notes, 1, name) {
			assert.Contains(t, notes[0], c.want, name)
			assert.Contains(t, notes[0], "shop@"+c.host+" (3)", name)
		}
	}
	assert.Empty(t, classifyClients("db1", nil, followers))
	many := slices.Repeat([]topology.Clients{{Host: "localhost"}}, maxNamedClients+2)
	assert.Contains(t, classifyClients("db1", many, followers)[0], "and 2 more")
}
