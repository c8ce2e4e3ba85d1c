package control

import (
	"slices"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// keepServerOrder returns the wanted chains with known servers in their current order. A promotion moves the old master to the end, and an
// older inventory file must not move it back. A file with the servers' current roles may still reorder the slaves.
func keepServerOrder(state *journal.State, wanted []topology.Chain) []topology.Chain {
	wanted = slices.Clone(wanted)
	for i, want := range wanted {
		if known, ok := state.Products[want.Product]; ok && !reordersSlaves(known.Chain, want) {
			wanted[i].Servers = orderedLike(known.Chain, want)
		}
	}
	return wanted
}

// reordersSlaves reports whether the requested chain (want) has the same roles as the stored one (known), but its slaves in another order.
func reordersSlaves(known, want topology.Chain) bool {
	var places []int
	for _, s := range want.Servers {
		switch at := serverIndex(known, s); {
		case at < 0:
		case known.Servers[at].Seat != s.Seat:
			return false
		case s.Seat == topology.Slave:
			places = append(places, at)
		}
	}
	return !slices.IsSorted(places)
}

// orderedLike returns the servers of the requested chain (want) in the order of the stored one (known). A new server keeps its place.
func orderedLike(known, want topology.Chain) []topology.Server {
	servers := slices.Clone(want.Servers)
	old := slices.DeleteFunc(slices.Clone(servers), func(s topology.Server) bool { return serverIndex(known, s) < 0 })
	slices.SortStableFunc(old, func(a, b topology.Server) int { return serverIndex(known, a) - serverIndex(known, b) })
	for i, s := range servers {
		if serverIndex(known, s) >= 0 {
			servers[i], old = old[0], old[1:]
		}
	}
	return servers
}

// serverIndex returns the index of the server with the name of s, or -1.
func serverIndex(chain topology.Chain, s topology.Server) int {
	return slices.IndexFunc(chain.Servers, func(other topology.Server) bool { return other.Name == s.Name })
}
