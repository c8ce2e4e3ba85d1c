package promote

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// siteWarnings returns what an operator should know before a switch of sites.
func siteWarnings(chain topology.Chain, plan Plan) (out []string) {
	switch peer := chain.Site.Peer; plan.Purpose {
	case HandsOverSite:
		if peer.Foreign() {
			out = append(out, "no site writes afterwards, until you stop the peer's replication from this site "+
				"and set read_only = OFF at its master",
				"scheduled events that came from this site do not run at the peer, until you run ALTER EVENT ... ENABLE there")
		}
		if late := chain.Site.Late; late.First != "" {
			out = append(out, fmt.Sprintf("%s has taken writes after the cut-over, so its rows may differ from this site's", late.Host))
		}
	case Exercises:
		out = append(out, fmt.Sprintf("%s has no standby until \"failoverd peer rejoin %s\" has copied all data from there again", peer,
			chain.Product),
			fmt.Sprintf("the proxies and names of this site lead to %s, for reads too", peer))
	case RejoinsPeer:
		if set := chain.Site.Errants().WithRows(); !set.Empty() {
			out = append(out, fmt.Sprintf("%s lacks %s of this site. They are saved, and are then in no database: %s", peer,
				topology.Transactions(set.Count()), set))
		}
	case TakesOverForeign, ForcesSite:
		if plan.Purpose == ForcesSite {
			out = append(out, noTest(chain))
		}
		if peer.Foreign() {
			out = append(out, "scheduled events that the peer has disabled since the first copy will run here")
			out = append(out, "failoverd cannot fence a foreign peer: see that it stays read-only, also after a restart")
			if set := chain.Errants().HarmlessAtSite(); !set.Empty() {
				out = append(out, fmt.Sprintf("the peer must skip %s before it replicates from this site: \"failoverd status %s\" will say how", set,
					chain.Product))
			}
		}
	}
	return out
}

// noTest warns against trying a standby by a forced failover.
func noTest(chain topology.Chain) string {
	if chain.Site.Peer.Foreign() {
		return "This is no test: the applications get this site's data for good"
	}
	return fmt.Sprintf("This is no test: %s is fenced when the sites meet. For a test, run \"failoverd peer exercise %s\"", chain.Site.Peer,
		chain.Product)
}
