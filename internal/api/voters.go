package api

import (
	"net"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Voters returns the voting watchers and whether each can store entries, as input for the failover readiness check.
func (s Status) Voters() (voters []promote.Watcher) {
	for _, w := range s.Watchers {
		if !w.Voter {
			continue
		}
		host, _, _ := net.SplitHostPort(w.Raft) // Raft has accepted the address
		voter := promote.Watcher{ID: w.ID, Host: host, Leads: w.Leader, Stores: topology.Unknown}
		switch s.PresenceOf(w) {
		case PresenceAnswers:
			voter.Stores = topology.Yes
		case PresenceSilent:
			voter.Stores, voter.Why = topology.No, "does not answer"
		}
		if w.CannotStore != "" {
			voter.Stores, voter.Why = topology.No, "cannot store entries"
		}
		voters = append(voters, voter)
	}
	return voters
}
