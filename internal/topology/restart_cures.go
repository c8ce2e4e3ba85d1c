package topology

import "slices"

// dropCuredByRestart removes the failed requirements that restarting these servers can fix. A suspicion of missing rows is removed with its
// cause, because a data comparison can settle it afterwards. A filter on the master's binary log stays: the switchover before its restart
// would lose the filtered rows.
func (f *Fitness) dropCuredByRestart(restarting []string) {
	for i := range f.servers {
		e := &f.servers[i]
		e.unmet = slices.DeleteFunc(e.unmet, func(u Unmet) bool {
			if u.Requirement == ReqCompleteData {
				return RequirementNamed(e.suspect.Requirement).ByRestart
			}
			return u.definition.ByRestart && slices.Contains(restarting, e.server.Name) &&
				(u.definition.Skips != InBinaryLog || e.server.Seat != Master)
		})
	}
}

// AfterRestarts returns the assessment without the failed requirements that restarting these servers can fix.
func (p *Assessment) AfterRestarts(restarting []string) *Assessment {
	c := p.Case
	c.Restarting = append([]string{}, restarting...)
	return c.Assess()
}

// JudgeAfterRestarts returns the verdict of the first matching rule, skipping the alerts that restarting these servers can fix. Repairs
// still go by the servers' present state.
func (p *Assessment) JudgeAfterRestarts(restarting []string) Verdict {
	v := p.Judge()
	if v.Rule != RuleDurabilityWeak && v.Rule != RuleServerUnfit && v.Rule != RuleProtectionUnproved {
		return v
	}
	cured := p.AfterRestarts(restarting)
	for _, rule := range Rules[slices.IndexFunc(Rules, func(r Rule) bool { return r.Name == v.Rule }):] {
		if f, ok := rule.match(cured); ok {
			return rule.verdict(f)
		}
	}
	return v
}
