package topology

// Fit reduces a policy to what the chain's servers allow: no more acknowledgements than ackers, and AloneAfter only with two
// servers.
func (c Chain) Fit(p Policy) Policy {
	if len(c.Servers) != 2 {
		p.AloneAfter = 0
	}
	p.Acks = min(p.Acks, c.acking(p))
	return p
}

// acking counts the servers in the seats that acknowledge under a policy.
func (c Chain) acking(p Policy) (servers int) {
	for _, s := range c.Servers {
		if p.WantsAcker(s.Seat) {
			servers++
		}
	}
	return servers
}

// Validate returns a *ValidationError for a policy that no chain can have.
func (p Policy) Validate() error {
	if wrong := p.misfit(); wrong != nil {
		return wrong
	}
	return nil
}
