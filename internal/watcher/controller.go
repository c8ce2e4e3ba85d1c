package watcher

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/trend"
)

// Environment gives a Controller its clock, the journal, probe results and access to the servers. The watcher and the simulator implement
// it.
type Environment interface {
	// Now returns the local time.
	Now() time.Time
	// Product returns a copy of the journal's product, false when there is none.
	Product(name string) (journal.Product, bool)
	// Watchers returns the number of voting watchers.
	Watchers() int
	// Views returns the latest probe results of each watcher that can be asked. With look, all of them probe the servers again
	// first, at the same time.
	Views(ctx context.Context, product string, look bool) []topology.View
	// Peer returns the latest answers of the hosts of the chain's peer, without waiting. It is called only for a chain that has one.
	Peer(chain topology.Chain) topology.PeerView
	// Published reports whether the newest published config shows the chain's current state.
	Published(chain topology.Chain) bool
	// Guarded names the servers whose guards are reachable and can kill mysqld.
	Guarded(chain topology.Chain) []string
	// RelayLogFull names the servers that have no disk space for their relay log.
	RelayLogFull(chain topology.Chain) []string
	// GuardFaults returns the servers whose guards cannot restart mysqld, with the reasons.
	GuardFaults(chain topology.Chain) promote.GuardFaults
	// PoolFilling reports whether the candidate's buffer pool is still being filled.
	PoolFilling(*topology.Assessment) bool
	// Backups returns what the product's dump service has reported.
	Backups(product string) topology.Backups
	// Stopping returns the mysqld processes that are about to stop, by server.
	Stopping(product string) map[string]string
	// Propose commits a command. Errors: journal.ErrStale when the state changed in the meantime
	// and nothing changed; others mean that the outcome is unknown.
	Propose(ctx context.Context, c journal.Command) error
	// World returns the access to the chain's servers that a plan's steps need.
	World(chain topology.Chain) reach.World
	// Before is called after a promotion is accepted and before it changes anything. It takes a few seconds at most. An error aborts the
	// promotion.
	Before(ctx context.Context, p journal.Product) error
}

// Controller is the leader's control loop for one chain: it evaluates the rules, then makes, commits and runs plans. It holds no state
// that another leader would need.
type Controller struct {
	repairing atomic.Uint64 // the ID of the repair whose step is running, or 0
	product   string
	env       Environment
	// say logs an event. It is called when the verdict changes, and at each plan and step.
	say func(Event)

	highWater         gtidset.Set // the GTIDs known to be committed; newer than the journal's copy
	highWaterAt       time.Time   // when highWater was last proposed to the journal
	failed            string      // the error of the last try of the open plan's next step
	failedStep        string      // the stepKey of the step that failed
	failedSince       time.Time   // when that step first failed
	needsOperator     bool        // true if only an operator can fix that failure
	timedStep         string      // the step that began at stepBegan
	stepBegan         time.Time
	underway          string           // the long-running step that has already been logged
	beforeStep        topology.Verdict // the verdict when that step began
	skipped           string           // the recovery that was last recorded as skipped
	braked            string           // the global brake's reason for blocking the due failover
	brakedAt          time.Time        // when the brake blocked that failover
	backoffs          backoffs         // the retry delays of failed actions
	latest            latestRepair
	gaveWay           map[string]time.Time // when each rebuild began that gave way, by its server
	settledAt         time.Time            // when a plan last ended or promoted a server, or this controller began
	oldSessionsKilled map[string]bool      // servers where earlier leaders' sessions are ended
	quietUntil        time.Time            // routine work on a healthy chain waits until then
	status            atomic.Pointer[Status]
	mark              atomic.Pointer[highWaterMark]     // highWater, for other goroutines
	slowdown          atomic.Pointer[topology.Slowdown] // what flow has measured, for other goroutines
	baseline          atomic.Pointer[planBaseline]      // what the running tick judges its plan by

	began         time.Time                 // when this controller was created
	donorAt       atomic.Pointer[time.Time] // when a server could last have been cloned, or this controller began
	donorSoughtAt time.Time                 // when a clone donor was last looked for
	silentSince   time.Time                 // when a master with a guard stopped answering; zero while it answers
	fastTicks     bool                      // true while ticks are sped up because the master may be frozen
	gaveUp        bool                      // true just after an abort, so that more urgent work need not wait for the next status probes

	catchUpTargets map[string]catchUpTarget // what each restarted acker must still receive
	flow           flowControl              // the state of the master's commit throttle
	syncs          syncControl
	drained        map[string]gtidset.Set // executed GTIDs of the servers that a failover waits for, at their last progress
	rolling        rollingWait
	hold           peerHold
	lagMeter       trend.LagMeter
	lags           atomic.Pointer[measuredLags] // what lagMeter has measured, for other goroutines
}

// planBaseline holds the retry delays and the time of the chain's last change (settledAt) that the controller used to evaluate the running
// plan. The concurrent check for more urgent work must use the same values.
type planBaseline struct {
	backoffs  topology.Backoffs
	settledAt time.Time
}

// highWaterMark is the GTID set that the master was seen to have committed, and when it last grew.
type highWaterMark struct {
	set   gtidset.Set
	since time.Time
}

// Event is one log line about what a controller does.
type Event struct {
	Phrase string // the log message
	Fields []any  // key, value, key, value
	Warn   bool
}

// Status is a controller's latest verdict, and what it waits for, for display.
type Status struct {
	Verdict topology.Verdict `json:"verdict"`
	// Would is what failoverd would do if it were allowed to act. It is empty if failoverd is allowed to act.
	Would string `json:"would,omitempty"`
	// Waiting names the server that the open plan waits for, or the failed repair that waits for its retry. Otherwise it is empty.
	Waiting string `json:"waiting,omitempty"`
	// Underway is true if nothing is wrong, and the plan's current step only takes time.
	Underway bool `json:"underway,omitempty"`
	// Failing is a repair that has failed and is still needed, also while it is tried again. Otherwise it is nil.
	Failing *promote.Failure `json:"failing,omitempty"`
	At      time.Time        `json:"at"`
}

// NewController returns a controller for one product. around gives it the clock, the journal and the servers; say logs its events.
func NewController(product string, around Environment, say func(Event)) *Controller {
	m := &Controller{product: product, env: around, say: say, settledAt: around.Now(), backoffs: newBackoffs(),
		oldSessionsKilled: map[string]bool{}, gaveWay: map[string]time.Time{},
		catchUpTargets: map[string]catchUpTarget{}}
	m.syncs = syncControl{triedAt: map[string]time.Time{}, restored: map[string]topology.Facts{}}
	m.setHighWater(gtidset.Set{})
	m.began = m.settledAt
	m.donorAt.Store(&m.began)
	return m
}

// SetLastChange tells a new controller when the chain last changed, so that probe results since then are trusted. The call is ignored while
// a plan is in progress, because an earlier leader may have changed the chain at any time.
func (m *Controller) SetLastChange(at time.Time) {
	if p, ok := m.env.Product(m.product); ok && p.Open == nil {
		m.settledAt = at
	}
}

// DeferRoutineWork postpones a new controller's work on a healthy chain: opening sessions and storing the master's committed GTIDs.
// Hundreds of controllers doing so at once would make the leader lose its leadership.
func (m *Controller) DeferRoutineWork(until time.Time) {
	m.quietUntil, m.highWaterAt = until, until.Add(-highWaterEvery)
}

// Status returns the result of the latest tick. It is safe for concurrent use.
func (m *Controller) Status() Status {
	if s := m.status.Load(); s != nil {
		return *s
	}
	return Status{}
}

// Tick evaluates the chain once and runs any due plan to its end. It reports whether the next tick should follow at once.
func (m *Controller) Tick(ctx context.Context) (again bool, err error) {
	if again, err = m.reconcile(ctx); again || err != nil { // a failover or a repair always goes first
		return again, err
	}
	return m.advanceRollingRestart(ctx)
}

// reconcile continues the plan in progress, or evaluates the rules and starts the plan that they call for. again is true if the next tick
// should follow at once.
func (m *Controller) reconcile(ctx context.Context) (again bool, err error) {
	p, ok := m.env.Product(m.product)
	if !ok {
		return false, nil
	}
	if p.Open != nil {
		m.fastTicks = false
		return m.resumePlan(ctx, p)
	}
	c := m.assess(ctx, p, false)
	v := c.Judge()
	m.trackMasterSilence(c, v)
	if m.hold.epoch != 0 && p.Chain.Site != nil { // clients wait for a switch
		m.fastTicks = true
		m.env.World(p.Chain).AskPeer(ctx, p.Chain)
	}
	if m.fastTicks || m.gaveUp || v.Action != topology.None && v.Action != topology.Alert {
		// What is worth an effect is worth a fresh look by everybody.
		c, m.gaveUp = m.assess(ctx, p, true), false
		v = c.Judge()
	}
	if v.Action != topology.Failover {
		m.braked = ""
	}
	m.hastenRebuilds(c)
	m.updateStatus(m.statusVerdict(c, v))
	if err := m.storeHighWater(ctx, c); err != nil {
		return false, err
	}
	if noted, err := m.recordFindings(ctx, c, nil); noted || err != nil {
		return noted, err // plans are made from the chain as the journal has it
	}
	if v.Action != topology.Failover {
		m.applyFlowControl(ctx, c, nil)
		if noted, err := m.tendSyncs(ctx, c, nil); noted || err != nil {
			return noted, err
		}
	}
	if err := errors.Join(m.recordUUIDs(ctx, c), m.recordDisabledEvents(ctx, c), m.recordStaleReplicas(ctx, c)); err != nil {
		return false, err
	}
	if p.Scheduled != nil {
		if accepted, err := m.runScheduledSwitchover(ctx, p, c); accepted || err != nil {
			return accepted, err
		}
	}
	due := c.DueAfter(v)
	if may, why := c.Chain.MayAct(c.Now, due.Action); !may {
		return false, m.recordSkippedFailover(ctx, c, v, why, why)
	}
	if m.braked != "" && c.Now.Sub(m.brakedAt).Abs() < brakeBackoff {
		return false, nil
	}
	if due.Action == topology.None && c.Now.Before(m.quietUntil) {
		return false, m.recordSkippedFailover(ctx, c, due, "", "")
	}
	if err := m.killOldLeaderSessions(ctx, c); err != nil {
		return false, err
	}
	if c.Backoffs = m.backoffs.activeAt(c.Now); len(c.Backoffs.Repairs)+len(c.Backoffs.FailedTargets)+len(c.Backoffs.AcksLowered) > 0 {
		due = c.Due() // the first verdict did not know of these
	}
	plan := promote.For(c.Case, due)
	if may, _ := c.Chain.MayAct(c.Now, due.Action); !may || plan == nil {
		return false, m.recordSkippedFailover(ctx, c, due, "", "")
	}
	if m.backOffFutile(c, due, *plan) || m.backOffUnseenClone(c, *plan) {
		return true, nil
	}
	switch err := m.commitPlan(ctx, *plan); {
	case errors.Is(err, journal.ErrBraked):
		m.braked, m.brakedAt = err.Error(), c.Now
		m.updateStatus(c, due, "", nil)
		return false, m.recordSkippedFailover(ctx, c, due, journal.ErrBraked.Error(), m.braked)
	case err != nil:
		return false, err
	}
	m.backOffAccepted(*plan, c.Chain)
	m.skipped, m.braked = "", ""
	return true, nil
}

// brakeBackoff is the delay before a failover that the global brake blocked is proposed again. Each try costs a journal entry.
const brakeBackoff = 2 * time.Second

// restartTime is how long a stopped master may be away before the skipped failover is recorded, which pages a person.
const restartTime = topology.Duration(15 * time.Second)

// recordSkippedFailover records in the history why the failover that verdict v calls for was not run. because is the reason's text. kind
// identifies the reason, so that consecutive ticks record it only once.
func (m *Controller) recordSkippedFailover(ctx context.Context, c *topology.Assessment, v topology.Verdict, kind, because string) error {
	stopped := v.Rule == topology.RuleMasterDeadNoTarget && c.MasterStopped()
	switch {
	case stopped && c.MissedFor(v.Server) < restartTime:
		return nil
	case stopped:
		kind = "stopped"
		because = "the master was stopped and stays away, and no equal server can take over"
	case v.Row().BlocksFailover != "":
		kind, because = "", v.Row().BlocksFailover
	case v.Action != topology.Failover:
		m.skipped = ""
		return nil
	}
	if m.skipped == string(v.Rule)+kind {
		return nil
	}
	m.skipped = string(v.Rule) + kind
	m.logEvent("failover skipped", true, "rule", v.Rule, "why", v.Why, "because", because)
	err := m.env.Propose(ctx, journal.Command{At: c.Now, Actor: "failoverd", Skipped: &journal.SkippedRecovery{
		Product: m.product, Action: topology.Failover, Rule: v.Rule, Why: v.Why, Because: because}})
	if err != nil && !errors.Is(err, journal.ErrStale) {
		return fmt.Errorf("record the skipped failover of %s: %w", m.product, err)
	}
	return nil
}

// commitPlan commits a plan to the journal. The next tick runs it.
func (m *Controller) commitPlan(ctx context.Context, plan promote.Plan) error {
	err := m.env.Propose(ctx, journal.Command{At: m.env.Now(), Actor: plan.Actor, Accept: &plan})
	if err != nil {
		return fmt.Errorf("accept %s of %s: %w", plan.Kind, plan.Product, err)
	}
	m.logEvent("plan accepted", plan.Kind.Promotes(), "kind", plan.Kind, "epoch", plan.Epoch, "rule", plan.Rule, "why", plan.Why,
		"actor", plan.Actor)
	return nil
}

// statusVerdict returns the arguments of updateStatus. Usually the verdict is v, the rules' decision, and the message is "". While v's
// repair waits for a retry, the message describes the failure, and the verdict is that of the next matching rule, which may explain it.
func (m *Controller) statusVerdict(c *topology.Assessment, v topology.Verdict) (*topology.Assessment, topology.Verdict, string,
	*promote.Failure) {
	r, ok := m.backoffs.repairs[topology.Backoff{Rule: v.Rule, Server: v.Server}]
	failing := m.failure(c, v)
	if !ok || !c.Now.Before(r.Retry) {
		return c, v, "", failing
	}
	waiting := fmt.Sprintf("%s failed and is tried again in a while: %s. It failed with: %s", v.Action, v.Why, r.Why)
	without := *c
	without.Backoffs = m.backoffs.activeAt(c.Now)
	if next := without.Judge(); next.Action != topology.None {
		v = next
	}
	return c, v, waiting, failing
}

// GatherCase collects everything that the failover rules need to judge a product. With anew, the watchers probe the servers first.
func GatherCase(ctx context.Context, around Environment, p journal.Product, anew bool) topology.Case {
	c := topology.Case{
		Chain:     p.Chain,
		Watchers:  around.Watchers(),
		Views:     around.Views(ctx, p.Chain.Product, anew),
		Now:       around.Now(),
		Published: p.Chain.Mode != topology.Auto || around.Published(p.Chain),
		Guarded:   around.Guarded(p.Chain),
		Stopping:  around.Stopping(p.Chain.Product),
		Backups:   around.Backups(p.Chain.Product),
	}
	c.RelayLogFull = around.RelayLogFull(p.Chain)
	if p.Chain.Site != nil {
		c.Peer = around.Peer(p.Chain)
	}
	c.Refilling, c.Difference = c.BeingRestored(), p.Verification.Difference(p.Chain)
	c.PoolFilling = p.Rolling != nil && p.Rolling.Unfinished() && around.PoolFilling(c.Assess())
	return c
}

// gatherCaseSince collects what the failover rules need to judge a product, including the time since settledAt, the chain's last change.
// With anew, the watchers probe the servers first.
func gatherCaseSince(ctx context.Context, around Environment, p journal.Product, anew bool, settledAt time.Time) topology.Case {
	c := GatherCase(ctx, around, p, anew)
	c.Settled = topology.Duration(max(c.Now.Sub(settledAt), 1))
	return c
}

// assess collects and evaluates the chain's probe results, with this controller's high-water mark. With anew, it probes first.
func (m *Controller) assess(ctx context.Context, p journal.Product, anew bool) *topology.Assessment {
	gathered := gatherCaseSince(ctx, m.env, p, anew, m.settledAt)
	gathered.Backoffs = m.backoffs.findingsAt(gathered.Now)
	c := gathered.Assess()
	m.learnHighWater(c)
	m.trackDonor(c)
	m.measureLags(c)
	m.AddOwnState(&c.Case)
	return c
}

// Urgent reports whether a new problem outranks the plan that the current tick is running. It must decide exactly as a tick does, or the
// interrupted tick would never abort the plan. Any goroutine may call it. around must not be the controller's own Environment, which
// reports each call to the stall detector as progress.
func (m *Controller) Urgent(ctx context.Context, around Environment) bool {
	repair := m.repairing.Load()
	p, ok := around.Product(m.product)
	if ok && repair != 0 && p.Open != nil && p.Open.Plan.ID != repair && m.repairing.Load() == repair {
		return true // a request has replaced the repair, whose step would hold up the new plan
	}
	with := m.baseline.Load() // after the product: a promotion renews the baseline before the journal records it
	if !ok || with == nil || p.Open == nil || !p.Open.Yields() {
		return false
	}
	c := gatherCaseSince(ctx, around, p, false, with.settledAt)
	c.Backoffs = with.backoffs
	m.AddOwnState(&c)
	course, _ := promote.Resume(c, *p.Open, "")
	return course != promote.GoOn && course != promote.GiveWay
}

// learnHighWater adds the master's executed GTIDs to the high-water mark, the GTIDs that no later master may lack because they are
// acknowledged. It ignores a master that lacks part of the mark, or may have lost data while no other server can be asked.
func (m *Controller) learnHighWater(c *topology.Assessment) {
	if c.Chain.Standby() {
		m.setHighWater(gtidset.Set{})
		return
	}
	facts, _ := c.Facts(c.Chain.Master())
	if facts == nil || !facts.Open() || !facts.Source.On || m.highWater.Contains(facts.Executed) {
		return
	}
	if c.SameMaster() && facts.Executed.Contains(m.highWater) {
		m.setHighWater(facts.Executed)
	}
}

// setHighWater replaces the GTIDs known to be committed, and shares them with other goroutines.
func (m *Controller) setHighWater(set gtidset.Set) {
	m.highWater = set
	m.mark.Store(&highWaterMark{set, m.env.Now()})
}

// AddOwnState adds to c what only the controller knows: the latest GTIDs known to be committed, their age, the state of restores, the
// lags, and what flow control has measured. Any goroutine may call it.
func (m *Controller) AddOwnState(c *topology.Case) {
	m.mark.Load().addTo(c)
	m.addRestoreState(c)
	m.addSlowdown(c)
	m.addLags(c)
}

// addTo adds these committed GTIDs to the chain's high-water mark in c, and sets the mark's age.
func (known *highWaterMark) addTo(c *topology.Case) {
	c.Chain.HighWater, c.MarkAge = c.Chain.HighWater.Union(known.set), topology.Duration(max(c.Now.Sub(known.since), 1))
}

// highWaterEvery is how often the GTIDs known to be committed are stored in the journal, so that a new leader knows them at once.
const highWaterEvery = 5 * time.Second

// storeHighWater stores the GTIDs known to be committed in the journal if they have grown, at most once in highWaterEvery.
func (m *Controller) storeHighWater(ctx context.Context, c *topology.Assessment) error {
	p, ok := m.env.Product(m.product)
	if !ok || p.Chain.HighWater.Contains(m.highWater) || c.Now.Sub(m.highWaterAt).Abs() < highWaterEvery {
		return nil
	}
	m.highWaterAt = c.Now
	err := m.env.Propose(ctx, journal.Command{At: c.Now, HighWater: &journal.RaiseHighWater{Product: m.product, Epoch: p.Chain.Epoch,
		Set: m.highWater}})
	if err != nil && !errors.Is(err, journal.ErrStale) {
		return fmt.Errorf("raise the high-water mark of %s: %w", m.product, err)
	}
	return nil
}

// updateStatus stores the controller's status, and logs the verdict if it has changed. waiting is what the controller waits for.
func (m *Controller) updateStatus(c *topology.Assessment, v topology.Verdict, waiting string, failing *promote.Failure) {
	m.storeStatus(c, Status{Verdict: v, Waiting: waiting, Failing: failing})
}

// storeStatus completes the status with its time and with what failoverd would do, and stores it.
func (m *Controller) storeStatus(c *topology.Assessment, status Status) {
	v, would := status.Verdict, ""
	if may, why := c.Chain.MayAct(c.Now, v.Action); !may && v.Action != topology.None && v.Action != topology.Alert &&
		v.Action != topology.Wait {
		would = v.Action.Withheld(why)
	} else if m.braked != "" {
		would = v.Action.Withheld(m.braked)
	}
	was := m.Status()
	status.Would, status.At = would, c.Now
	m.status.Store(&status)
	if was.Verdict.Rule != v.Rule || was.Verdict.Server != v.Server || was.Would != would {
		m.logEvent("chain judged", v.Action != topology.None, "rule", v.Rule, "action", v.Action, "server", v.Server, "why", v.Why,
			"detail", v.Detail, "would", would)
	}
}

// logEvent logs the message phrase for this product, as a warning if warn is set. fields are key-value pairs; empty values are left out.
func (m *Controller) logEvent(phrase string, warn bool, fields ...any) {
	var kept []any
	for i := 0; i+1 < len(fields); i += 2 {
		if fields[i+1] != "" {
			kept = append(kept, fields[i], fields[i+1])
		}
	}
	m.say(Event{Phrase: phrase, Fields: append([]any{"product", m.product}, kept...), Warn: warn})
}
