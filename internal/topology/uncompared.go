package topology

// Uncompared returns the replicas that have enrolled with their own data, and await the first comparison with the master. Those that
// cannot be compared are left out, and so are doubted ones: they have a problem of their own.
func (p *Assessment) Uncompared() (replicas []Server) {
	for _, s := range p.Chain.Servers {
		f, _ := p.Facts(s.Name)
		delayed := s.Delay > 0 || f != nil && f.Link != nil && f.Link.Delay > 0
		if s.Uncompared && s.Seat != Master && s.Doubt == nil && !delayed && (s.Standing == In || s.Standing == Out) {
			replicas = append(replicas, s)
		}
	}
	return replicas
}
