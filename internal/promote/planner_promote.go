package promote

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// planFailover plans an automatic failover: stop the ackers, execute the relay log, fetch what the target lacks, make it writable
// (ARCHITECTURE.md, rule 3). Only steps that data depends on come before the new master is published. Replicas are repointed afterwards.
func planFailover(p *topology.Assessment, v topology.Verdict) Plan {
	target, _ := p.Target()
	plan := failoverTo(p, target, nil)
	if v.Rule == topology.RuleMasterFrozen {
		plan.Steps = slices.Insert(plan.Steps, 0, Step{Goal: Killed, Server: plan.From})
		plan.Commit++
	}
	return plan
}

// failoverTo builds the failover plan that promotes target. agreed names the servers that it may fetch from by a person's consent.
func failoverTo(p *topology.Assessment, target string, agreed []string) Plan {
	chain, old := p.Chain, p.Chain.Master()
	standing, why := standingOfFailedMaster(p)
	after := p.Promoted(target, standing, why)
	after.Last = &topology.Promotion{Epoch: after.Epoch, Kind: string(Failover), From: old, To: target, Former: p.FormerValues(target)}
	heir, _ := chain.Server(target)
	used := func(s topology.Server) bool {
		return s.Standing == topology.In || s.Name == target || slices.Contains(agreed, s.Name)
	}
	var survivors, orphans []string
	for _, s := range chain.Servers {
		if s.Name == old || s.Name == target || !used(s) || !p.Up(s.Name) {
			continue
		}
		survivors = append(survivors, s.Name)
		if follows(p, s.Name, old) {
			orphans = append(orphans, s.Name)
		}
	}
	ackers := slices.DeleteFunc(slices.Clone(chain.Ackers), func(name string) bool {
		s, known := chain.Server(name)
		return !known || name == old || !used(s)
	})
	need := chain.RevokeNeeded()
	if need == 0 {
		ackers = nil
	}
	var silent []string
	for _, name := range ackers {
		if !p.Up(name) {
			silent = append(silent, name)
		}
	}
	protection, committed := p.LastProtection()
	plan := Plan{Kind: Failover, From: old, Target: target, Protection: &protection, Committed: committed, Differs: p.OnlyAtMaster()}
	plan.Steps = []Step{
		// The target too when it does not acknowledge: a thawed master must not go on feeding it.
		{Goal: Revoked, Server: target, Others: orphans, Ackers: ackers, Need: need, Silent: silent},
		{Goal: Drained, Server: target},
		{Goal: Fed, Server: target, Others: survivors, Ackers: ackers, Need: need, Silent: silent, Floor: requiredGTIDs(chain)},
	}
	for _, name := range union([]string{target}, survivors...) { // so that the rules know of errant rows when the plan is given up for them
		if mustBeRead(p, name) {
			plan.Steps = slices.Insert(plan.Steps, len(plan.Steps)-1, Step{Goal: Harmless, Server: name, Lenient: true})
		}
	}
	if facts, _ := p.Facts(target); p.MayRelax(target) {
		plan.Steps = slices.Insert(plan.Steps, 1, Step{Goal: Relaxed, Server: target, Process: facts.Process, Lenient: true})
	}
	if p.MayRelax(target) || heir.Relaxed != "" {
		plan.Steps = append(plan.Steps, Step{Goal: Durable, Server: target})
	}
	if p.LostData() { // it may not wait for acknowledgements, so revoking them would not stop it
		fence := Step{Goal: Fenced, Server: old}
		plan.Steps = slices.Insert(plan.Steps, 0, fence)
		plan.Undo = []Step{fence} // half a fence leaves it in offline mode, where no probe sees what it lacks
	}
	return withMasterSettings(p, withOpenSteps(p, withDelayResets(p, plan), after))
}

// standingOfFailedMaster returns where a failover leaves the old master, and why. One that went on writing without some of its GTIDs has
// given them to other transactions, so its GTID set cannot show whether it may rejoin.
func standingOfFailedMaster(p *topology.Assessment) (topology.Standing, string) {
	old, _ := p.Chain.At(topology.Master)
	if facts, _ := p.Facts(old.Name); p.LostData() && facts.UUID == old.UUID {
		return topology.Quarantined, "it was writable without GTIDs that it had committed, as after RESET BINARY LOGS AND GTIDS"
	}
	return topology.Out, fmt.Sprintf("was the master of epoch %d when that failed", p.Chain.Epoch)
}

// mustBeRead reports whether the named replica has errant transactions that may be harmless.
func mustBeRead(p *topology.Assessment, name string) bool {
	s, _ := p.Chain.Server(name)
	return s.Standing == topology.In && p.Up(name) && !p.HeldErrant(name).Empty() && !p.HasErrantRows(name)
}

// promotionWarnings returns the warnings that follow a promotion's reason: older replicas, accounts, overridden settings, and servers
// outside the chain.
func promotionWarnings(p *topology.Assessment, target string) string {
	text := ""
	for _, sentence := range []string{p.Stranded(target), p.DowngradeNote(target), p.LockedOutBy(target), p.MissingAccounts(target)} {
		if sentence != "" {
			text += ". " + sentence
		}
	}
	return text + overrideWarnings(p, target) + p.LeftOutside()
}

// Warnings returns what an operator should know before the promotion that the plan makes. Other plans have none.
func Warnings(c topology.Case, plan Plan) (out []string) {
	if plan.Kind == SiteChange {
		return siteWarnings(c.Chain, plan)
	}
	if !plan.Kind.Promotes() {
		return nil
	}
	p := c.Assess()
	if text := strings.TrimPrefix(promotionWarnings(p, plan.Target), ". "); text != "" {
		out = append(out, text)
	}
	out = append(out, disparityWarnings(p, plan)...)
	for _, text := range []string{p.DescribeUnlike(plan.Target), p.DescribeUnsaved(plan.Target)} {
		if text != "" {
			out = append(out, text)
		}
	}
	if plan.OpensWithoutAcker() {
		out = append(out, fmt.Sprintf("writes at %s wait until a server can acknowledge them", plan.Target))
	}
	then := p.WithChain(*plan.After)
	newer := slices.ContainsFunc(plan.After.Servers, func(s topology.Server) bool {
		return s.Name != plan.Target && s.Standing == topology.In && p.Up(s.Name) && then.Barred(s.Name, topology.AsAcker) == nil
	})
	if i := slices.IndexFunc(plan.After.Ackers, then.IsFallback); i >= 0 && !newer {
		out = append(out, fmt.Sprintf("the product is unprotected afterwards: only %s can acknowledge, and its MySQL is older",
			plan.After.Ackers[i]))
	}
	return out
}

// follows reports whether the named server replicates from source at the moment. A promotion does not repoint slaves that do so already:
// after a reconnect, the next acker would need a second to be heard again.
func follows(p *topology.Assessment, name, source string) bool {
	facts, _ := p.Facts(name)
	s, _ := p.Chain.Server(source)
	return facts != nil && facts.Link != nil && facts.Link.SourceAddr == s.Addr()
}

// requiredGTIDs returns the GTIDs that the new master must hold: all that the old master was seen to commit, or none with async durability.
func requiredGTIDs(chain topology.Chain) gtidset.Set {
	if chain.InForce().Durability == topology.Async {
		return gtidset.Set{}
	}
	return chain.HighWater
}

// withOpenSteps adds the steps that failover and switchover share: set up the new acker, make the target writable, publish, repoint the
// replicas. after is the chain once the target is promoted. The new master waits for one acknowledgement until more ackers are in sync,
// whatever the policy wants.
func withOpenSteps(p *topology.Assessment, plan Plan, after topology.Chain) Plan {
	ackers, arm, adopt := newAckers(p, after)
	planned := plan.Kind == Switchover && len(plan.Steps) > 0 // else it is a failover, or only records what a person has done
	if arm == "" && len(ackers) > 0 && planned {              // no third server can
		ackers = union(ackers, plan.From)
		plan.Steps = append(plan.Steps, Step{Goal: Armed, Server: plan.From, Source: plan.Target})
		plan.Undo = append(plan.Undo, Step{Goal: Detached, Server: plan.From, Lenient: true})
	}
	after.Ackers, after.Acks = ackers, min(1, len(ackers))
	plan.Unproved = p.WhyUnproved(plan.Target)
	if heir, _ := p.Chain.Server(plan.Target); heir.Doubt != nil {
		plan.Unproved = "the data of " + heir.Name + " is doubted"
	}
	after.Last.Unproved = plan.Unproved != ""
	plan.After, plan.Epoch, plan.Site = &after, after.Epoch, p.Chain.Site
	var before []Step
	if adopt && planned {
		before = releaseAckerSteps(p, arm, plan.Target)
	}
	if adopt {
		before = append(before, Step{Goal: Following, Server: arm, Source: plan.Target, Lenient: !planned})
	}
	if arm != "" {
		before = append(before, Step{Goal: Armed, Server: arm, Source: plan.Target, Lenient: !planned})
	}
	if arm != "" && !adopt && planned { // else the old master gives nothing any more
		// What it has not received, the new master's first commits would wait for. It gets that as the target executes it.
		before = append(before, Step{Goal: CaughtUp, Server: plan.Target, Source: plan.From},
			Step{Goal: Received, Server: arm, Source: plan.From})
	}
	if heir, _ := p.Chain.Server(plan.Target); heir.Relaxed != "" && plan.Kind == Switchover {
		before = append(before, Step{Goal: Durable, Server: plan.Target})
	}
	if plan.Kind == Switchover {
		plan.Steps = append(before, plan.Steps...) // while writes still go on
	} else {
		if p.WouldReuseGTIDs(plan.Target) || p.LacksBurned(plan.Target) {
			plan.Steps = append(plan.Steps, Step{Goal: NotHeldElsewhere, Server: plan.Target},
				Step{Goal: Burned, Server: plan.Target, Source: plan.Target})
		}
		plan.Steps = append(plan.Steps, before...)
	}
	plan.Commit = len(plan.Steps)
	// The target forgets its source last: RESET REPLICA ALL syncs tables and logs, and the first writes would wait for that.
	plan.Steps = append(plan.Steps,
		Step{Goal: Writable, Server: plan.Target},
		Step{Goal: Published},
		Step{Goal: Detached, Server: plan.Target, Lenient: true})
	alone := plan.Kind == Switchover && arm == "" && after.IsAcker(plan.From)
	if alone { // its applier is yet to start
		plan.Steps = append(plan.Steps, Step{Goal: Following, Server: plan.From, Source: plan.Target, Lenient: true})
	}
	plan.Steps = append(plan.Steps, Step{Goal: Awake, Server: plan.Target, Others: p.Chain.DisabledEvents, Lenient: true})
	then := p.WithChain(after)
	for _, s := range after.Servers {
		source := then.SourceFor(s.Name).Name
		if s.Standing != topology.In || s.Name == plan.Target || !p.Up(s.Name) || (s.Name == arm && adopt) || (s.Name == plan.From && alone) {
			continue
		}
		if p.Chain.SourceOf(s.Name) != source || !follows(p, s.Name, source) {
			plan.Steps = append(plan.Steps, Step{Goal: Following, Server: s.Name, Source: source, Lenient: true})
		}
	}
	return plan
}

// releaseAckerSteps returns the steps that keep the old master committing once this acker has moved to the next master. Either the old
// master waits for fewer acknowledgements or, if no other server acknowledges, the target does.
func releaseAckerSteps(p *topology.Assessment, acker, target string) []Step {
	chain := p.Chain
	left := len(p.ActiveAckers(topology.AckerChange{Drop: []string{acker}}.Apply(chain.Ackers), nil))
	switch {
	case left >= chain.AcksAtMaster():
		return nil
	case left == 0:
		return ackerChangeSteps(p, topology.AckerChange{Grow: []string{target}, Acks: 1})
	}
	return []Step{{Goal: Ackers, Others: chain.Ackers, Need: left}, {Goal: Acks, Server: chain.Master(), Need: left}}
}

// newAckers returns the set of ackers of the chain after a promotion. arm names the replica that will acknowledge at once, and adopt is
// true if arm must first be repointed to the new master. A silent slave stays in the set: it may be frozen but still attached with
// semi-sync on, and the set must cover every server that can acknowledge.
func newAckers(p *topology.Assessment, after topology.Chain) (ackers []string, arm string, adopt bool) {
	if after.InForce().Durability != topology.SemiSync {
		return nil, "", false
	}
	master := after.Master()
	candidate, _ := after.At(topology.Candidate)
	for _, s := range after.Servers { // every other server that is attached and armed, in quarantine or not
		facts, _ := p.Facts(s.Name)
		switch {
		case s.Name == candidate.Name || s.Name == master || s.Name == p.Chain.Master():
		case (facts == nil || !p.Up(s.Name)) && mayFollow(p.Chain, s.Name, master),
			facts != nil && facts.MayAcknowledge() && follows(p, s.Name, master):
			ackers = append(ackers, s.Name)
		}
	}
	if old := p.Chain.Master(); p.Chain.Attached == old || slices.Contains(p.Chain.Armed, old) {
		ackers = union(ackers, old) // its old link, or that of an aborted switchover, may lead to the new master
	}
	// On the way back an acker stays with the old master until that is closed: behind the fallback, it would depend on its applier.
	old, _ := after.Server(p.Chain.Master())
	stays := func(name string) bool {
		return old.Standing == topology.In && p.IsFallback(master) && !p.IsFallback(name) && p.Chain.IsAcker(name) && !follows(p, name, master)
	}
	next := candidate.Name
	if next == p.Chain.Master() {
		next = "" // it is the master that failed or hands over
	}
	then := p.WithChain(after)
	may := func(name string) bool { return name != old.Name && !stays(name) && !hasOwnWrites(p, name, master) }
	if arm, _ = then.BestAcker(topology.Ordinary, may); arm == "" {
		oldAcks := old.Standing == topology.In && !p.Older(old.Name, master)
		arm, _ = then.BestAcker(topology.Unfit, func(name string) bool { return may(name) && (name == next || !oldAcks) })
	}
	if facts, _ := p.Facts(next); next != "" && ((facts == nil || !p.Up(next)) && mayFollow(p.Chain, next, master) ||
		follows(p, next, master) || p.Chain.SourceOf(next) == master) {
		ackers = union(ackers, next) // it may be armed, whatever its last probe showed
	}
	if arm != "" {
		return union(ackers, arm), arm, !follows(p, arm, master)
	}
	if len(ackers) == 0 && candidate.Name != "" {
		ackers = []string{candidate.Name} // the first that returns acknowledges
	}
	return ackers, "", false
}

// hasOwnWrites reports whether the named server holds errant transactions that the next master lacks.
func hasOwnWrites(p *topology.Assessment, name, master string) bool {
	ours, _ := p.Facts(master)
	return ours != nil && !ours.Held().Contains(p.HeldErrant(name))
}

// mayFollow reports whether a server without a recent probe might be an acker of the next master. It might in three cases: (1) the server
// should replicate from that master, and if frozen may execute the repointing statement late; (2) it may acknowledge, in rotation or not,
// and has a link to that master from an aborted switchover or from its own time as master; (3) it may still have semi-sync on
// (Chain.Armed). A replica of a server that left rotation is repointed, but not while it is silent.
func mayFollow(chain topology.Chain, name, master string) bool {
	s, _ := chain.Server(name)
	heir, _ := chain.Server(master)
	inChain := s.Standing == topology.In || s.Standing == topology.Maintenance
	was := chain.Last != nil && chain.Last.From == master // a server that is silent since then still follows it
	return slices.Contains(chain.Armed, name) || chain.IsAcker(name) ||
		(inChain && (was || heir.Standing != topology.In || chain.SourceOf(name) == master))
}

// ForSwitchover plans a planned change of master to the named server, the
// candidate when empty. That must be known to be equal to the master. Every reason against it is listed in the Refusal.
func ForSwitchover(c topology.Case, to, actor, reason string) (*Plan, error) {
	return planSwitchover(c, to, actor, reason, equalOnly)
}

// planSwitchover is ForSwitchover with another demand on the target.
func planSwitchover(c topology.Case, to, actor, reason string, d demand) (*Plan, error) {
	p := c.Assess()
	chain := c.Chain
	candidate, _ := chain.At(topology.Candidate)
	to = cmp.Or(to, candidate.Name)
	target, known := chain.Server(to)
	if !known {
		return nil, Refusal{[]string{fmt.Sprintf("product %s has no server %s: it has %s", chain.Product, to, listServers(chain))}}
	}
	if reasons := preflight(p, target, candidate, d); len(reasons) > 0 {
		return nil, Refusal{reasons}
	}
	old := chain.Master()
	after := p.Promoted(target.Name, topology.In, "")
	after.Last = &topology.Promotion{Epoch: after.Epoch, Kind: string(Switchover), From: old, To: target.Name,
		Former: p.FormerValues(target.Name)}
	plan := withOpenSteps(p, Plan{
		Product: chain.Product, Kind: Switchover, Rule: topology.RuleOperator, Why: reason + promotionWarnings(p, target.Name), Actor: actor,
		Differs: p.OnlyAtMaster(),
		From:    old, Target: target.Name, Seen: witnessesOfHang(c),
		Steps: []Step{
			{Goal: CaughtUp, Server: target.Name, Source: old},
			{Goal: Closed, Server: old, Source: target.Name, SameResults: d == equalOnly},
		},
		Undo: []Step{{Goal: Writable, Server: old}},
	}, after)
	for _, sentence := range disparityWarnings(p, plan) {
		plan.Why += ". " + sentence
	}
	return &plan, nil
}

// preflight lists all reasons against a switchover to target now.
func preflight(p *topology.Assessment, target, candidate topology.Server, d demand) []string {
	chain := p.Chain
	var reasons []string
	say := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	old := chain.Master()
	mf, _ := p.Facts(old)
	switch {
	case target.Name == old:
		say("%s is the master already", target.Name)
		return reasons
	case target.Seat == topology.Dump:
		say("%s is the dump slave and is never promoted", target.Name)
		return reasons
	case target.Name != candidate.Name && p.Barred(target.Name, topology.AsMaster) == nil && !p.IsFallback(target.Name):
		say("%s is a slave: let it change places with the candidate first", target.Name)
	}
	if how := p.CommitsHang(); how != "" {
		say("%s, and a switchover would wait for that: look whether its disk is full or stuck", how)
	} else if how := p.Overloaded(); how != "" {
		say("%s: end those first, for a switchover would wait too", how)
	} else if !p.Up(old) || mf == nil {
		say("master %s does not answer (%s): this is a case for failover, not switchover", old, p.Contacts(old))
	} else if !chain.Serves(*mf) {
		say("master %s is not writable: see \"failoverd explain %s\"", old, chain.Product)
	} else if p.LostData() {
		say("master %s lacks transactions that it had committed: this is a case for failover, not switchover", old)
	}
	if chain.Alone() {
		say("%s acknowledges alone: wait until %s has everything and does so too", old, target.Name)
	}
	tf, _ := p.Facts(target.Name)
	switch {
	case p.WouldReuseGTIDs(target.Name):
		say("%s was rewound or rebuilt a moment ago and would use GTIDs that it used before: wait until they are taken out of use", target.Name)
	case target.Standing != topology.In:
		say("%s is %s: %s", target.Name, target.Standing, target.Why)
	case !p.Up(target.Name) || tf == nil:
		say("%s does not answer (%s)", target.Name, p.Contacts(target.Name))
	case tf.Link == nil || tf.Link.IO != topology.On:
		say("%s does not receive from its source: see \"failoverd doctor %s\"", target.Name, chain.Product)
	case p.FallbackError(target.Name) != "":
		say("%s", p.FallbackError(target.Name))
	case tf.Link.SQL != topology.On:
		say("%s does not apply what it receives: %s", target.Name, applierErrorText(tf.Link.SQLError))
	case tf.WritesHeldBy != "":
		say("%s at %s holds the global read lock or a table lock, as a backup does: wait until it ends", tf.WritesHeldBy, target.Name)
	}
	reasons = append(reasons, SwitchoverBlockers(p.Fitness, old, target.Name)...)
	if unlogged := p.Unlogged(target.Name); !unlogged.Empty() {
		say("%s lacks %s that %s has in no binary log, as after the load of a dump: run \"failoverd server rebuild %s %[1]s\"", target.Name,
			topology.Transactions(unlogged.Count()), old, chain.Product)
	}
	if errant := p.Errant(target.Name); !errant.Empty() {
		say("%s holds %s: %s", target.Name, topology.ErrantTransactions(errant.Count()), errant)
	}
	if mf != nil && tf != nil {
		if behind := mf.Executed.Minus(tf.Executed).Count(); behind > maxBehind {
			say("%s is %s behind, more than %d: wait until it caught up", target.Name, topology.Transactions(behind), maxBehind)
		}
	}
	if chain.InForce().Durability == topology.SemiSync && len(reasons) == 0 {
		// Where no third server can, the old master acknowledges for the new one.
		after := p.Promoted(target.Name, topology.In, "")
		if _, arm, _ := newAckers(p, after); arm == "" && p.WithChain(after).Unable(old, topology.AsAcker) != nil {
			say("no server could acknowledge for %s: see \"failoverd doctor %s\"", target.Name, chain.Product)
		}
	}
	return append(reasons, d.against(p, target.Name)...)
}

// SwitchoverBlockers lists the failed requirements that forbid a switchover from the master old to target. It is called for the plan, and
// again with new facts before the master becomes read-only.
func SwitchoverBlockers(f *topology.Fitness, old, target string) (reasons []string) {
	if u := f.Barred(target, topology.AsMaster); u != nil {
		reasons = append(reasons, u.Refusal(target, topology.AsMaster))
	}
	if channels := f.OutsideChannels(); channels != "" {
		reasons = append(reasons, fmt.Sprintf("master %s replicates from outside the chain (%s), and would go on writing as a "+
			"replica: remove the "+
			"channel there (STOP REPLICA, RESET REPLICA ALL), switch over, and set it up at %s", old, channels, target))
	}
	return reasons
}

// maxBehind is the most transactions that the target may be behind when a switchover starts. Writes go on while it catches up.
const maxBehind = 100_000
