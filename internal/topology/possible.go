package topology

import "cmp"

// NoFailover says why no server could be promoted if the master died now, empty when one could. Facts that are missing
// for a moment are no reason.
func (p *Assessment) NoFailover() string {
	for _, s := range p.Chain.Servers {
		if seen := p.seen[s.Name]; s.Standing == In && seen.up() && seen.facts == nil {
			return ""
		}
	}
	heir, why := p.heir()
	if heir == nil && p.lastHeir() == nil {
		if absent := cmp.Or(p.ackedElsewhere(), p.awaited()); absent != "" {
			return absent
		}
		return why
	}
	for _, s := range p.Chain.Servers {
		if seen := p.seen[s.Name]; seen.denied.Control != "" && (seen == heir || p.Chain.IsAcker(s.Name)) {
			return "the control account does not work at " + s.Name + ": " + seen.denied.Control
		} else if seen.denied.Replication != "" && seen == heir {
			return "the replication account does not work at " + s.Name + ": " + seen.denied.Replication
		}
	}
	if why := p.dropsTooMuch(); why != "" {
		return why
	}
	for _, r := range p.directReplicas() {
		if r.up() {
			return ""
		}
	}
	return "no replica of " + p.master.Name + " answers, which could confirm that it is dead"
}
