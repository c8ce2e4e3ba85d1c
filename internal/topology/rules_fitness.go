package topology

import "fmt"

// NotManageable returns why failoverd cannot run this chain at all, empty when it can or does not know yet.
func (p *Assessment) NotManageable() string {
	if u := p.Unable(p.master.Name, AsMaster); u != nil {
		return u.Refusal(p.master.Name, AsMaster)
	}
	if mf := p.masterFacts(); mf == nil || mf.Source.Enabled || !mf.Open() || p.Chain.AcksAtMaster() == 0 {
		return ""
	}
	why := ""
	for _, s := range p.Chain.Servers {
		if s.Name == p.master.Name {
			continue
		}
		u := p.Unable(s.Name, AsAcker)
		if u == nil || u.Requirement == ReqHasData { // that one is cloned
			return ""
		}
		why = "no server could acknowledge, so every write would wait: " + u.Refusal(s.Name, AsAcker)
	}
	return why
}

// masterUnfit matches if a failed requirement keeps failoverd from managing the chain at all.
func masterUnfit(p *Assessment) (ruleMatch, bool) {
	why := p.NotManageable()
	return ruleMatch{server: p.master.Name, why: why}, why != "" && p.Up(p.master.Name)
}

// Foreign reports whether the named server has data and shares no history with the chain.
func (p *Assessment) Foreign(name string) bool { return p.Fails(name, ReqForeignData) }

// hideExcluded hides the replicas that fail an essential requirement. The rules see them as alive but unreachable, so no plan has a step
// for them.
func (p *Assessment) hideExcluded() {
	for _, e := range p.servers {
		name := e.server.Name
		u := p.firstUnmet(name, func(u Unmet) bool {
			return u.definition.Essential && (u.Requirement != ReqForeignData || name != p.Overwrite)
		})
		if s := p.seen[name]; u != nil && name != p.master.Name && s.up() {
			s.excluded, s.lastErr, s.facts = u, u.String(), nil
			s.alive, s.answered, s.offline = s.alive+s.answered, 0, 0
		}
	}
}

// serverUnfit matches a server that a failed requirement bars from a role that the inventory expects of it.
func serverUnfit(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		seen := p.seen[s.Name]
		if u := seen.excluded; u != nil && s.Standing != Maintenance {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s cannot take part and is left alone (%s). To change that: %s", s.Name, u, u.Mend)},
				true
		}
		if s.Standing == In && seen.up() && p.WhyCorrupt(s.Name) != "" {
			return ruleMatch{server: s.Name, why: p.describeCorruption(s)}, true
		}
		if s.Standing != In || !seen.up() || s.Seat == Master && p.Chain.InForce().Durability == SemiSync && p.weakness(s.Name, AsMaster) != nil {
			continue
		}
		if s.Seat == Master && p.MasterDoubted() {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("master %s may have wrong rows: %s", s.Name, s.Doubt.Why)}, true
		}
		expected := commitRoles
		if s.Seat == Dump {
			expected = AsAcker
		}
		u := p.firstUnmet(s.Name, func(u Unmet) bool { // a reporting replica may have filters; the backups come from the dump slave
			chosen := u.Chosen() || s.Promote == PromoteNever && s.Seat == Slave && u.Requirement != ReqSameData
			idle := u.Requirement == ReqOlderSeries && !p.Chain.IsAcker(s.Name) // a fallback is a fault only while it has a duty
			return u.Bars.Has(expected) && !chosen && !idle
		})
		if u != nil {
			return ruleMatch{server: s.Name, why: u.Refusal(s.Name, u.Bars)}, true
		}
	}
	return ruleMatch{}, false
}

// protectionUnproved matches if recent facts do not prove that acknowledged writes would survive the master's loss. It comes before the
// rule for a healthy chain: the absence of known faults is not enough.
func protectionUnproved(p *Assessment) (ruleMatch, bool) {
	if p.Chain.AcksAtMaster() == 0 {
		return ruleMatch{}, false
	}
	protected, why := p.Protection()
	return ruleMatch{why: why}, !protected
}
