package topology

import (
	"fmt"
	"time"
)

// maxDelay is the longest delay that the inventory allows. It is below the SOURCE_DELAY with which the MySQL adapter keeps a stopped
// applier from executing anything.
const maxDelay = Duration(34 * 365 * 24 * time.Hour)

// WithDelay returns the server as a delayed replica, which is never promoted. A delay of 0 changes nothing.
func (s Server) WithDelay(delay Duration) Server {
	if delay != 0 {
		s.Delay, s.Promote = delay, PromoteNever
	}
	return s
}

// validDelay reports whether the server has no delay, or one that SOURCE_DELAY can hold.
func (s Server) validDelay() bool {
	return s.Delay >= 0 && s.Delay <= maxDelay && s.Delay.Std()%time.Second == 0
}

// NeedsDelay reports whether the server's SOURCE_DELAY must be set to the inventory's. An acker gets the delay only after another has taken
// over, because a failover would wait for the delay. Setting a delay starts the applier, so an applier error is handled first.
func (c Chain) NeedsDelay(s Server, f Facts) bool {
	return s.Delay > 0 && s.Seat != Master && !c.IsAcker(s.Name) && f.Link != nil && f.Link.Delay != s.Delay && f.Link.SQLError == ""
}

// delayAstray matches a replica whose SOURCE_DELAY differs from the inventory's. A stopped applier is left to the rule that repairs links
// (replicaAstray), whose plan sets the delay before it starts the applier.
func delayAstray(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Standing == In && seen.up() && seen.facts != nil && p.Chain.NeedsDelay(s, *seen.facts) && !seen.facts.Link.ApplierStopped() &&
			!p.inBackoff(RuleDelayAstray, s.Name) {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s has a delay of %s, and the inventory says %s", s.Name, seen.facts.Link.Delay,
				s.Delay)}, true
		}
	}
	return ruleMatch{}, false
}

// noInventoryDelay is a check that passes for a server without a delay in the inventory, and for the master.
var noInventoryDelay = check{
	met:   func(s checkTarget) bool { return s.server.Delay == 0 || s.server.Seat == Master },
	found: func(s checkTarget) string { return s.server.Delay.String() },
}

// noManualDelay is a check that fails if the replica has a SOURCE_DELAY and the inventory gives it none.
var noManualDelay = check{
	met:   func(s checkTarget) bool { return s.server.Delay > 0 || s.facts.Link == nil || s.facts.Link.Delay == 0 },
	found: linkCheck(nil, func(l *Link) string { return "SOURCE_DELAY = " + l.Delay.String() }).found,
}
