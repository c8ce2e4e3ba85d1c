package topology

import (
	"fmt"
	"slices"
	"time"
)

const (
	// defaultKillAfter is short because a false alarm costs only a failover: no write is lost and no clone is needed.
	defaultKillAfter = Duration(850 * time.Millisecond)
	// heldDownKillAfter is the least time that a silent master is given during the hold-down before it is killed.
	heldDownKillAfter = Duration(10 * time.Second)
)

// killTimeout returns how long a master may be silent before its guard kills it. 0 means no early kill: the master gets all of DeadAfter.
// Timeouts that an operator set win over the default.
func (p Policy) killTimeout() Duration {
	usual := DefaultPolicy()
	switch {
	case p.Durability != SemiSync || p.KillAfter >= p.DeadAfter:
		return 0
	case p.KillAfter == 0 && p.DeadAfter == usual.DeadAfter && p.LinkDeadAfter == usual.LinkDeadAfter:
		return defaultKillAfter
	}
	return p.KillAfter
}

// Killable reports whether the server's guard is ready for orders, and the server has no table that a kill would leave half written.
func (p *Assessment) Killable(name string) bool {
	return slices.Contains(p.Guarded, name) && !slices.ContainsFunc(p.servers,
		func(e checkedServer) bool { return len(e.facts.ForeignTables) > 0 })
}

// masterFrozen matches a silent master that its guard should kill, but only if a failover can follow at once. A master that refuses
// connections is dead or shutting down, and is never killed.
func masterFrozen(p *Assessment) (ruleMatch, bool) {
	m, policy := p.seen[p.master.Name], p.Chain.Policy
	if m.silent < p.quorum() || m.refused > 0 || !slices.Contains(p.Guarded, p.master.Name) {
		return ruleMatch{}, false
	}
	after := policy.killTimeout()
	if p.inHoldDown() {
		after = max(policy.DeadAfter, heldDownKillAfter)
	} else if _, _, dead := p.masterDeath(); dead || after == 0 || !p.Killable(p.master.Name) {
		return ruleMatch{}, false
	}
	agree, how := p.replicasLostMaster(min(policy.LinkDeadAfter, after))
	if m.unanswered < after || !agree || !p.canFailOver() {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s is %s, for %s now; %s: its guard is asked to kill it",
		p.master.Name, m.describeContacts(p.Watchers), m.unanswered.Std().Round(10*time.Millisecond), how)}, true
}

// SignOfLife describes the evidence that a silent master answers again, or returns "" if there is none.
func (p *Assessment) SignOfLife() string {
	m := p.seen[p.master.Name]
	if p.masterMissed() || m.answered+m.alive == 0 {
		return ""
	}
	return fmt.Sprintf("%s answers again: it is %s", p.master.Name, m.describeContacts(p.Watchers))
}

// MayBeBack reports whether to hold off killing a master that still answers on its own host: its network may be back before the watchers
// notice. A master that stays cut off during the hold-down after a failover is killed in the end, because nothing else replaces it.
func (p *Assessment) MayBeBack() bool {
	return p.MissedFor(p.master.Name) < 2*max(p.Chain.Policy.DeadAfter, heldDownKillAfter)
}
