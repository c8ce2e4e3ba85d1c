package topology

import "slices"

// Uncompared returns the replicas that have enrolled with their own data, and await a comparison with the master. It leaves out those
// that no comparison can settle now: delayed ones, and those that would be doubted again, for their filter or their source.
func (p *Assessment) Uncompared() (replicas []Server) {
	for i, s := range p.Chain.Servers {
		f, _ := p.Facts(s.Name)
		delayed := s.Delay > 0 || f != nil && f.Link != nil && f.Link.Delay > 0
		if !s.Uncompared || s.Seat == Master || delayed || s.Standing != In && s.Standing != Out {
			continue
		}
		settled := p.Chain
		settled.Servers = slices.Clone(settled.Servers)
		if settled.Servers[i].Doubt = nil; !p.WithChain(settled).Fails(s.Name, ReqCompleteData) {
			replicas = append(replicas, s)
		}
	}
	return replicas
}
