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
		match := seen.applierMatch()
		match.why += ". Its applier is started again"
		return match, true
	}
	return ruleMatch{}, false
}

// applierMatch tells of a server whose applier has stopped with an error.
func (s *serverState) applierMatch() ruleMatch {
	name, link := s.server.Name, s.facts.Link
	return ruleMatch{server: name, why: fmt.Sprintf("%s stopped replicating: %s", name, link.ApplierFault()), detail: link.SQLError}
}
