package promote

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// planSiteSwitchover plans a planned switch to the named site. It is asked of the site that writes or, with a foreign peer, of the standby.
func planSiteSwitchover(c topology.Case, to, actor, reason string, d demand) (*Plan, error) {
	p, site := c.Assess(), c.Chain.Site
	here, err := meansThisSite(c.Chain, to)
	if err != nil {
		return nil, err
	}
	switch {
	case here && site.Role == topology.SiteWriting:
		return nil, refuse("site %s writes already", site.Name)
	case here && !site.Peer.Foreign():
		return nil, refuse("the site that writes hands over: run this command at %s", site.Peer)
	case !here && site.Role != topology.SiteWriting:
		return nil, refuse("site %s does not write, and has nothing to hand over", site.Name)
	case !here:
		if reasons := append(WhyNotHandOver(p), d.againstSite(p)...); len(reasons) > 0 {
			return nil, Refusal{reasons}
		}
		return byOperator(p, handOverPlan(p), actor, reason), nil
	}
	reasons := append(WhyNotTakeOver(p), d.againstSite(p)...)
	if why := site.WhyPeerMayWrite(p.Peer); why != "" {
		reasons = append(reasons, why+": set read_only = ON at all its hosts first")
	}
	if len(reasons) > 0 {
		return nil, Refusal{reasons}
	}
	return byOperator(p, takeOverPlan(p, p.HighestBaton().Next(site.Name), TakesOverForeign), actor, reason), nil
}

// ForSiteFailover plans opening this site without its peer. Plan.Loss says what is known to be missing.
func ForSiteFailover(c topology.Case, to, actor, reason string, acceptLoss bool) (*Plan, error) {
	p, site := c.Assess(), c.Chain.Site
	here, err := meansThisSite(c.Chain, to)
	if err != nil {
		return nil, err
	}
	_, unable := p.FirstAcker()
	switch {
	case !here:
		return nil, refuse("the site that is to write takes over: run this command at %s", site.Peer)
	case site.Role == topology.SiteWriting && !site.Unconfirmed:
		return nil, refuse("site %s writes already", site.Name)
	case site.Exercise:
		return nil, refuse("%s has the test data of an exercise. If %s is really lost, stop MySQL at %[1]s, and first promote a replica: "+
			"docs/site-loss.md has the commands", c.Chain.Master(), site.Peer)
	case len(p.Peer.Writable()) > 0:
		return nil, refuse("%s: two sites would write. %s", site.WhyPeerMayWrite(p.Peer), noTest(c.Chain))
	case unable != "":
		return nil, refuse("%s", unable)
	}
	loss := lossWithoutPeer(p)
	if !acceptLoss {
		return nil, Refusal{append(loss.Reasons, noTest(c.Chain))}
	}
	plan := takeOverPlan(p, p.HighestBaton().Next(site.Name), ForcesSite)
	plan.Loss = &loss
	return byOperator(p, plan, actor, reason), nil
}

// PreviewCutOver returns c as it will be once a person has made the writer of a foreign peer read-only. note is "" for any other case.
func PreviewCutOver(c topology.Case) (_ topology.Case, note string) {
	if !c.Chain.HasRole(topology.SiteStandby) || !c.Chain.Site.Peer.Foreign() {
		return c, ""
	}
	writer, writes := c.Chain.Site.Writer(c.Peer)
	if !writes {
		return c, ""
	}
	c.Peer = slices.Clone(c.Peer)
	for i := range c.Peer {
		c.Peer[i].Writable = false
	}
	return c, writer.Addr + " still takes writes. The cut-over is refused until you have set read_only = ON there"
}

// lossWithoutPeer returns what a standby lacks of all that the peer was seen to have.
func lossWithoutPeer(p *topology.Assessment) Loss {
	site := p.Chain.Site
	mf, _ := p.Facts(p.Chain.Master())
	kept := mf.HeldWithFeed()
	if mf.Feed != nil && mf.Feed.SQLError != "" {
		kept = mf.Executed
	}
	loss := Loss{Known: topology.WithoutBatons(p.Peer.Executed().Union(site.Shared).Union(mf.HeldWithFeed()).Minus(kept))}
	seen := fmt.Sprintf("the leading watcher has never seen the master of %s, so any number of its writes may be missing", site.Peer)
	for _, h := range p.Peer {
		if h.UUID != "" && (h.Addr == site.FarWriter.Addr || site.FarWriter.Addr == "" && h.Signal != "") {
			loss.SeenAgo = h.Age
			seen = fmt.Sprintf("master %s of %s was last seen %s ago, and what it acknowledged since may be missing", h.Addr, site.Peer,
				h.Age.Std().Round(100*time.Millisecond))
		}
	}
	known := "no transaction is known to be missing"
	if !loss.Known.Empty() {
		known = fmt.Sprintf("site %s is known to lack %s: %s", site.Name, topology.Transactions(loss.Known.Count()), loss.Known)
	}
	loss.Reasons = []string{known, seen}
	if why := site.WhyAckerUnproved(p.Chain.Product, p.Peer, mf.HeldWithFeed()); why != "" {
		loss.Reasons = append(loss.Reasons, why)
	}
	if why := site.WhyFiltered(); why != "" {
		loss.Reasons = append(loss.Reasons, why)
	}
	if master, _ := p.Chain.At(topology.Master); master.Doubt != nil {
		loss.Reasons = append(loss.Reasons, fmt.Sprintf("%s may lack older rows too, for %s", master.Name, master.Doubt.Why))
	}
	return loss
}

// meansThisSite reports whether a name that a person gave is that of this site, or of its peer. Any other is refused.
func meansThisSite(chain topology.Chain, name string) (bool, error) {
	site := chain.Site
	switch {
	case site == nil:
		return false, refuse("product %s has no peer: \"failoverd peer set\" names one", chain.Product)
	case name != site.Name && name != cmp.Or(site.Peer.Name, topology.AnyPeer) && name != topology.AnyPeer:
		return false, refuse("there is no site %q: this is %q, and the other is %q", name, site.Name, cmp.Or(site.Peer.Name, topology.AnyPeer))
	}
	return name == site.Name, nil
}

func refuse(format string, args ...any) Refusal {
	return Refusal{[]string{fmt.Sprintf(format, args...)}}
}

// byOperator completes a plan that a person has asked for.
func byOperator(p *topology.Assessment, plan Plan, actor, reason string) *Plan {
	plan.Product, plan.Epoch, plan.Rule, plan.Why, plan.Actor = p.Chain.Product, p.Chain.Epoch, topology.RuleOperator, reason, actor
	return &plan
}

// WhyNotTakeOver lists what keeps a standby from taking over in a planned switch now. The peer hands over only while it is empty.
func WhyNotTakeOver(p *topology.Assessment) (reasons []string) {
	site, master := p.Chain.Site, p.Chain.Master()
	say := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	if site.Exercise {
		return []string{fmt.Sprintf("site %s is in an exercise", site.Name)}
	}
	if site.Role != topology.SiteStandby {
		return []string{fmt.Sprintf("site %s is %s", site.Name, site.Role)}
	}
	if may, why := p.Chain.MayAct(p.Now, topology.TakeOver); !may {
		say("%s", why)
	}
	if _, why := p.FirstAcker(); why != "" {
		return append(reasons, why)
	}
	if u := p.Barred(master, topology.AsMaster); u != nil {
		say("%s", u.Refusal(master, topology.AsMaster))
	}
	if why := p.WhyUnproved(master); why != "" {
		say("%s", unprovedRefusal(p, why))
	}
	if why := p.FeedFault(); why != "" {
		say("its feed is not known to work: %s", why)
	} else if lag, _ := p.FeedLag(); lag > topology.MaxFeedLag {
		say("%s is %s behind %s, more than %s", master, lag.Std().Round(time.Second), site.Peer, topology.MaxFeedLag)
	}
	mf, _ := p.Facts(master)
	switch set := p.SurplusAt(master).Union(site.Errants().Unread().Common(mf.HeldWithFeed())); {
	case set.Empty():
	case p.Chain.Errants().Burnable().Contains(set):
		say("%s", BurnsSurplus(master))
	default:
		say("%s has %s that %s lacks: %s", master, topology.Transactions(set.Count()), site.Peer, set)
	}
	memoryTables := topology.MemoryTableRefusals(site.MemoryTables, "the master of "+site.Peer.String())
	return slices.Concat(reasons, writableReplicas(p), strayPeerHosts(p), memoryTables)
}

// writableReplicas describes the servers that are writable beside the master, as in a maintenance. The peer takes them for writers.
func writableReplicas(p *topology.Assessment) (reasons []string) {
	for _, s := range p.Chain.Servers {
		if f, _ := p.Facts(s.Name); s.Seat != topology.Master && p.Up(s.Name) && f != nil && !f.ReadOnly {
			reasons = append(reasons, s.Name+" is writable: set super_read_only = ON there")
		}
	}
	return reasons
}

// strayPeerHosts describes the hosts of the peer that would keep this site closed after the hand-over, such as a retired server.
func strayPeerHosts(p *topology.Assessment) (reasons []string) {
	far := p.Chain.Site.MasterOf(p.Peer)
	mf, _ := p.Facts(p.Chain.Master())
	for _, h := range p.Peer.Answering() {
		more := h.ErrantOver(far, mf.HeldWithFeed())
		if far.Answers() && h.Addr != far.Addr && (h.Writable || !more.Empty()) {
			reasons = append(reasons, fmt.Sprintf("%s is writable, or has transactions that its master lacks: repair it, or leave it out with "+
				"\"failoverd peer set\"", h.Addr))
		}
	}
	return reasons
}

// WhyNotHandOver lists what keeps the writing site from handing over now.
func WhyNotHandOver(p *topology.Assessment) (reasons []string) {
	site, master := p.Chain.Site, p.Chain.Master()
	say := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	mf, _ := p.Facts(master)
	if !p.Up(master) || mf == nil || !mf.Open() || p.LostData() || p.CommitsHang() != "" || p.Overloaded() != "" || site.Opening {
		return []string{fmt.Sprintf("master %s takes no writes: see \"failoverd explain %s\"", master, p.Chain.Product)}
	}
	if may, why := p.Chain.MayAct(p.Now, topology.Yield); !may {
		say("%s", why)
	}
	if channels := p.OutsideChannels(); channels != "" {
		say("master %s replicates from outside the chain (%s), and would go on writing: remove the channel first", master, channels)
	}
	if p.Fails(master, topology.ReqBinlogFilters) {
		say("master %s has a binary log filter, so %s may lack writes: remove it as \"failoverd doctor %s\" says, and set up the standby "+
			"again from a new copy", master, site.Peer, p.Chain.Product)
	}
	for _, s := range p.Chain.Servers { // the peer would wait for them
		if errant := p.Errant(s.Name); s.Name != master && !errant.Empty() {
			say("%s has %s: wait until it is rebuilt, or stop it", s.Name, topology.ErrantTransactions(errant.Count()))
		}
	}
	reasons = append(reasons, writableReplicas(p)...)
	if set := p.Chain.Errants().Harmless(); !set.Empty() {
		say("master %s has yet to commit empty transactions for %s: try again in a moment", master, set)
	}
	if why := cmp.Or(p.SameServerID(), WhyPeerNotReady(p.Chain, p.Peer)); why != "" {
		say("%s", why)
	}
	return reasons
}

// WhyPeerNotReady says why the peer of a writing site could not take over now, or returns "".
func WhyPeerNotReady(chain topology.Chain, view topology.PeerView) string {
	site := chain.Site
	if why := site.WhyPeerMayWrite(view); why != "" || site.Peer.Foreign() || view.Master().Signal.Ready() {
		return why
	}
	switch view.Master().Signal {
	case topology.SignalTests:
		return site.WhyNoMaster(view)
	case topology.SignalBurns:
		return BurnsSurplus(site.Peer.String())
	}
	return fmt.Sprintf("%s could not take over now: \"failoverd status %s\" there says why", site.Peer, chain.Product)
}

// BurnsSurplus says that a site or its master takes GTIDs out of use: see topology.Assessment.BurnsAtOffer.
func BurnsSurplus(who string) string {
	return who + " first commits an empty transaction for each that \"peer rejoin\" has saved, or that changed nothing at a replica"
}

// siteChange returns a plan that changes the role of the site.
func siteChange(p *topology.Assessment, purpose Purpose, steps ...Step) Plan {
	return Plan{Kind: SiteChange, Purpose: purpose, Site: p.Chain.Site, Steps: steps, Commit: len(steps),
		Far: cmp.Or(p.Chain.Site.MasterOf(p.Peer).Addr, p.Chain.Site.FarWriter.Addr)}
}

// handOverPlan closes the master, proves that the peer has all of it, records that, and only then commits the baton.
func handOverPlan(p *topology.Assessment) Plan {
	site, master := p.Chain.Site, p.Chain.Master()
	mf, _ := p.Facts(master)
	baton := site.Baton // a foreign peer is opened by a person
	if !site.Peer.Foreign() {
		baton = p.HighestBaton().Next(site.Peer.Name)
	}
	plan := siteChange(p, HandsOverSite,
		Step{Goal: PeerCaughtUp, Server: master},
		Step{Goal: HandedOver, Server: master, Baton: baton, Process: mf.Process})
	plan.Undo = []Step{{Goal: Writable, Server: master}}
	if !site.Peer.Foreign() {
		plan.Steps = append(plan.Steps, Step{Goal: BatonCommitted, Server: master, Baton: baton, Lenient: true},
			Step{Goal: PeerOpened, Lenient: true})
	}
	plan.Steps = append(plan.Steps, Step{Goal: Published})
	return plan
}

// takeOverPlan opens a standby. The journal records the role, with an acker that has everything, before the master becomes writable. From
// then on the ordinary rules would finish the work.
func takeOverPlan(p *topology.Assessment, baton topology.Baton, purpose Purpose) Plan {
	master := p.Chain.Master()
	mf, _ := p.Facts(master)
	acker, _ := p.FirstAcker()
	var steps []Step
	if acker != "" && !follows(p, acker, master) {
		steps = append(steps, Step{Goal: Following, Server: acker, Source: master})
	}
	if purpose == TakesOverForeign {
		steps = append(steps, Step{Goal: PeerDrained, Server: master})
	}
	if mf.Link != nil {
		steps = append(steps, Step{Goal: Detached, Server: master})
	}
	if heir, _ := p.Chain.Server(master); heir.Relaxed != "" {
		steps = append(steps, Step{Goal: Durable, Server: master})
	}
	steps = append(steps, Step{Goal: FeedEnded, Server: master, Lossy: purpose == ForcesSite})
	steps = append(steps, burnSurplusSteps(p)...)
	if purpose != TakesOverSite {
		steps = append(steps, Step{Goal: BatonCommitted, Server: master, Baton: baton})
	}
	if acker != "" {
		steps = append(steps, Step{Goal: Armed, Server: acker, Source: master})
	}
	return siteChange(p, purpose, append(steps,
		Step{Goal: TakenOver, Server: master, Source: acker, Others: firstAckers(p, acker), Baton: baton},
		Step{Goal: Writable, Server: master},
		Step{Goal: Published},
		Step{Goal: Awake, Server: master, Others: p.Chain.DisabledEvents, Lenient: true})...)
}

// burnSurplusSteps returns the steps that keep a standby's master from giving the GTIDs of its former surplus again.
func burnSurplusSteps(p *topology.Assessment) []Step {
	set, master := p.ReusableAtMaster(), p.Chain.Master()
	if set.Empty() {
		return nil
	}
	return []Step{{Goal: NotHeldElsewhere, Server: master, Floor: set}, {Goal: Burned, Server: master, Floor: set}}
}

// planBurnAtOffer plans the empty transactions with which a standby answers an offer.
func planBurnAtOffer(p *topology.Assessment) Plan {
	steps := burnSurplusSteps(p)
	if set := p.HarmlessAtReplicas(); !set.Empty() {
		steps = append(steps, Step{Goal: Burned, Server: p.Chain.Master(), Floor: set})
	}
	return Plan{Kind: Mend, Steps: steps}
}

// firstAckers returns the acker set of a site that takes over: acker, and every server that may still have semi-sync on.
func firstAckers(p *topology.Assessment, acker string) (all []string) {
	for _, s := range p.Chain.Servers {
		facts, _ := p.Facts(s.Name)
		armed := slices.Contains(p.Chain.Armed, s.Name)
		if facts != nil && p.Up(s.Name) {
			armed = facts.ReplicaSemiSync && follows(p, s.Name, p.Chain.Master())
		}
		if acker != "" && s.Seat != topology.Master && (armed || s.Name == acker || p.Chain.IsAcker(s.Name)) {
			all = append(all, s.Name)
		}
	}
	return all
}

// planTakeOver plans opening a standby that has received the baton.
func planTakeOver(p *topology.Assessment, _ topology.Verdict) Plan {
	return takeOverPlan(p, p.HighestBaton(), TakesOverSite)
}

// planYield plans what keeps two sites from diverging.
func planYield(p *topology.Assessment, v topology.Verdict) Plan {
	switch v.Rule {
	case topology.RuleSiteOvertaken:
		steps := []Step{{Goal: SiteFenced, Baton: p.HighestBaton()}}
		if p.Alive(v.Server) {
			steps = append(steps, Step{Goal: Fenced, Server: v.Server, Lenient: true})
		}
		return siteChange(p, FencesSite, append(steps, Step{Goal: Published})...)
	case topology.RuleStandbyWritable:
		return Plan{Kind: Fence, Steps: []Step{{Goal: Fenced, Server: v.Server}}}
	case topology.RuleBatonDue:
		return Plan{Kind: Mend, Steps: []Step{{Goal: BatonCommitted, Server: v.Server, Baton: p.Chain.Site.Baton}}}
	case topology.RuleSurplusUnread:
		return Plan{Kind: Mend, Steps: []Step{{Goal: SurplusRead, Server: v.Server}}}
	}
	return Plan{Kind: Mend, Steps: []Step{{Goal: FeedStopped, Server: v.Server}}}
}

// ForPeerRejoin plans making this site the standby again. It saves what the peer lacks, and clones the master from the peer if it cannot
// be fed as it is. The rules then rebuild the other servers.
func ForPeerRejoin(c topology.Case, actor, reason string, acceptLoss bool) (*Plan, error) {
	if _, err := meansThisSite(c.Chain, topology.AnyPeer); err != nil {
		return nil, err
	}
	p, site, master := c.Assess(), c.Chain.Site, c.Chain.Master()
	mf, _ := p.Facts(master)
	writer, writes := site.Writer(p.Peer)
	switch {
	case site.Role == topology.SiteWriting:
		return nil, refuse("site %s has the right to write: run this command at the site that is fenced", site.Name)
	case !writes:
		return nil, refuse("%s", site.WhyNoMaster(p.Peer))
	case !p.Up(master) || mf == nil:
		return nil, refuse("master %s does not answer (%s)", master, p.Contacts(master))
	}
	var steps []Step
	var loss *Loss
	clones := p.NeedsCopyOfPeer()
	if clones {
		var refusal *Refusal
		server, _ := c.Chain.Server(master)
		// What an earlier rejoin saved does not count: the master gives those GTIDs again.
		order := topology.PeerReplacement{Chain: c.Chain, Master: *mf, Peer: p.Peer, Saved: server.Savable(*mf, mf.Executed)}
		if loss, refusal = acceptedLoss(order.Objections(), acceptLoss); refusal != nil {
			return nil, *refusal
		}
		steps = []Step{{Goal: PeerClonable, Server: master, Source: order.Donor()},
			{Goal: SiteFenced, Baton: p.HighestBaton()}, {Goal: Published}, {Goal: Fenced, Server: master},
			{Goal: FeedEnded, Server: master, Lossy: true}, {Goal: Saved, Server: master}, {Goal: PeerCloned, Server: master},
			{Goal: SurplusRead, Server: master}} // a clone may log the TRUNCATE of a MEMORY table as soon as it starts
	}
	for _, s := range c.Chain.Servers {
		var surplus gtidset.Set
		if f, _ := p.Facts(s.Name); f != nil && site.Role == topology.SiteFenced {
			surplus = c.Chain.Errants().SurplusOver(writer, f.HeldWithFeed())
		}
		if s.Name != master && (s.Standing == topology.In || s.Standing == topology.Out) && (clones || !surplus.Empty()) {
			steps = append(steps, Step{Goal: Standing, Server: s.Name, Standing: topology.Quarantined,
				Why: fmt.Sprintf("it has the data from before site %s rejoined %s", site.Name, site.Peer)})
		}
	}
	plan := siteChange(p, RejoinsPeer, append(steps, Step{Goal: Rejoined, Server: master}, Step{Goal: Published})...)
	plan.Loss = loss
	return byOperator(p, plan, actor, reason), nil
}

// resumeAtSite decides about a running plan where the peer matters. decided is false if it does not.
func resumeAtSite(c topology.Case, open Progress, failed string) (course Course, why string, decided bool) {
	plan, v := open.Plan, topology.Judge(c)
	switch {
	case plan.Purpose == FencesSite || plan.Purpose == Exercises || plan.Purpose == RejoinsPeer: // the master restarts with its clone
		if failed == "" && c.Assess().MissedFor(c.Chain.Master()) >= rebuildTimeout && open.Next > 0 {
			failed = c.Chain.Master() + " does not answer any more"
		}
		if failed == "" {
			return GoOn, "", true
		}
		return Abort, failed, true
	case v.Rule == topology.RuleSiteOvertaken || failed != "" && c.Chain.Site.WhyNotOpen(c.Peer, gtidset.Set{}) != "":
		if why = cmp.Or(failed, v.Why); plan.Kind.Promotes() && open.MayHaveOpened() {
			return Supersede, why, true
		}
		return Abort, why, true
	case plan.Purpose == HandsOverSite && !open.Undoing:
		protects := v.Rule == topology.RuleMasterUnprotected || v.Rule == topology.RuleAckersStuck || v.Action == topology.Fence
		if protects && !c.Chain.Standby() { // writes go on for as long as a rejoined peer burns GTIDs
			return Abort, cmp.Or(failed, v.Why), true
		}
		course, why = resumeSwitchover(c, failed)
		return course, why, true
	}
	return GoOn, "", false
}
