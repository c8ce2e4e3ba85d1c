package topology

import (
	"fmt"
	"time"
)

// runsWhilePaused says whether an action is carried out while the chain is paused. A pause keeps every server in its seat
// and leaves people's work at them alone. It must not make writes wait:
//   - Reform and Protect: with an acker gone, every commit waits for another one.
//   - Publish: web servers must hear of every change, whoever made it.
//   - Yield: two sites must not both write.
//
// All others wait. Failover, Record, Raise and Rejoin change the seats. Reopen and Fence would undo the work of a person
// who moves the master manually. Mend, Quarantine and Rebuild touch servers that a person may be working at.
func (a Action) runsWhilePaused() bool {
	return a == Reform || a == Protect || a == Publish || a == Yield
}

// MayAct reports whether failoverd may carry out this action automatically now. If not, the string is the reason.
func (c Chain) MayAct(now time.Time, action Action) (bool, string) {
	if c.Mode != Auto {
		return false, fmt.Sprintf("mode is %s, and failoverd acts only in mode auto", c.Mode)
	}
	if c.Paused(now) && !action.runsWhilePaused() {
		until := "until it is resumed"
		if !c.Pause.Until.IsZero() {
			until = "until " + FormatTime(c.Pause.Until)
		}
		return false, fmt.Sprintf("paused by %s (%s) %s: run \"failoverd resume %s\" to end that", c.Pause.Actor, c.Pause.Reason,
			until, c.Product)
	}
	return true, ""
}

// Paused reports whether a pause holds at this time.
func (c Chain) Paused(now time.Time) bool {
	return c.Pause != nil && (c.Pause.Until.IsZero() || now.Before(c.Pause.Until))
}

// Describe names the pause in a phrase: who asked for it, why, and until when.
func (p Pause) Describe() string {
	return fmt.Sprintf("the pause by %s (%s), set to last %s", p.Actor, p.Reason, FormatEnd(p.Until))
}

// DescribeMaintenance names the maintenance of a server that is in one, as Pause.Describe does.
func (s Server) DescribeMaintenance() string {
	return fmt.Sprintf("the maintenance of %s (%s), set to last %s", s.Name, s.Why, FormatEnd(s.Until))
}

// EndsEarlier reports whether the end asked comes before the end held. A zero time stands for no end.
func EndsEarlier(asked, held time.Time) bool {
	return !asked.IsZero() && (held.IsZero() || asked.Before(held))
}

// Due returns the verdict to act on. That is Judge's verdict or, if a pause forbids its action, the next matching one that is allowed.
// Otherwise a pause could hide that commits wait for an acker. Nothing is skipped if the master is dead, suspected or read-only, or another
// server is writable: an operator may be moving the master.
func (p *Assessment) Due() Verdict { return p.DueAfter(p.Judge()) }

// DueAfter returns the verdict to act on: first, which is the result of Judge, or the next allowed one if a pause forbids first's action.
// Passing first in halves the cost of Due.
func (p *Assessment) DueAfter(first Verdict) Verdict {
	mf := p.masterFacts()
	if may, _ := p.Chain.MayAct(p.Now, first.Action); may || p.Chain.Mode != Auto || mf == nil || !p.Chain.Serves(*mf) {
		return first
	}
	if _, second := secondMaster(p); second {
		return first
	}
	for _, rule := range Rules {
		f, ok := rule.match(p)
		if !ok || p.inBackoff(rule.Name, f.server) {
			continue
		}
		switch rule.Action {
		case Failover, Reopen, Wait, Alert, None:
			return first
		}
		if rule.Action.runsWhilePaused() {
			return rule.verdict(f)
		}
	}
	return first
}

// FormatTime formats a time in UTC for status messages.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") }

// FormatEnd says until when something lasts. A zero time stands for no end.
func FormatEnd(t time.Time) string {
	if t.IsZero() {
		return "until further notice"
	}
	return "until " + FormatTime(t)
}
