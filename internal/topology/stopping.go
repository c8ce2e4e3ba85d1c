package topology

// IsStopping reports whether this run of the server's mysqld has announced its stop. Such a server is given no new duty.
func (p *Assessment) IsStopping(name string) bool {
	process, announced := p.Stopping[name]
	s := p.seen[name]
	return announced && s != nil && s.facts != nil && s.facts.Process == process
}

// BetterCandidate returns the slave that should become the candidate before a switchover. It returns false unless the present candidate
// cannot take over now and that slave can.
func (p *Assessment) BetterCandidate() (Server, bool) {
	if candidate, ok := p.Chain.At(Candidate); !ok || p.mayBeCandidate(candidate) {
		return Server{}, false
	}
	return p.Chain.bestSlave(p.master, p.mayBeCandidate)
}

// mayBeCandidate reports whether the replica is up to date, applies what it receives, and meets the requirements of a master.
func (p *Assessment) mayBeCandidate(s Server) bool {
	return p.isReadyReplica(s) && !p.seen[s.Name].applierFailed() && p.Barred(s.Name, commitRoles) == nil
}
