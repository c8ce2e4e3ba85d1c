package promote

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// checkNetwork says whether the watchers that are left could make the connections that a recovery from this loss needs. The answer is no
// only if none of them could lead it. Where it depends on an open connection or on who is elected, the answer is unknown.
func checkNetwork(chain topology.Chain, when Conditions, loss topology.HostLoss, left []Watcher) Rehearsal {
	isLeft := func(id string) bool {
		return slices.ContainsFunc(left, func(w Watcher) bool { return w.ID == id && w.Stores == topology.Yes })
	}
	blocked := slices.DeleteFunc(slices.Clone(when.Blocked), func(b topology.Blocked) bool {
		if b.Service != topology.ServiceMySQL {
			return !isLeft(b.From) || !isLeft(b.To)
		}
		server, _ := chain.Server(b.To)
		return !isLeft(b.From) || slices.Contains(loss.Servers, b.To) || server.Seat == topology.Dump && !chain.IsAcker(b.To)
	})
	if len(blocked) == 0 {
		return Rehearsal{Answer: topology.Yes}
	}
	couldLead := func(w Watcher) bool {
		votes, ackers := 0, 0
		for _, other := range left {
			if other.Stores == topology.Yes && !slices.ContainsFunc(blocked, func(b topology.Blocked) bool {
				return b.Service == topology.ServiceRaft && b.From == w.ID && b.To == other.ID && !b.Open
			}) {
				votes++
			}
		}
		for _, b := range blocked {
			if b.Service == topology.ServiceMySQL && b.From == w.ID && chain.IsAcker(b.To) {
				ackers++
			}
		}
		// A new leader has no session yet, and must stop the receivers of all ackers but one less than a commit waits for.
		return w.Leads || w.Stores == topology.Yes && votes > len(when.Watchers)/2 && ackers < max(chain.AcksAtMaster(), 1)
	}
	r := answerNo(ObstacleNetwork, "%s", blocked[0])
	if slices.ContainsFunc(left, couldLead) {
		r.Answer = topology.Unknown
	}
	return r
}
