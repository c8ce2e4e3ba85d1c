package topology

import "slices"

// lastResortHeir returns the server to promote if a promotion needs a server that is out of rotation, or nil. That server is promoted
// itself, or the new master fetches from it; its extra transactions become part of the chain. A regular candidate or slave that is
// unreachable is waited for first.
func (p *Assessment) lastResortHeir() *serverState {
	if p.whyAcksUnreachable() != "" {
		return nil
	}
	able := 0
	for _, acker := range p.Chain.Ackers {
		if a := p.seen[acker]; a != nil && a.up() && p.Sound(acker) && !p.Fails(acker, ReqHasData) && p.vouches(acker) {
			able++
		}
	}
	var best *serverState
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		switch {
		case heir.Standing == In && (!s.up() && s.unanswered < candidateTimeout || s.up() && s.facts == nil):
			return nil
		case !s.up() || !p.Sound(heir.Name) || p.Barred(heir.Name, AsMaster) != nil ||
			slices.Contains(p.Backoffs.FailedTargets, heir.Name) || s.hasReusedGTIDs() || p.whyCannotCatchUp(s) != "":
		case best == nil || best.server.Standing != In && heir.Standing == In:
			best = s
		}
	}
	if able < p.Chain.RevokeNeeded() {
		return nil
	}
	return best
}

// NeedsServerOutOfRotation reports whether no promotion is possible without a server that is out of rotation.
func (p *Assessment) NeedsServerOutOfRotation() bool {
	s, _ := p.bestHeir()
	return s == nil && p.masterGone() && p.lastResortHeir() != nil
}

// masterGone reports whether a majority of the watchers cannot reach the master, or the master has lost its data.
func (p *Assessment) masterGone() bool { return p.masterMissed() || p.LostData() }

// Sound reports whether the chain can safely adopt all of the server's transactions. That holds for a server in rotation. A server out of
// rotation must have complete data, and be out only for transactions whose GTIDs no other server uses for other content.
func (p *Assessment) Sound(name string) bool {
	s := p.seen[name]
	switch {
	case s == nil || s.facts == nil:
		return false
	case s.server.Standing == In:
		return true
	case s.server.Standing == Maintenance || s.server.Standing == Out && s.facts.Open(): // a person's, or one that thawed
		return false
	case s.server.CloneMark != "" || s.unappliable() > 0 || p.Untrusted(name) != nil || s.facts.Executed.Empty() ||
		p.Chain.HasNothing(s.server.Name, *s.facts):
		return false
	case s.facts.Clone != nil && (s.facts.Clone.Emptied || s.facts.Clone.State == CloneInProgress):
		return false
	}
	held := s.facts.Held()
	return held.Common(s.server.ReusedGTIDs).Empty() && held.Common(p.Chain.Burning.Minus(p.Chain.Harmless())).Empty() &&
		!p.WouldReuseGTIDs(name)
}
