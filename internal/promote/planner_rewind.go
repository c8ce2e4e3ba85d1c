package promote

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Rewind is the decision whether to cut unacknowledged transactions from the end of a server's binary log before it starts.
type Rewind struct {
	// Cut holds the transactions to remove: nobody acknowledged them, and the chain will never have them. If it is empty, the log stays.
	Cut gtidset.Set
	// Again is true if the decision cannot be made yet. The server asks again in a moment.
	Again bool
	// Why is the reason for the decision, as a sentence.
	Why string
}

// ForRewind decides whether to truncate the binary log of a stopped server, which holds the transactions in held. open is the chain's
// running plan, or nil. Only a former master's unacknowledged transactions are cut. None of them was committed in the engine, so crash
// recovery rolls them back.
func ForRewind(c topology.Case, open *Progress, name string, held gtidset.Set) Rewind {
	p, chain := c.Assess(), c.Chain
	server, _ := chain.Server(name)
	master, _ := p.Facts(chain.Master())
	seen, _ := p.Facts(name)
	may, why := chain.MayAct(c.Now, topology.Rejoin)
	switch {
	case !may:
		return Rewind{Why: why}
	case cuttableGTIDs(p, server, held).Empty(): // it must not wait: a failover may need it
		return Rewind{Why: name + " holds nothing that it could take back"}
	case open != nil && open.Plan.Kind.Promotes():
		return Rewind{Again: true, Why: fmt.Sprintf("a %s to %s is under way", open.Plan.Kind, open.Plan.Target)}
	case name == chain.Master() && whyNoFailover(p) != "":
		return Rewind{Why: fmt.Sprintf("%s is the master of %s, and no other server can take over: %s", name, chain.Product, whyNoFailover(p))}
	case name == chain.Master():
		return Rewind{Again: true, Why: fmt.Sprintf("%s is still the master of %s", name, chain.Product)}
	case chain.InForce().Durability != topology.SemiSync:
		return Rewind{Why: "commits of " + chain.Product + " wait for no acknowledgement, so what is in the log was committed"}
	case server.Standing == topology.Quarantined:
		return Rewind{Why: fmt.Sprintf("%s is quarantined: %s", name, server.Why)}
	case master == nil || !master.Open():
		return Rewind{Again: true, Why: fmt.Sprintf("master %s does not say what the chain holds", chain.Master())}
	}
	foreign := chain.Errants().At(server, topology.Facts{UUID: server.UUID, Executed: held}, *master)
	committed := foreign.Common(chain.HighWater)
	if seen != nil {
		committed = committed.Union(foreign.Common(seen.Executed))
	}
	switch {
	case foreign.Empty():
		return Rewind{Why: name + " holds nothing that its chain lacks"}
	case !committed.Empty():
		return Rewind{Why: fmt.Sprintf("%s was seen to have committed %s", name, committed)}
	case !foreign.Common(server.Errants().Reused()).Empty():
		return Rewind{Why: fmt.Sprintf("the chain may hold %s with another content", foreign.Common(server.Errants().Reused()))}
	case p.Up(name): // the watchers' last probe may be from before its end
		return Rewind{Again: true, Why: name + " still answers, and the binary log of a server that runs is never cut"}
	}
	return Rewind{Cut: foreign, Why: fmt.Sprintf("%s holds %s that nobody acknowledged", name, topology.Transactions(foreign.Count()))}
}

// cuttableGTIDs returns the only transactions of held (the server's binary log) that may be cut off that log: those of the server's own
// UUID that it was not seen to commit, and that no other answering server has. Quarantined servers do not count: nothing is fetched from
// them.
func cuttableGTIDs(p *topology.Assessment, server topology.Server, held gtidset.Set) gtidset.Set {
	own := held.OfServer(server.UUID).Minus(p.Chain.HighWater)
	for _, other := range p.Chain.Servers {
		if facts, _ := p.Facts(other.Name); facts != nil && other.Name != server.Name && other.Standing != topology.Quarantined &&
			p.Up(other.Name) {
			own = own.Minus(facts.Held())
		}
	}
	return own
}

// RewindNoted reports whether the journal protects the GTIDs in cut from reuse. Only then may they be cut from the binary log.
func RewindNoted(chain topology.Chain, cut gtidset.Set) bool {
	return chain.Errants().Reserved().Contains(cut)
}

// RewindPlan returns the plan that records in the journal what a server is about to cut from its binary log. where is the location at which
// those transactions were saved. The master commits empty transactions under those GTIDs once the server is back, as after a rebuild, so
// that it does not reuse them.
func RewindPlan(chain topology.Chain, name string, r Rewind, where, actor string) *Plan {
	return &Plan{Kind: Mend, Product: chain.Product, Epoch: chain.Epoch, Rule: "rewind", Why: r.Why + "; they are in " + where,
		Actor: actor, Purpose: Rewinds, Commit: 1,
		Steps: []Step{{Goal: Saved, Server: name, Floor: r.Cut, Where: where}}}
}
