package topology

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// LastProtection records whether semi-sync protected the writes when a master failed. It is only displayed: no decision depends on it.
type LastProtection struct {
	// Held is true if the master's last status probe proves that each acknowledged write was on two servers. Otherwise Why is the reason.
	Held bool   `json:"held"`
	Why  string `json:"why,omitempty"`
}

// LastProtection reports whether the chain was protected at the master's last status probe, even one from before the latest plan or
// election. If it was not, committed is what the master had executed then.
func (p *Assessment) LastProtection() (protection LastProtection, committed gtidset.Set) {
	c := p.Case
	c.Settled = 0
	last := c.Assess()
	why := last.gapAtLastProbe()
	// A master that restarted also shows transactions that nobody acknowledged, and one with a new UUID shows those of other data.
	if f := last.seen[p.master.Name].facts; why != "" && f != nil && f.Open() && f.UUID == p.master.UUID {
		committed = f.Executed.Minus(p.Chain.Errants().Saved())
	}
	return LastProtection{Held: why == "", Why: why}, committed
}

// gapAtLastProbe returns why, at the master's last probe, an acknowledged write might not have survived the master's loss, or "". Unlike
// Protection it needs neither an answer from the master nor live replication links.
func (p *Assessment) gapAtLastProbe() string {
	master, m := p.master.Name, p.seen[p.master.Name]
	switch f := m.facts; {
	case p.Chain.InForce().Durability != SemiSync:
		return "durability was " + string(p.Chain.InForce().Durability)
	case p.Chain.Alone():
		return master + " acknowledged alone (aloneAfter)"
	case f == nil || m.factsAge > m.unanswered+maxProbeAge:
		return "the watchers have no status probe of " + master + " from its last seconds"
	case !f.Open() && !f.Source.On:
		return master + " had restarted before its last status probe"
	case !f.Source.Enabled || !f.Source.On:
		return "semi-sync was off on " + master
	case f.Source.Acks > 0 && f.Source.Acks < p.Chain.AcksNeeded():
		return fmt.Sprintf("%s waited for %d acknowledgements instead of %d", master, f.Source.Acks, p.Chain.AcksNeeded())
	case f.Source.Clients < p.Chain.AcksNeeded():
		return "too few ackers were attached to " + master
	case len(p.Chain.UnknownAckers) > 0 || f.Source.Clients > max(len(p.Chain.Ackers), len(f.Replicas)) ||
		slices.ContainsFunc(f.Replicas, p.acksFromOutside):
		return fmt.Sprintf("a replica other than %s acknowledged for %s", joinNames(p.Chain.Ackers), master)
	}
	return cmp.Or(p.resetGap(), p.unwaitedCommitsGap(), p.restartedAckerGap(), p.requirementGap())
}

// acksFromOutside reports whether a replica of the master has semi-sync on and is not in the acker set.
func (p *Assessment) acksFromOutside(r Replica) bool {
	s := p.memberFor(r)
	return r.SemiSync && (s == nil || !p.Chain.IsAcker(s.Name))
}
