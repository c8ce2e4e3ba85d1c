package topology

import "fmt"

// applierStopped matches a replica in rotation whose SQL thread stopped with an error, and should be started again.
func applierStopped(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == p.master.Name || s.Standing != In || !seen.up() || seen.facts == nil || !seen.applierFailed() ||
			p.inBackoff(RuleApplierStopped, s.Name) {
			continue
		}
		return ruleMatch{server: s.Name, why: fmt.Sprintf("the applier of %s stopped and is started again: %s", s.Name,
			seen.facts.Link.SQLError)}, true
	}
	return ruleMatch{}, false
}
