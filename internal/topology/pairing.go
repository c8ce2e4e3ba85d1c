package topology

import (
	"fmt"
	"slices"
)

// WhyNotPeer lists why these hosts cannot be the peer of the site. first is true if the product has had no peer so far: the role that a
// person gave must then fit the facts.
func (s *Site) WhyNotPeer(own []Server, master Facts, view PeerView, first bool) (reasons []string) {
	say := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	ours := WithoutBatons(master.Executed)
	for _, h := range view.Answering() {
		switch {
		case h.UUID == master.UUID || slices.ContainsFunc(own, func(s Server) bool { return s.UUID == h.UUID }):
			say("%s has the server_uuid of a server of this site: it is that server, or a copy that has kept its auto.cnf", h.Addr)
		case !ours.Empty() && !h.Executed.Empty() && ours.Common(h.Executed).Empty():
			say("%s has no transaction in common with this site: it is no copy of this product", h.Addr)
		case first && s.Role == SiteWriting && h.Writable:
			say("%s is writable, and so is this site: set read_only = ON at the one that is to be the standby", h.Addr)
		}
	}
	switch baton, lost := s.Overtaken(view, master.Executed); {
	case !first:
	case s.Role == SiteWriting && !master.Open():
		say("the master is read-only: add --standby if this site is to be the standby, or try again when it is writable")
	case s.Role != SiteWriting && !master.ReadOnly:
		say("the master is writable, so this site cannot be the standby: in mode observe, set super_read_only = ON there first")
	case lost:
		say("%s has taken over with term %d: this site can only be its standby", s.Peer, baton.Term)
	}
	return reasons
}
