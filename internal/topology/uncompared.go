package topology

import "slices"

// AwaitsComparison reports whether failoverd compares the server with the master unasked: it has enrolled with its own data, or is doubted
// because failoverd has relaxed it or its source. A corrupt server is never compared.
func (s Server) AwaitsComparison() bool {
	relaxed := s.Doubt != nil && s.Doubt.Relaxed
	return (s.Uncompared || relaxed) && !s.IsCorrupt()
}

// Uncompared returns the replicas that await a comparison with the master. It leaves out those that no comparison can settle now: delayed
// ones, and those that would be doubted again, for their filter or their source.
func (p *Assessment) Uncompared() (replicas []Server) {
	for i, s := range p.Chain.Servers {
		f, _ := p.Facts(s.Name)
		delayed := s.Delay > 0 || f != nil && f.Link != nil && f.Link.Delay > 0
		if !s.AwaitsComparison() || s.Seat == Master || delayed || s.Standing != In && s.Standing != Out {
			continue
		}
		settled := p.Chain
		settled.Servers = slices.Clone(settled.Servers)
		for j, other := range settled.Servers {
			if j == i || other.Doubt != nil && other.Doubt.Relaxed { // the same comparison settles those
				settled.Servers[j].Doubt = nil
			}
		}
		if !p.WithChain(settled).Fails(s.Name, ReqCompleteData) {
			replicas = append(replicas, s)
		}
	}
	return replicas
}
