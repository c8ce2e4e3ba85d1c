package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// Watcher w1 runs on the host of master a. Candidate b is the acker, c its slave, and d the dump slave.
func TestReadinessNeedsNewConnections(t *testing.T) {
	raft := func(from, to string, open bool) topology.Blocked {
		return topology.Blocked{From: from, To: to, Service: topology.ServiceRaft, Port: 7481, Open: open}
	}
	login := func(from, to string) topology.Blocked {
		return topology.Blocked{From: from, To: to, Service: topology.ServiceMySQL, Port: 3306}
	}
	type blocked = []topology.Blocked
	for name, c := range map[string]struct {
		blocked blocked
		leader  int
		want    topology.Answer
	}{
		"no election is possible":              {blocked{raft("w2", "w3", false), raft("w3", "w2", false)}, 0, topology.No},
		"one of the two could be elected":      {blocked{raft("w2", "w3", false)}, 0, topology.Unknown},
		"an old connection may carry the vote": {blocked{raft("w2", "w3", true), raft("w3", "w2", false)}, 0, topology.Unknown},
		"the leader survives":                  {blocked{raft("w2", "w3", false), raft("w3", "w2", false)}, 1, topology.Unknown},
		"no new leader gets to the acker":      {blocked{login("w2", "b"), login("w3", "b")}, 0, topology.No},
		"one new leader does":                  {blocked{login("w3", "b")}, 0, topology.Unknown},
		"only the lost host is walled in":      {blocked{raft("w2", "w1", false), raft("w1", "w3", false), login("w2", "a")}, 0, topology.Yes},
		"only the dump slave is":               {blocked{login("w2", "d"), login("w3", "d")}, 0, topology.Yes},
	} {
		t.Run(name, func(t *testing.T) {
			s := siteOf(t, "healthy/all-well")
			s.watcherOn(0, "a")
			s.Conditions.Watchers[0].Leads, s.Blocked = false, c.blocked
			s.Conditions.Watchers[c.leader].Leads = true
			r := s.rehearse().Master()
			if assert.Equal(t, c.want, r.Answer); c.want != topology.Yes {
				assert.Equal(t, ObstacleNetwork, r.Obstacle)
				assert.Equal(t, c.blocked[0].String(), r.Why)
			}
		})
	}
}
