package topology

import (
	"cmp"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// markMargin is how much later than the last growth of the high-water mark a probe of the master must be before the two are compared. It
// allows for the time that a watcher's report takes to reach the leader, which no age includes.
const markMargin = Duration(time.Second)

// referenceFacts returns the master's facts if other servers can be compared with them. It is nil if the master does not answer, or lacks
// what it had committed: such a master shows neither errant nor missing transactions at others.
func (p *Assessment) referenceFacts() *Facts {
	mf := p.masterFacts()
	if mf == nil || !mf.Executed.Contains(p.masterMustHold()) {
		return nil
	}
	return mf
}

// SameMaster reports whether the master has the same data as before, whatever its UUID is now. That holds if the master has the
// transactions of its recorded UUID, or no server has any of them.
func (p *Assessment) SameMaster() bool {
	mf := p.referenceFacts()
	if mf == nil || p.master.UUID == "" || mf.UUID == p.master.UUID || !mf.Executed.OfServer(p.master.UUID).Empty() {
		return mf != nil
	}
	return len(p.unprobedServers()) == 0
}

// unprobedServers describes each server in rotation whose GTID set is not known.
func (p *Assessment) unprobedServers() []string {
	var out []string
	for _, s := range p.Chain.Servers {
		if s.Standing == In && (!p.Up(s.Name) || p.seen[s.Name].facts == nil) {
			out = append(out, fmt.Sprintf("%s (%s)", s.Name, p.Contacts(s.Name)))
		}
	}
	return out
}

// masterMustHold returns the GTIDs that the master must have unless it has lost data: all that it was seen to commit or had at its
// promotion. With a new UUID, it also needs what other servers hold of its old one.
func (p *Assessment) masterMustHold() gtidset.Set {
	if mf := p.masterFacts(); mf == nil || mf.UUID == p.master.UUID {
		return p.Chain.knownOnMaster()
	}
	return p.Chain.MasterMustHold(p.allFacts())
}

// lostByMaster returns the transactions that the master must hold and lacks in every probe. Probes that may be older than the latest
// recorded commit (the high-water mark) are ignored.
func (p *Assessment) lostByMaster() gtidset.Set {
	var lost gtidset.Set
	owed := p.masterMustHold()
	for _, v := range p.fresh {
		m := v.Sightings[p.master.Name]
		age := m.FactsAge + v.Age
		if m.Contact != Answered || m.Facts == nil || (p.Settled > 0 && age >= p.Settled) || (p.MarkAge > 0 && age+markMargin > p.MarkAge) {
			continue
		}
		if lost = owed.Minus(m.Facts.Executed); lost.Empty() {
			return lost
		}
	}
	return lost
}

// LostData reports whether the master answers but lacks transactions that it had committed, and is writable or has a new data directory.
func (p *Assessment) LostData() bool {
	mf := p.masterFacts()
	return mf != nil && (p.Chain.Serves(*mf) || mf.UUID != p.master.UUID) && !p.lostByMaster().Empty()
}

// resetGap returns why a master whose GTIDs were reset is alone with commits, or "". RESET BINARY LOGS AND GTIDS releases its lock before
// it resets semi-sync, so the commits that have queued at that lock may pass without an acknowledgement. All later ones wait, and so are
// not in its GTID set. No replica can receive either kind.
func (p *Assessment) resetGap() string {
	mf := p.masterFacts()
	if mf == nil || mf.UUID != p.master.UUID || !mf.Source.On || !p.LostData() {
		return ""
	}
	restarted := mf.Uptime <= p.MarkAge // then it has an older copy of the data, and its GTID set is of that
	since := mf.Executed.Minus(mf.Purged)
	if restarted || since.Empty() {
		return ""
	}
	return fmt.Sprintf("%s has committed %s since its GTIDs were reset, which no other server has", p.master.Name, Transactions(since.Count()))
}

// masterLostData matches a master that answers but has lost committed transactions, if another server can take over.
func masterLostData(p *Assessment) (ruleMatch, bool) {
	if !p.LostData() {
		return ruleMatch{}, false
	}
	heir, _ := p.chooseTarget()
	if heir == nil || (p.Chain.InForce().Durability == SemiSync && !p.missingEverywhere().Empty()) {
		return ruleMatch{}, false
	}
	lost := p.lostByMaster()
	return ruleMatch{server: p.master.Name,
		why: fmt.Sprintf("%s answers and lacks %s that it had committed, as after the loss of its disk: %s takes over",
			p.master.Name, Transactions(lost.Count()), heir.server.Name)}, true
}

// masterBelowHighWater matches a master that lacks transactions which it was seen to commit, or that has a new data directory.
func masterBelowHighWater(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if mf == nil {
		return ruleMatch{}, false
	}
	missing := p.Chain.HighWater.Union(p.masterMustHold()).Minus(mf.Executed)
	switch {
	case mf.Open(), p.Chain.Standby() && mf.UUID == p.master.UUID:
		missing = p.lostByMaster()
	case missing.Empty() && !p.SameMaster():
		return ruleMatch{server: p.master.Name,
			why: fmt.Sprintf("%s has a new data directory (server_uuid %s, it was %s) and nothing of what it gave before: "+
				"it is not opened before it is known what %s holds",
				p.master.Name, mf.UUID, p.master.UUID, joinNames(p.unprobedServers()))}, true
	}
	if missing.Empty() {
		return ruleMatch{}, false
	}
	why := fmt.Sprintf("%s lacks %s that it had committed: %s", p.master.Name, Transactions(missing.Count()), missing)
	if absent := cmp.Or(p.ConsentNeeded(), p.tooFewToRevoke()); absent != "" {
		why += "; " + absent
	} else if silent := p.unprobedServers(); len(silent) > 0 {
		why += ". They may be at " + joinNames(silent)
	}
	return ruleMatch{server: p.master.Name, why: why}, true
}
