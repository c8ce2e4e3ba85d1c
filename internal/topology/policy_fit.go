package topology

// ClampPolicy reduces a policy to what the chain's servers allow: no more acknowledgements than ackers, and AloneAfter only with two
// servers.
func (c Chain) ClampPolicy(p Policy) Policy {
	if len(c.Servers) != 2 {
		p.AloneAfter = 0
	}
	p.Acks = min(p.Acks, c.countAckerSeats(p))
	return p
}

// countAckerSeats counts the servers whose seat makes them ackers under policy p.
func (c Chain) countAckerSeats(p Policy) (servers int) {
	for _, s := range c.Servers {
		if p.WantsAcker(s.Seat) {
			servers++
		}
	}
	return servers
}

// Validate returns a *ValidationError for a policy that no chain can have.
func (p Policy) Validate() error {
	if wrong := p.validateFields(); wrong != nil {
		return wrong
	}
	return nil
}
