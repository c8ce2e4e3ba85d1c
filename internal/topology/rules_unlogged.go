package topology

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Difference is a difference from the master's data that the latest comparison found at all replicas alike.
type Difference struct {
	Replicas []string `json:"replicas"`
	// Where names the tables, as in " in `shop`.`t`".
	Where string `json:"where"`
	// Lacking are those of Replicas that still lack rows of the master. Only a person promotes one.
	Lacking []string `json:"lacking,omitempty"`
	// Surplus is true if the replicas have rows or tables that the master lacks.
	Surplus bool `json:"surplus,omitempty"`
	// FormerMaster is true if another server was promoted since the comparison. Replicas then lists only the master of that time.
	FormerMaster bool `json:"formerMaster,omitempty"`
}

// missingUnlogged returns the transactions that the replica will never get because the master has them in no binary log, as after loading
// a dump that sets gtid_purged. An ordinary purge removes only the oldest transactions. So the replica is not merely late if it has a
// later transaction, or if it has never seen their server UUID.
func (s checkTarget) missingUnlogged() (never gtidset.Set) {
	chain := s.fitness.chain
	master := s.fitness.byName(chain.Master())
	if master == nil || master.server == s.server || s.facts.Executed.Contains(master.facts.Purged) {
		return never
	}
	mf, held, outOfOrder := master.facts, s.facts.Held(), chain.Errants().Reserved()
	never = mf.Purged.Minus(held).Common(chain.Errants().Adopted())
	lacking := mf.Purged.Minus(held).Minus(outOfOrder)
	if later := mf.Executed.Minus(mf.Purged).OfServer(mf.UUID).Minus(outOfOrder); !held.Common(later).Empty() {
		return never.Union(lacking)
	}
	for _, origin := range lacking.Servers() {
		known := origin == mf.UUID || !held.Union(chain.Opened).Union(mf.Imported).OfServer(origin).Empty()
		if !known && !chain.FedFromOutside(*master.server, mf) {
			never = never.Union(lacking.OfServer(origin))
		}
	}
	return never
}

// Unlogged returns the transactions that the named replica lacks although it has the rest of the chain's data, because the master has them
// in no binary log.
func (p *Assessment) Unlogged(name string) gtidset.Set {
	if !p.hasChainData(p.seen[name]) {
		return gtidset.Set{}
	}
	return p.byName(name).missingUnlogged()
}

// describeUnlogged describes the transactions that the replica will never get because the master has them in no binary log, or returns "".
func (s checkTarget) describeUnlogged() string {
	if link := s.facts.Link; link == nil || link.IO != On || s.server.Standing != In {
		return "" // the rules for a replica that is left behind apply
	}
	if set := s.missingUnlogged(); !set.Empty() {
		return fmt.Sprintf("it lacks %s that master %s has in no binary log: %s", Transactions(set.Count()), s.fitness.chain.Master(), set)
	}
	return ""
}

// masterUnlogged matches replicas that lack transactions which the master has in no binary log. Its message lists the ackers last: only a
// rebuilt server can connect to the master and take over from them.
func masterUnlogged(p *Assessment) (ruleMatch, bool) {
	var others, ackers []string
	for _, s := range p.Chain.Servers {
		switch {
		case !p.Fails(s.Name, ReqHasPurged) || !p.Up(s.Name):
		case p.Chain.IsAcker(s.Name):
			ackers = append(ackers, s.Name)
		default:
			others = append(others, s.Name)
		}
	}
	order := append(others, ackers...)
	if len(order) == 0 {
		return ruleMatch{}, false
	}
	set := p.byName(order[0]).missingUnlogged()
	why := fmt.Sprintf("master %s has %s in no binary log, as after the load of a dump, and replication does not bring "+
		"them to %s: %s. When the load has ended, rebuild these servers in this order",
		p.master.Name, Transactions(set.Count()), joinNames(order), set)
	if _, replaced := p.DropAcker(order[0]); len(others) == 0 && !replaced {
		why += ". No other server can acknowledge: set durability: async for as long as that takes"
	}
	return ruleMatch{server: order[0], why: why}, true
}

// DiffersAlike reports whether a data comparison found the same difference from the master at the named replica as at all others.
func (p *Assessment) DiffersAlike(name string) bool {
	return p.Difference != nil && slices.Contains(p.Difference.Replicas, name)
}

// OnlyAtMaster names the tables in which the master has other data than its replicas, as Difference.Where does, or returns "".
func (p *Assessment) OnlyAtMaster() string {
	if p.Difference == nil || p.Difference.FormerMaster {
		return ""
	}
	return p.Difference.Where
}

// masterDiffers matches if a data comparison found the same difference from the master at all replicas.
func masterDiffers(p *Assessment) (ruleMatch, bool) {
	if p.Difference == nil {
		return ruleMatch{}, false
	}
	if former := p.Difference.Replicas[0]; p.Difference.FormerMaster {
		return ruleMatch{server: former, why: fmt.Sprintf("%s differed from all its replicas%s when it was the master, and the data was not "+
			"compared since. Save from it what you need of that data. Rebuild it unless that is done, then run \"failoverd verify %s\"",
			former, p.Difference.Where, p.Chain.Product)}, true
	}
	failover := "A failover stays possible, and goes on with their data"
	if len(p.Difference.Lacking) > 0 {
		failover = "A failover to " + joinNames(p.Difference.Lacking) + " would lose rows, and needs your consent"
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("the replicas (%s) differ from master %s in the same way%s, "+
		"as after a write or the load of a dump with sql_log_bin = 0. %s", joinNames(p.Difference.Replicas), p.master.Name,
		p.Difference.Where, failover)}, true
}
