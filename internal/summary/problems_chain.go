package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// examined is a Situation with the answers that several kinds of problem need.
type examined struct {
	Situation
	// past is the product's history, and recent its entries that are still reported.
	past, recent history
	writesWork   topology.Claim
	// blind is true if the state of the servers is unknown. moving is true while the master is lost or is being replaced.
	blind, moving bool
}

func examine(s Situation) *examined {
	e := &examined{Situation: s, past: s.history(), writesWork: s.writes(), blind: s.lacksViews()}
	e.recent, e.moving = e.past.recent(s.Seen.Chain, s.Seen.Now), s.openPromotion() != nil || s.failoverDue()
	return e
}

// problems returns all present problems of the product, and those of the installation.
func (e *examined) problems() Problems {
	all := Problems{}
	for _, row := range kindRows {
		if row.ofProduct != nil {
			all = append(all, row.named(row.ofProduct(e))...)
		}
	}
	if e.Seen.Chain.Site.InExercise() {
		all = slices.DeleteFunc(all, func(p Problem) bool { return p.Kind.Is(meantInExercise) })
	}
	all = append(e.explainMaintenance(all.acknowledge(e.Product.Acknowledged, e.Seen.Now)), e.Shared...)
	e.adviseForSilentHosts(all)
	return all.settle(e)
}

// named completes what the row's function has found.
func (r KindRow) named(found []Problem) []Problem {
	for i := range found {
		found[i].Kind, found[i].Shared = r.Kind, r.Shared()
	}
	return found
}

// withRemedy returns a problem that needs a person if its remedy does, and otherwise has the given level.
func withRemedy(p Problem, remedy Task, otherwise Level) []Problem {
	if p.Remedy, p.Level = remedy, otherwise; remedy.Needed {
		p.Level = NeedsYou
	}
	return []Problem{p}
}

// sentence ends the text with a full stop, and begins it with a capital unless its first word is a name.
func (e *examined) sentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if _, isServer := e.Seen.Chain.Server(word); isServer || word == "" || word == "failoverd" ||
		strings.ContainsFunc(word, func(r rune) bool { return r < 'a' || r > 'z' }) {
		return sentence(text)
	}
	return sentence(strings.ToUpper(text[:1]) + text[1:])
}

// troubleSince returns since when the master has been unable to commit, or zero.
func (e *examined) troubleSince() time.Time {
	if lasted := e.Seen.TroubleFor(); lasted > 0 {
		return agoMs(e.Seen.Now, lasted.Std().Milliseconds())
	}
	return time.Time{}
}

func (e *examined) tooFewViews() []Problem {
	if !e.blind || !e.hasLeaderVerdict() {
		return nil
	}
	return withRemedy(Problem{Text: "The watchers cannot tell how the servers are now, so no failover is possible."}, checkWatchersTask(), "")
}

func checkWatchersTask() Task {
	return commandTask("watchers", "Check that the watchers run and reach each other: %s.")
}

func (e *examined) masterLost() []Problem {
	if e.blind || !e.failoverDue() || e.openPromotion() != nil {
		return nil
	}
	chain := e.Seen.Chain
	p := Problem{Subject: chain.Master(), Since: e.troubleSince(), Detail: e.Verdict.Why, Text: e.describeLostMaster()}
	if allowed, _ := chain.MayAct(e.Seen.Now, topology.Failover); allowed && !e.Braked && e.Verdict.Row().BlocksFailover == "" {
		return withRemedy(p, repairsItself, InProgress)
	}
	return withRemedy(p, e.taskForLostMaster(), "")
}

// repairsItself is the remedy of what needs nobody.
var repairsItself = Task{Text: "Nothing. failoverd repairs it by itself."}

func (e *examined) promotion() []Problem {
	open := e.openPromotion()
	if open == nil {
		return nil
	}
	return withRemedy(Problem{Subject: open.Plan.Target, Since: e.Product.OpenedAt, Text: describeOpenPlan(*open)},
		Task{Text: fmt.Sprintf("Nothing. failoverd finishes the %s by itself.", open.Plan.Kind)}, InProgress)
}

// rollingRestart has a subject while that server is out of rotation, or has yet to catch up.
func (e *examined) rollingRestart() []Problem {
	r := e.Product.Rolling
	if r == nil || r.State != promote.RollingRunning {
		return nil
	}
	p := Problem{Subject: r.Out, Since: r.Began, Text: fmt.Sprintf("A rolling restart is under way, for %s.", r.Actor)}
	if current, _ := r.Current(); current.Stage == promote.RestartSeen {
		p.Subject = current.Server
	}
	return withRemedy(p, Task{Text: "Nothing. failoverd finishes the rolling restart by itself."}, InProgress)
}

func (e *examined) planWaits() []Problem {
	open, explain := e.Product.Open, "explain "+e.Seen.Chain.Product
	if e.Waiting == "" || e.blind || e.retriesApplier() || e.failoverDue() && e.openPromotion() == nil {
		return nil
	}
	p := Problem{Text: "A repair does not get on.", Detail: console.StepCause(e.Waiting)}
	if open != nil {
		p.Subject, p.Text = planSubject(open.Plan.ID), fmt.Sprintf("The %s waits.", open.Plan.Name())
	}
	if e.openPromotion() == nil && e.Verdict.Action == topology.Alert { // its remedy says what helps
		p.Cause = ProblemKind(e.Verdict.Rule)
	}
	if long := e.longStatements(); len(long) > 0 && e.openPromotion() != nil {
		return withRemedy(p, commandTask("sessions "+e.Seen.Chain.Product, "%[2]s Let it finish: if it is stopped, it starts over. "+
			"%[1]s shows how far it is.", long[0].Text), "")
	}
	return withRemedy(p, commandTask(explain, "Start or repair the server that it waits for: it then goes on by itself. "+
		"%s has the other ways."), "")
}

func planSubject(id uint64) string { return fmt.Sprintf("plan %d", id) }

// repairFailing finds nothing while a person tries the repair again, or once a try has got so far that the cause may be gone.
func (e *examined) repairFailing() []Problem {
	f, open := e.Failing, e.Product.Open
	switch {
	case f == nil, e.blind, e.moving, e.retriesApplier(), !f.Lasting && (open != nil || f.Kind != promote.Rebuild):
		return nil
	case open != nil && (open.Plan.Rule == topology.RuleOperator || e.repairLasts()):
		return nil
	}
	what := strings.TrimSuffix(f.String(), ": "+f.Why)
	p := Problem{Subject: f.Server, Text: sentence(strings.ToUpper(what[:1]) + what[1:]), Detail: f.Why}
	if e.Verdict.Action == topology.Alert && e.Verdict.Row().AboutMaster { // first let writes go on
		p.Cause = ProblemKind(e.Verdict.Rule)
	}
	if r := e.firstAccepted(promote.Request{Verb: promote.VerbRebuild, Server: f.Server}); r != nil && f.Kind == promote.Rebuild {
		return withRemedy(p, requestTask(r, "Remove the cause, then try again: %s."), "")
	}
	if t := e.taskToRebuild(f.Server, "Only you can decide about the data of "+f.Server+"."); t.Needed && f.Kind == promote.Rebuild {
		return withRemedy(p, t, "")
	}
	return withRemedy(p, commandTask("doctor "+e.Seen.Chain.Product, "Remove the cause: %s checks the servers."), "")
}

// retriesApplier reports whether all that failoverd does is to start an applier that has stopped again. The applier's error is then the
// problem, and the tries, which come and go, are none.
func (e *examined) retriesApplier() bool {
	f, open := e.Failing, e.Product.Open
	if f == nil || f.Kind == promote.Rebuild || open != nil && open.Plan.Rule != topology.RuleApplierStopped ||
		needsPlan(e.Verdict) && e.Verdict.Rule != topology.RuleApplierStopped {
		return false
	}
	return e.Verdict.Server == f.Server && slices.ContainsFunc(e.shownAlerts(), func(v topology.Verdict) bool {
		return v.Rule == topology.RuleReplicaBroken && v.Server == f.Server
	})
}

// maxShortRepair is the longest that a plan takes if it neither waits nor copies data.
const maxShortRepair = 10 * time.Second

func (e *examined) repairLasts() bool {
	return e.Product.Open != nil && e.Seen.Now.Sub(e.Product.OpenedAt) > maxShortRepair
}

// repair finds a verdict that failoverd deals with by itself, if it may, or else a plan that is open.
func (e *examined) repair() []Problem {
	v, open := e.Verdict, e.Product.Open
	waits := v.Action == topology.Wait && v.Rule != topology.RuleProtectionUnproved
	switch {
	case e.blind, e.moving, e.retriesApplier(), open == nil && !waits && !needsPlan(v):
		return nil
	case !waits && !needsPlan(v):
		return withRemedy(Problem{Subject: open.Plan.Target, Since: e.Product.OpenedAt, Detail: open.Plan.Why,
			Text: fmt.Sprintf("The %s is under way.", open.Plan.Name())}, repairsItself, InProgress)
	}
	p := e.describe(v)
	if waits {
		return withRemedy(p, e.taskToWait(), InProgress)
	}
	if allowed, _ := e.Seen.Chain.MayAct(e.Seen.Now, v.Action); !allowed {
		if slices.Contains(takingOver, v.Action) {
			p.Cause = e.ifObserved()
		}
		return withRemedy(p, e.taskToAllow("The product needs a repair."), "")
	}
	return withRemedy(p, repairsItself, InProgress)
}

// takingOver are the repairs that a healthy chain needs when failoverd begins to manage it.
var takingOver = []topology.Action{topology.Protect, topology.Reform, topology.Mend, topology.Rejoin, topology.Publish, topology.Raise}

// ifObserved returns the cause of what is only so because failoverd does not manage the chain yet. It is empty in any other state.
func (e *examined) ifObserved() ProblemKind {
	if e.Seen.Chain.Mode == topology.Auto || e.protectionEnded() != nil {
		return ""
	}
	return Observed
}

func (e *examined) taskToWait() Task {
	product := e.Seen.Chain.Product
	advice, explain := e.Verdict.Advice(product), fmt.Sprintf("%q", "failoverd explain "+product)
	return Task{Text: "Nothing yet. Look again in a few seconds. " + cmp.Or(advice, "If it lasts: "+explain+"."),
		Overdue: strings.TrimSpace("It has not passed by itself: " + explain + " says what is awaited. " + advice)}
}

// describe returns a verdict as a problem: its first sentence, or plainer words, and the rest as the detail.
func (e *examined) describe(v topology.Verdict) Problem {
	first, rest, _ := strings.Cut(v.Why, ". ")
	p, master := Problem{Subject: v.Server, Text: e.sentence(first), Detail: cmp.Or(v.Detail, rest)}, e.Seen.Chain.Master()
	if v.Row().AboutMaster {
		p.Since = e.troubleSince()
	}
	plain := func(format string, args ...any) { p.Text, p.Detail = fmt.Sprintf(format, args...), v.WithDetail() }
	switch {
	case e.Seen.Chain.Site != nil && siteAlertText(e.Seen.Chain.Site, v.Rule) != "":
		plain("%s", siteAlertText(e.Seen.Chain.Site, v.Rule))
	case v.Rule == topology.RuleMasterClosedByHand:
		plain("Somebody made master %s read-only.", master)
	case v.Rule == topology.RuleMasterSuspect:
		plain("Master %s is %s, and is not proven dead.", master, e.Seen.Contacts(master))
	case v.Rule == topology.RuleWritesStalled && (e.Seen.ReadLock() != "" || e.Seen.CommitsHang() != "" || e.Seen.Overloaded() != ""):
		// the verdict names the cause
	case (v.Rule == topology.RuleWritesStalled || v.Rule == topology.RuleCommitsStalled) && e.Seen.ReceivesLargeTransaction() != "":
		plain("Writes at %s wait while %s receives a large transaction.", master, e.Seen.ReceivesLargeTransaction())
	case v.Rule == topology.RuleWritesStalled, v.Rule == topology.RuleCommitsStalled:
		plain("Master %s gets no acknowledgement from %s.", master, strings.Join(e.Seen.Chain.Ackers, ", "))
	case v.Rule == topology.RuleServerUnfit && e.Seen.WhyCorrupt(v.Server) != "":
		plain("InnoDB has found corrupt data at %s, and a query that reads it crashes the server.", v.Server)
	case v.Rule == topology.RuleServerUnfit && e.Seen.Skipping(v.Server) != nil: // the server's own line has the setting
		p.Text, p.Detail = v.Server+" leaves rows out of what it replicates.", ""
	case v.Rule == topology.RuleServerUnfit && e.Seen.Untrusted(v.Server) != nil:
		plain("%s", e.describeUntrusted(v.Server))
	case v.Rule == topology.RuleServerMissing:
		plain("%s does not answer.", v.Server)
		if e.mayHoldWrites(v.Server) {
			p.Grade = 1
		}
		if missed := e.Seen.MissedFor(v.Server); missed > 0 {
			p.Since = agoMs(e.Seen.Now, missed.Std().Milliseconds())
		}
	}
	return p
}

// shownAlerts returns the alerts that hold, the verdict first. Of those about one server the first stands for the others, unless writes
// are at risk by them.
func (e *examined) shownAlerts() (out []topology.Verdict) {
	if e.blind {
		return nil
	}
	for _, v := range append([]topology.Verdict{e.Verdict}, e.Also...) {
		if v.Action != topology.Alert || v.Row().BlocksFailover != "" || v.Row().AboutMaster && e.moving {
			continue
		}
		ownNews := v.Rule == topology.RuleWritesStalled || v.Row().Severity == topology.Critical && !v.Row().AboutMaster
		if !slices.ContainsFunc(out, func(shown topology.Verdict) bool {
			return shown.Server == v.Server && (shown.Rule == v.Rule || v.Server != "" && !ownNews)
		}) && (v.Rule != topology.RuleServerMissing || v.Server != e.Seen.Chain.Master()) {
			out = append(out, v)
		}
	}
	return out
}

// alerts returns the problems of one rule.
func (e *examined) alerts(rule topology.RuleName) (out []Problem) {
	if e.Verdict.Rule != rule && !slices.ContainsFunc(e.Also, func(v topology.Verdict) bool { return v.Rule == rule }) {
		return nil
	}
	for _, v := range e.shownAlerts() {
		if v.Rule != rule {
			continue
		}
		p := e.describe(v)
		if p.Cause = e.awaitedBy(v); p.Cause != "" {
			p.Level = AtRisk
			out = append(out, p)
			continue
		}
		if rule == topology.RuleAccountRefused && len(out) > 0 { // a change of an account replicates
			p.Cause = AccountRefused
		}
		out = append(out, withRemedy(p, e.taskForAlert(v), AtRisk)...)
	}
	return out
}

// awaitedBy returns the kind of problem whose end is likely to end alert v too, or to change its remedy. A repair that takes long covers
// only its own server.
func (e *examined) awaitedBy(v topology.Verdict) ProblemKind {
	open := e.Product.Open
	switch {
	case e.openPromotion() != nil:
		return Promotion
	case e.failoverDue():
		return MasterLost
	case e.changesSite():
		return Repairing
	case v.Rule == topology.RuleReplicaBehind && len(e.feedBehind()) > 0:
		return FeedBehind
	case (v.Rule == topology.RuleAccountRefused || v.Rule == topology.RuleServerMissing) && e.Shared.About(v.Server).Has(ServerUnverified):
		return ServerUnverified
	case e.retriesApplier(), v.Rule == topology.RuleAccountRefused: // no repair mends an account
		return ""
	case v.Server != "" && !v.Row().AboutMaster && len(e.repairFailing()) > 0 && v.Server == e.Failing.Server:
		return RepairFailing
	case v.Rule == e.Verdict.Rule && v.Server == e.Verdict.Server, v.Rule == topology.RuleServerMissing && e.mayHoldWrites(v.Server):
		return ""
	case e.repairLasts() && (v.Row().Severity == topology.Critical || v.Server != open.Plan.Target && v.Server != e.Verdict.Server):
		return ""
	case open != nil, needsPlan(e.Verdict), e.Verdict.Rule == topology.RuleMasterSuspect:
		return Repairing
	}
	return ""
}

func (e *examined) writesStopped() []Problem {
	master := e.Seen.Chain.Master()
	if facts, _ := e.Seen.Facts(master); e.writesWork.Answer == topology.Unknown && !e.blind && !e.moving && e.Seen.Up(master) &&
		facts != nil && facts.ConnectionsFull {
		return e.connectionsUsedUp()
	}
	if e.writesWork.Answer != topology.No || e.moving {
		return nil
	}
	p := Problem{Subject: master, Since: e.troubleSince(), Text: e.writesWork.Reason()}
	if len(e.repair()) > 0 {
		p.Cause, p.Level = Repairing, AtRisk
		if stalled := e.alerts(topology.RuleWritesStalled); len(stalled) > 0 && stalled[0].Pages() {
			p.Cause = WritesStalled
		}
		return []Problem{p}
	}
	if e.Seen.Chain.Standby() {
		return withRemedy(p, e.taskToAwaitPeer(), AtRisk)
	}
	if e.Seen.ReceivesLargeTransaction() != "" {
		return withRemedy(p, awaitTransfer, AtRisk)
	}
	if overloaded := e.Seen.Overloaded(); overloaded != "" {
		p.Text = e.sentence(overloaded)
		return withRemedy(p, e.taskForOverload(), "")
	}
	if e.Verdict.Action == topology.Wait {
		return withRemedy(p, e.taskToWait(), AtRisk)
	}
	if t := e.taskForReadLock(); t.Needed {
		return withRemedy(p, t, "")
	}
	return withRemedy(p, commandTask("explain "+e.Seen.Chain.Product, "Remove what stops the writes at %[2]s, then check with %[1]s.",
		master), "")
}

func (e *examined) outsideChannels() (out []Problem) {
	if e.blind || e.moving {
		return nil
	}
	for _, c := range e.Seen.ChannelsLeft() {
		out = append(out, withRemedy(Problem{Subject: c.Server + "/" + c.Name, Text: e.describeChannel(c)}, e.taskForChannel(c), "")...)
	}
	return out
}

func (e *examined) accountsLockedOut() []Problem {
	why := e.Seen.LockedOutAtMaster()
	if why == "" || e.blind || e.moving {
		return nil
	}
	return withRemedy(Problem{Subject: e.Seen.Chain.Master(), Text: e.sentence(why)}, commandTask("doctor "+e.Seen.Chain.Product,
		"Load the plugin, give these accounts another one, or drop them: %s has the SQL."), "")
}

// notReady finds the first simulated host loss that the product would not survive, for a reason that has no kind of its own.
func (e *examined) notReady() []Problem {
	i := slices.IndexFunc(e.Readiness, func(r promote.Rehearsal) bool {
		return r.Obstacle == promote.ObstacleServers || r.Obstacle == promote.ObstacleNoAcker || r.Obstacle == promote.ObstacleWatchers
	})
	if i < 0 || e.blind || e.moving {
		return nil
	}
	r, effect := e.Readiness[i], "writes would not return by themselves"
	if e.Seen.Chain.Standby() {
		effect = "this site would get no new master by itself"
	}
	return withRemedy(Problem{Detail: r.Why, Text: fmt.Sprintf("If the host of %s were lost now, %s.",
		r.Server, effect)}, e.taskForObstacle(r), AtRisk)
}

func (e *examined) unfitStarts() (out []Problem) {
	for _, s := range e.Seen.Chain.Servers {
		if loses := e.StartLoses[s.Name]; len(loses) > 0 {
			role := "database"
			if s.Seat == topology.Dump {
				role = "dump"
			}
			out = append(out, Problem{Subject: s.Name, Level: NeedsYou, Text: "A restart of MySQL at " + s.Name + " would lose settings.",
				Detail: "its option files no longer give it " + strings.Join(loses, ", "),
				Remedy: commandTask("token create --role "+role+" --product "+e.Seen.Chain.Product, "Before MySQL restarts at %[2]s, undo the change "+
					"of its option files, or by RESET PERSIST. If my.cnf has lost its !includedir, enroll %[2]s again, which needs no restart: %[1]s.",
					s.Name)})
		}
	}
	return out
}

// lastEntry returns the time of the latest history entry that fits, or zero if it has left the history.
func (e *examined) lastEntry(fits func(*journal.Entry) bool) time.Time {
	for _, entry := range slices.Backward(e.Past) {
		if fits(entry) {
			return entry.At
		}
	}
	return time.Time{}
}

func (e *examined) observed() []Problem {
	if e.Seen.Chain.Mode == topology.Auto {
		return nil
	}
	return []Problem{{Level: AtRisk, Since: e.lastEntry(func(entry *journal.Entry) bool { return entry.Observes() || entry.AddsProduct() }),
		Text: fmt.Sprintf("No failover is automatic: the mode is %s.", e.Seen.Chain.Mode), Remedy: e.taskToAllow("")}}
}

func (e *examined) paused() []Problem {
	chain := e.Seen.Chain
	if !chain.Paused(e.Seen.Now) {
		return nil
	}
	until := "it is resumed"
	if !chain.Pause.Until.IsZero() {
		until = topology.FormatTime(chain.Pause.Until)
	}
	return []Problem{{Level: AtRisk, Since: e.lastEntry((*journal.Entry).Pauses), Detail: chain.Pause.Reason, Remedy: e.taskToResume(""),
		Text: fmt.Sprintf("No failover is automatic: %s has paused the product until %s.", chain.Pause.Actor, until)}}
}

func (e *examined) brakeHolds() []Problem {
	switch {
	case !e.Braked:
		return nil
	case e.BrakedBy != "":
		return []Problem{{Level: AtRisk, Text: fmt.Sprintf("No failover is automatic: %s has put the global brake on.", e.BrakedBy),
			Remedy: requestTask(e.firstAccepted(promote.Request{Verb: promote.VerbBrakeWatch}), "To release the brake: %s.")}}
	}
	return withRemedy(Problem{Text: "No failover is automatic: many products failed over at once, so the global brake holds."},
		requestTask(e.firstAccepted(promote.Request{Verb: promote.VerbBrakeOff}), "If the watchers are not at fault: %s."), "")
}

func (e *examined) unprotected() []Problem {
	if e.Seen.Chain.InForce().Durability != topology.SemiSync || e.blind || e.moving {
		return nil
	}
	protected, why := e.Seen.Protection()
	if protected {
		return nil
	}
	p := Problem{Level: AtRisk, Text: "Acknowledged writes are not proved to be on two servers.", Detail: why, Remedy: e.taskToWait(),
		Cause: e.ifObserved()}
	if refused := e.alerts(topology.RuleAccountRefused); len(refused) > 0 && refused[0].Remedy.Needed { // no waiting mends an account
		p.Text = "Acknowledged writes are not proved to be on two servers, for an account of failoverd is refused."
		p.Remedy = refused[0].Remedy
	}
	return []Problem{p}
}

// laggingReaders leaves out a server that an alert names: that is worse, or the cause.
func (e *examined) laggingReaders() (out []Problem) {
	for _, s := range e.Seen.Chain.Servers {
		lag, lags := e.Seen.ReaderLag(s.Name)
		if e.blind || !lags || slices.ContainsFunc(e.shownAlerts(), func(v topology.Verdict) bool { return v.Server == s.Name }) {
			continue
		}
		text := s.Name + " is far behind, and gets no reads."
		if !slices.Contains(e.Seen.Stale(), s.Name) {
			text = s.Name + " is far behind. It still gets reads, because no other replica is up to date."
		}
		out = append(out, Problem{Subject: s.Name, Level: AtRisk, Text: text,
			Detail: "lag: " + console.Age(lag.Std().Milliseconds()),
			Remedy: Task{Text: nothingNow + " If it lasts, look for long transactions or a slow disk at " + s.Name + "."}})
	}
	return out
}

func (e *examined) serversDiffer() (out []Problem) {
	for _, w := range e.Warnings {
		if w.Check != topology.ReqSameSettings && w.Check != topology.CheckMissingAccounts {
			continue
		}
		if i := slices.IndexFunc(out, func(p Problem) bool { return p.Subject == w.Server }); i >= 0 {
			out[i].Detail, out[i].Grade = out[i].Detail+". "+w.Text, out[i].Grade+1
			continue
		}
		out = append(out, Problem{Subject: w.Server, Level: AtRisk, Detail: w.Text, Text: w.Server + " is not set up like the master.",
			Remedy: commandTask("doctor "+e.Seen.Chain.Product, "Give it the master's settings and accounts: %s has the SQL.")})
	}
	return out
}

func (e *examined) holdDown() []Problem {
	i := slices.IndexFunc(e.Readiness, func(r promote.Rehearsal) bool { return r.Obstacle == promote.ObstacleHoldDown })
	if i < 0 || e.blind || e.moving {
		return nil
	}
	p := Problem{Since: e.Seen.Chain.Last.At, Level: AtRisk, Text: e.sentence(e.Readiness[i].Why),
		Remedy: Task{Text: "Nothing. That ends by itself."}}
	if len(e.recent.filterFailovers(true)) >= manyFailovers {
		const command = "journalctl -k"
		p.Remedy = Task{Needed: true, Command: command, Text: fmt.Sprintf("One master fails after the other, so the cause may follow the "+
			"clients. At %s, look for a statement in MySQL's error log, and for a lack of memory with %q.", e.Seen.Chain.Last.From, command)}
	}
	return []Problem{p}
}

// manyFailovers in a row are no coincidence.
const manyFailovers = 3

func (e *examined) stateUnknown() []Problem {
	switch ready := e.Readiness.Worst(); {
	case !e.hasLeaderVerdict():
		return []Problem{{Level: Unknown, Text: "No leading watcher has examined the servers.", Remedy: checkWatchersTask()}}
	case e.blind, e.moving:
	case e.writesWork.Answer == topology.Unknown:
		return withRemedy(Problem{Text: e.writesWork.Reason()}, e.taskToWait(), Unknown)
	case ready.Answer == topology.Unknown:
		return withRemedy(Problem{Text: "Whether a failover would work is unknown.", Detail: ready.Why}, e.taskToWait(), Unknown)
	}
	return nil
}

// losses finds the events of the last day that lost writes.
func (e *examined) losses() (out []Problem) {
	for _, entry := range e.recent {
		if slices.Contains(e.recent, e.past.failoverBefore(entry)) || e.past.repeats(entry) {
			continue
		}
		claim, saving, at := e.lostBy(entry, e.past), entry, entry.At
		if entry.FailedOver() {
			if saving = e.past.savingOf(entry); saving != nil && entry.Missing.Empty() {
				at = saving.At
			}
		}
		if claim.Answer != topology.Yes || e.Seen.Now.Sub(at) >= shownFor {
			continue
		}
		product := e.Seen.Chain.Product
		p := Problem{Subject: planSubject(entry.Plan), Level: AtRisk, Since: at,
			Text: fmt.Sprintf("Writes were lost with plan %d.", entry.Plan), Remedy: commandTask("history "+product,
				"Tell the owners of the data: %s has the details.")}
		if saving != nil && saving.Saved() != nil {
			p.Text = fmt.Sprintf("%s had %s that the master lacks.", saving.Saved().Server, topology.Transactions(saving.Saved().Count))
			p.Remedy = commandTask("errant "+product, "Read the saved transactions with %s, and repeat at the master those that you need.")
		}
		p.Remedy.Text += fmt.Sprintf(" Then: \"failoverd ack %s %s --reason TEXT\".", product, Loss)
		out = append(out, p)
	}
	return out
}
