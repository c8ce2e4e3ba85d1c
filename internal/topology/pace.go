package topology

import (
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Pace measures how fast a server executes transactions, from one watcher's probes and by that watcher's clock.
type Pace struct {
	at       time.Time   // the time of the probe that the next rate is measured from
	executed int64       // how many transactions were executed at that probe
	held     gtidset.Set // what was executed or in the relay log at that probe
	rate     float64     // transactions per second, recently
	busyRate float64     // the same, over the latest probes between which the applier always had work
	lastBusy [2]float64  // the latest two samples of busyRate: one alone may be of a long transaction
	movedAt  time.Time   // when a probe last saw the applier make progress, or idle
}

// paceWindow is the shortest time that a rate is measured over: commits come in groups.
const paceWindow = 700 * time.Millisecond

// Observe records a status probe. It returns the transactions executed per second, and the estimated time to execute the relay log.
func (p *Pace) Observe(f *Facts, at time.Time) (rate int, drain Duration) {
	executed, held := f.Executed.Count(), f.Held()
	pending := held.Count() - executed
	if executed != p.executed || pending == 0 || p.movedAt.IsZero() {
		p.movedAt = at
	}
	switch apart := at.Sub(p.at); {
	case p.at.IsZero() || executed < p.executed:
		*p = Pace{at: at, executed: executed, held: held, movedAt: at}
	case apart >= paceWindow:
		p.rate = float64(executed-p.executed) / apart.Seconds()
		if p.rate > 0 && !f.Executed.Contains(p.held) {
			p.busyRate = movingAverage(p.busyRate, p.rate)
			p.lastBusy = [...]float64{p.rate, p.lastBusy[0]}
		}
		p.at, p.executed, p.held = at, executed, held
	}
	if pending == 0 {
		return int(p.rate), 0
	}
	return int(p.rate), max(p.drainTime(pending, f.Link.Behind), Duration(at.Sub(p.movedAt))) // a long transaction may take as long again
}

// standstillAfter is how long a busy applier may finish no transaction before it counts as stalled.
const standstillAfter = 2 * time.Second

// Standstill reports whether the applier has had work and finished no transaction for standstillAfter.
func (p *Pace) Standstill(at time.Time) bool { return at.Sub(p.movedAt) >= standstillAfter }

// drainTime estimates how long the applier needs for the pending transactions, from its rate under full load. An applier that keeps up
// could go faster than measured, and needs about as long as the master did. behind is the applier's present lag.
func (p *Pace) drainTime(pending int64, behind Duration) Duration {
	rate := min(p.busyRate, max(p.lastBusy[0], p.lastBusy[1])) // the average remembers a fast catch-up for too long
	if rate == 0 || behind < Duration(paceWindow) {
		rate = max(rate, p.rate)
	}
	if rate == 0 {
		return behind
	}
	drain := Duration(min(float64(pending)/rate, maxMeasured.Seconds()) * float64(time.Second))
	if behind < Duration(paceWindow) && rate == p.rate {
		return min(drain, 2*behind)
	}
	return drain
}

// movingAverage returns the previous average (was), updated with a new sample (now) at a weight of one third.
func movingAverage(was, now float64) float64 {
	if was == 0 {
		return now
	}
	return (2*was + now) / 3
}

// promotionTime is what a failover takes besides executing the relay log, from the death of mysqld to the first write (docs/figures.md).
const promotionTime = Duration(200 * time.Millisecond)

// PromotionTime estimates how long writes would stop if the master's mysqld died now and target were promoted. server names the replica
// that causes most of the wait.
func (p *Assessment) PromotionTime(target string) (took Duration, server string) {
	heir := p.seen[target]
	if heir.facts == nil || heir.facts.Link == nil {
		return promotionTime, target
	}
	took, server = heir.facts.Link.Drain, target
	if p.MayRelax(target) && heir.facts.SyncsCommits() {
		took = took * 2 / 3 // it will neither receive nor sync then
	}
	// What only its source or another acker has, the target gets as that server executes it.
	givers := []*serverState{p.byAddr(heir.facts.Link.SourceAddr)}
	for _, acker := range p.Chain.Ackers {
		givers = append(givers, p.seen[acker])
	}
	for _, s := range givers {
		if s != heir && s.up() && s.facts != nil && s.facts.Link != nil && s.facts.Link.Drain > took {
			took, server = s.facts.Link.Drain, s.server.Name
		}
	}
	return promotionTime + took, server
}

// AtLongTransaction reports whether the named server's applier seems to be in a long transaction: it runs and finishes nothing, and no lock
// or delay that a failover would end explains that. Its Link.Drain is only a guess then.
func (p *Assessment) AtLongTransaction(name string) bool {
	f, _ := p.Facts(name)
	return f != nil && f.Link != nil && f.Link.SQL == On && f.Link.Delay == 0 && f.WritesHeldBy == "" && f.Link.Standstill
}

// FailoverTime estimates how long writes would stop if the master's mysqld died now, and names the server that causes most of the wait.
// server is empty if no server can be promoted, or its facts are not recent.
func (p *Assessment) FailoverTime() (took Duration, server string) {
	heir, _ := p.chooseTarget()
	if heir == nil || !heir.hasRecentFacts() || heir.facts.Link == nil || p.masterFacts() == nil {
		return 0, ""
	}
	return p.PromotionTime(heir.server.Name)
}

// slowFailover returns the estimated failover time at which the operator is alerted.
func (p Policy) slowFailover() Duration {
	if p.MaxApplyLag > 0 {
		return max(2*p.MaxApplyLag, Duration(10*time.Second))
	}
	return Duration(30 * time.Second)
}

// failoverSlow matches if a failover would stop writes for too long, because a replica has much of its relay log left to execute.
func failoverSlow(p *Assessment) (ruleMatch, bool) {
	took, server := p.FailoverTime()
	if server == "" || took < p.Chain.Policy.slowFailover() {
		return ruleMatch{}, false
	}
	facts := p.seen[server].facts
	howLong := "for about " + formatLong(took)
	if p.AtLongTransaction(server) { // the estimate would grow while the wait shrinks
		howLong = "until a long transaction has ended"
	}
	return ruleMatch{server: server, why: fmt.Sprintf("a failover would stop writes %s: %s has %s still to execute",
		howLong, server, Transactions(facts.Held().Minus(facts.Executed).Count()))}, true
}

// Draining names the server whose applier a failover to target waits for: target itself, or else an acker that has received what target
// lacks. If neither is busy it returns target, which may just have finished.
func (p *Assessment) Draining(target string) string {
	heir := p.seen[target]
	if !heir.up() || heir.facts == nil {
		return target
	}
	for _, name := range append([]string{target}, p.Chain.Ackers...) {
		if s := p.seen[name]; s.up() && s.facts != nil && s.facts.Link != nil && s.facts.Link.SQL == On &&
			!s.facts.Executed.Union(heir.facts.Executed).Contains(s.facts.Link.Received) {
			return name
		}
	}
	return target
}

// KeepsTarget reports whether a failover that waits for a relay log to be executed should keep its target instead of switching to other.
// The target is kept if the server other ranks no better, and has not executed those transactions either.
func (p *Assessment) KeepsTarget(target, other string) bool {
	draining := p.Draining(target)
	return p.WhyNotHeir(target) == "" && p.drawback(p.seen[target]) <= p.drawback(p.seen[other]) &&
		!p.seen[other].facts.Executed.Contains(p.seen[draining].facts.Held())
}

// Advances reports whether a failover should keep waiting for the server named draining to execute its relay log: its applier makes
// progress, or is in a long transaction that no other survivor has finished. before is what the server had executed a while ago.
func (p *Assessment) Advances(draining string, before gtidset.Set) bool {
	s := p.seen[draining]
	if !s.up() || s.facts == nil || s.facts.Link == nil || s.facts.Link.SQL != On {
		return false
	}
	return !before.Contains(s.facts.Executed) ||
		!s.facts.Executed.Contains(s.facts.Link.Received) && s.facts.Executed.Contains(p.feedableGTIDs(s).Common(s.facts.Link.Received))
}
