package topology

import "fmt"

func applierStopped(p *Assessment) (found, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == p.master.Name || s.Standing != In || !seen.up() || seen.facts == nil || !seen.broken() ||
			p.backsOff(RuleApplierStopped, s.Name) {
			continue
		}
		return found{server: s.Name, why: fmt.Sprintf("the applier of %s stopped and is started again: %s", s.Name,
			seen.facts.Link.SQLError)}, true
	}
	return found{}, false
}
