package topology

import (
	"cmp"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Backlog measures the age of the oldest write that a replica has not received, by one watcher's clock. Its resolution is the time between
// probes of the master, so a healthy replica shows a second or two.
type Backlog struct {
	mark     gtidset.Set // what the master had executed at markedAt; the replica did not have all of it yet
	markedAt time.Time   // when mark was read from the master
	wholeAt  time.Time   // the time of the latest master state that the replica has completely, or of the first probe
}

// Observe returns how far the replica is behind. master is what the master had executed at the time at, and held is what the replica has
// executed or received by now.
func (b *Backlog) Observe(master gtidset.Set, at time.Time, held gtidset.Set) Duration {
	switch {
	case b.markedAt.IsZero() || held.Contains(master):
		b.wholeAt, b.mark, b.markedAt = at, master, at
	case held.Contains(b.mark):
		b.wholeAt, b.mark, b.markedAt = b.markedAt, master, at
	}
	return Duration(at.Sub(b.wholeAt))
}

// Backlogs tracks the Backlog of each replica of a chain. It does so only with async durability: with semi-sync a replica has every
// acknowledged write.
type Backlogs struct {
	master    string              // the master's name; a new master resets the backlogs
	byReplica map[string]*Backlog // by replica name
}

// Observe updates the backlogs from one watcher's probe results v, and stores each replica's backlog in v (Sighting.Lacks).
func (b *Backlogs) Observe(chain Chain, v View, now time.Time) {
	if chain.InForce().Durability != Async {
		return
	}
	if name := chain.Master(); name != b.master || b.byReplica == nil {
		b.master, b.byReplica = name, map[string]*Backlog{}
	}
	master := v.Sightings[b.master]
	if master.Facts == nil {
		return
	}
	for name, s := range v.Sightings {
		if name == b.master || s.Facts == nil {
			continue
		}
		if b.byReplica[name] == nil {
			b.byReplica[name] = &Backlog{}
		}
		s.Lacks = b.byReplica[name].Observe(master.Facts.Executed, now.Add(-master.FactsAge.Std()), s.Facts.Held())
		v.Sightings[name] = s
	}
}

// defaultMaxLoss applies when the policy sets no MaxLoss.
const defaultMaxLoss = Duration(time.Minute)

// excessLoss describes the data that a failover with async replication would lose, if that exceeds Policy.MaxLoss, and returns ""
// otherwise. What the target can fetch from other replicas is not lost.
func (p *Assessment) excessLoss() string {
	target, _ := p.chooseTarget()
	if p.Chain.InForce().Durability != Async || target == nil || target.facts == nil {
		return ""
	}
	lacks := target.lacks
	for _, o := range p.feeders(target) {
		lacks = min(lacks, o.lacks)
	}
	if limit := cmp.Or(p.Chain.InForce().MaxLoss, defaultMaxLoss); lacks <= limit {
		return ""
	}
	return fmt.Sprintf("%s lacks what %s committed in its last %s (%s), and no other server that answers has it",
		target.server.Name, p.master.Name, formatLong(lacks), Transactions(p.Unreceived(target.server.Name).Count()))
}

// feeders returns the surviving replicas from which the promotion target can fetch missing transactions.
func (p *Assessment) feeders(target *serverState) []*serverState {
	var out []*serverState
	for _, s := range p.Chain.Servers {
		o := p.seen[s.Name]
		if s.Standing == In && s.Name != p.master.Name && o != target && o.up() && o.facts != nil && p.Untrusted(s.Name) == nil &&
			!p.HasErrantRows(s.Name) && o.facts.Purged.Minus(target.facts.Held()).Empty() {
			out = append(out, o)
		}
	}
	return out
}

// Unreceived returns what an async failover to target would lose: the master's last seen transactions that neither target nor a server that
// it can fetch from holds. It is empty if the master waited for acknowledgements.
func (p *Assessment) Unreceived(target string) gtidset.Set {
	s, master := p.seen[target], p.seen[p.master.Name].facts
	if p.Chain.AcksAtMaster() > 0 || s == nil || s.facts == nil || master == nil {
		return gtidset.Set{}
	}
	missing := master.Executed.Minus(s.facts.Held())
	for _, o := range p.feeders(s) {
		missing = missing.Minus(o.facts.Held())
	}
	return missing
}

// ExcessLoss describes the loss if a failover now would lose more than MaxLoss. Otherwise it is empty.
func (p *Assessment) ExcessLoss() string { return p.excessLoss() }

// targetFarBehind matches if a failover with async replication would lose more recent writes than Policy.MaxLoss allows.
func targetFarBehind(p *Assessment) (ruleMatch, bool) {
	why := p.excessLoss()
	if why == "" {
		return ruleMatch{}, false
	}
	return ruleMatch{cause: why, why: fmt.Sprintf("%s. That is more than maxLoss (%s)", why,
			cmp.Or(p.Chain.InForce().MaxLoss, defaultMaxLoss))},
		true
}
