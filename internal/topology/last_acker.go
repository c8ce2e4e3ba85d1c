package topology

import (
	"fmt"
	"slices"
)

// isLastAcker reports whether commits would wait without this server's acknowledgements. The server then stays an acker, even if errant,
// until another takes over. Of several such servers out of rotation, only as many stay as are needed.
func (p *Assessment) isLastAcker(name string) bool {
	if p.Chain.InForce().Durability != SemiSync || p.Chain.Alone() || !p.acknowledges(name) {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(p.Chain.Ackers), func(other string) bool { return other == name })
	missing := p.Chain.AcksNeeded() - p.countInSync(others, nil)
	for _, s := range p.Chain.Servers {
		if s.Name == name {
			break
		}
		if s.Standing != In && p.acknowledges(s.Name) {
			missing--
		}
	}
	return missing > 0
}

// acknowledges reports whether the server is in Chain.Ackers, in rotation or not, and receives from the master with semi-sync on.
func (p *Assessment) acknowledges(name string) bool {
	s := p.seen[name]
	return p.Chain.IsAcker(name) && p.isReceiving(s) && s.facts.MayAcknowledge()
}

// ackersOutOfRotation counts the servers that acknowledge although they are out of rotation, because no other server can.
func (p *Assessment) ackersOutOfRotation() int {
	n := 0
	for _, s := range p.Chain.Servers {
		if s.Standing != In && p.isLastAcker(s.Name) {
			n++
		}
	}
	return n
}

// IsLastAcker reports whether commits at the master would wait without this server's acknowledgements.
func (p *Assessment) IsLastAcker(name string) bool { return p.isLastAcker(name) }

// RebuildDeadlock returns why the server must not be rebuilt now, or "": it is the last acker, so commits would wait for the clone, and the
// clone for them.
func (p *Assessment) RebuildDeadlock(name string) string {
	if !p.isLastAcker(name) || p.isCloned(name) {
		return ""
	}
	return fmt.Sprintf("%s acknowledges for %s, and no other server can", name, p.master.Name)
}
