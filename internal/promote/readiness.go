package promote

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Readiness predicts whether writes would resume automatically after the loss of one host. It has an entry for the master's host, then one
// for the host of each acker.
type Readiness []Rehearsal

// Rehearsal is the result of simulating the loss of one server's host: whether writes would return, and how soon.
type Rehearsal struct {
	Server string          `json:"server"`
	Answer topology.Answer `json:"answer"`
	// Obstacle and Why give the reason unless the answer is yes.
	Obstacle Obstacle `json:"obstacle,omitempty"`
	Why      string   `json:"why,omitempty"`
	// Detection is the time until the recovery plan can start, and Repair how long writes wait after that. Both are 0 if writes never stop.
	Detection topology.Duration `json:"detection,omitempty"`
	Repair    topology.Duration `json:"repair,omitempty"`
}

// Obstacle classifies why writes would not resume after the loss of a host. The values are a wire format: append, never rename.
type Obstacle string

// The obstacles.
const (
	ObstacleMode     Obstacle = "mode"      // the product is only observed
	ObstaclePause    Obstacle = "pause"     // the product is paused
	ObstacleBrake    Obstacle = "brake"     // the global brake applies
	ObstacleHoldDown Obstacle = "hold-down" // the last failover was a short time ago
	ObstacleWatchers Obstacle = "watchers"  // no majority could store the plan
	ObstacleServers  Obstacle = "servers"   // the rules make no plan, or one of its steps cannot finish
	ObstacleNetwork  Obstacle = "network"   // a watcher cannot make a connection that the plan needs; the answer may be unknown
	ObstacleNoAcker  Obstacle = "no-acker"  // there would be a master, and no server to acknowledge its commits
)

// Master returns the result of the simulated loss of the master's host. Its answer is unknown in an empty Readiness.
func (r Readiness) Master() Rehearsal {
	if len(r) == 0 {
		return Rehearsal{Answer: topology.Unknown}
	}
	return r[0]
}

// Worst returns the first simulated host loss whose answer is no, else the first whose answer is unknown, else that of the master's host.
func (r Readiness) Worst() Rehearsal {
	for _, answer := range []topology.Answer{topology.No, topology.Unknown} {
		if i := slices.IndexFunc(r, func(one Rehearsal) bool { return one.Answer == answer }); i >= 0 {
			return r[i]
		}
	}
	return r.Master()
}

// Against returns why writes would not resume if the answer is no, and "" otherwise.
func (r Rehearsal) Against() string {
	if r.Answer != topology.No {
		return ""
	}
	return r.Why
}

// Watcher is a voting member of the Raft cluster, as input to the simulation of a host loss.
type Watcher struct {
	ID, Host string
	Leads    bool // it is the Raft leader
	// Stores says whether the watcher would store a journal entry now. If not, Why is the reason, such as "does not answer".
	Stores topology.Answer
	Why    string
}

// Conditions is what the simulation of a host loss needs besides the chain and its servers.
type Conditions struct {
	Watchers []Watcher
	// Open is the chain's running plan, or nil.
	Open *Progress
	// Braked is true if the global brake would refuse an automatic failover of this chain.
	Braked bool
	// Blocked has the new connections that the watchers cannot make.
	Blocked []topology.Blocked
}

// Rehearse simulates the loss of the master's host, and of each acker's, by running the rules and the planner on the present facts. It is
// pure.
func Rehearse(p *topology.Assessment, when Conditions) Readiness {
	master := p.Chain.Master()
	out := Readiness{rehearseLoss(p, when, master)}
	for _, acker := range p.Chain.Ackers {
		if acker != master && p.Up(acker) && p.Up(master) {
			out = append(out, rehearseLoss(p, when, acker))
		}
	}
	return out
}

const (
	// electionTime is how long the watchers take to replace a leader whose host is lost (cluster.Timing).
	electionTime = topology.Duration(2 * time.Second)
	// silentWatcherTime is the longest delay that an unreachable watcher causes. Until its view is too old, the leader waits
	// watcher.AnswerTimeout for it before each verdict, and may just have begun to wait for the previous verdict.
	silentWatcherTime = topology.Duration(2 * 700 * time.Millisecond)
	// fullDiskTime is how long a new leader may try a server with a full disk, until that server's guard has found it.
	fullDiskTime = topology.Duration(5 * time.Second)
	// reprobeTime is how long the rules wait for status probes after a plan has ended (probe.StatusProbeInterval). An applier that has
	// stopped with an error gets one plan after the other.
	reprobeTime = topology.Duration(time.Second)
)

// noticeTime estimates the delay between a rule matching and its plan being made: the first unanswered ping is sent up to one period after
// the loss, and the leader judges once a period. left lists the watchers that survive the loss of the host.
func noticeTime(p *topology.Assessment, when Conditions, left []Watcher) topology.Duration {
	took := 2 * p.Chain.Policy.ProbeEvery
	if when.Open != nil || slices.ContainsFunc(p.Chain.Servers, func(s topology.Server) bool { return p.Stuck(s.Name) }) {
		took += reprobeTime
	}
	if len(left) < len(when.Watchers) || slices.ContainsFunc(left, func(w Watcher) bool { return w.Stores != topology.Yes }) {
		took += silentWatcherTime
	}
	if !slices.ContainsFunc(left, func(w Watcher) bool { return w.Leads }) {
		took += electionTime
		if len(p.RelayLogFull) > 0 {
			took += fullDiskTime
		}
	}
	return took
}

// rehearseLoss simulates the loss of the named server's host, and predicts whether and how soon writes would resume.
func rehearseLoss(p *topology.Assessment, when Conditions, name string) Rehearsal {
	server, _ := p.Chain.Server(name)
	loss, left := lossOfHost(p, when, server)
	ofMaster := name == p.Chain.Master()
	var r Rehearsal
	switch unprobed := p.Unprobed(); {
	case when.Open != nil && when.Open.Plan.Kind.Promotes():
		r = answerUnknown("a %s is under way", when.Open.Plan.Kind)
	case p.Chain.Site.InExercise():
		r = Rehearsal{Answer: topology.No, Obstacle: ObstacleServers, Why: "this site is in an exercise"}
	case !ofMaster && p.Writes().Answer == topology.No:
		r = answerUnknown("master %s is in trouble already", p.Chain.Master())
	case !ofMaster && when.Open != nil && changesAcks(p.Chain, when.Open.Plan):
		r = answerUnknown("the acknowledgements that %s waits for are being changed", p.Chain.Master())
	case !ofMaster && p.AcksLeft(loss.Servers) >= p.Chain.AcksAtMaster() && !slices.Contains(loss.Servers, p.Chain.Master()):
		r = answerYes(p.AckTime(loss.Servers)) // no plan is needed
	default:
		r = checkQuorum(when.Watchers, left, name)
		if r.Answer == topology.Yes && unprobed != "" {
			r = answerUnknown("%s has no status probe since the chain last changed", unprobed)
		} else if r.Answer == topology.Yes {
			r = simulateRecovery(p, loss)
		}
		if network := checkNetwork(p.Chain, when, loss, left); r.Answer == topology.Yes && network.Answer != topology.Yes {
			r = network
		}
		if r.Answer == topology.Yes {
			if r.Detection += noticeTime(p, when, left); ofMaster {
				r.Detection += p.RevokeTime(r.Detection)
			}
		}
		if held := checkMayAct(p.Chain, p.Now, when, ofMaster); held.Answer == topology.No {
			if r.Answer == topology.No && held.Obstacle != ObstacleMode { // mode auto sets the servers up first
				held.Why += "; besides, " + r.Why
			}
			r = held
		}
	}
	r.Server = name
	return r
}

// changesAcks reports whether the plan changes how many acknowledgements the master waits for, or takes an acker away.
func changesAcks(chain topology.Chain, plan Plan) bool {
	return slices.ContainsFunc(plan.Steps, func(s Step) bool { return s.Goal == Acks || s.Goal == Disarmed && chain.IsAcker(s.Server) })
}

// lossOfHost returns all that is lost with the server's host, and the watchers that are left. Enrollment gives a host's watcher and
// its server the same name.
func lossOfHost(p *topology.Assessment, when Conditions, server topology.Server) (loss topology.HostLoss, left []Watcher) {
	loss = topology.HostLoss{Servers: []string{server.Name}, Contact: topology.Silent}
	for _, s := range p.Chain.Servers {
		if s.Name != server.Name && s.RunsOn(server.Host) {
			loss.Servers = append(loss.Servers, s.Name)
		}
	}
	for _, w := range when.Watchers {
		if p.Up(server.Name) && (w.ID == server.Name || server.RunsOn(w.Host)) { // else the watcher there shows by itself whether it runs
			loss.Watchers = append(loss.Watchers, w.ID)
		} else {
			left = append(left, w)
		}
	}
	return loss, left
}

// checkMayAct returns a result with the answer no if the mode, a pause or the global brake forbids automatic recovery. The recovery is a
// failover if ofMaster is true, and otherwise a change of ackers.
func checkMayAct(chain topology.Chain, now time.Time, when Conditions, ofMaster bool) Rehearsal {
	action := topology.Reform
	if ofMaster {
		action = topology.Failover
	}
	switch may, _ := chain.MayAct(now, action); {
	case !may && chain.Mode != topology.Auto:
		return answerNo(ObstacleMode, "the mode is %s", chain.Mode)
	case !may && chain.Pause.Until.IsZero():
		return answerNo(ObstaclePause, "%s has paused the product until it is resumed", chain.Pause.Actor)
	case !may:
		return answerNo(ObstaclePause, "%s has paused the product until %s", chain.Pause.Actor, topology.FormatTime(chain.Pause.Until))
	case ofMaster && when.Braked:
		return answerNo(ObstacleBrake, "the global brake holds")
	}
	return Rehearsal{Answer: topology.Yes}
}

// checkQuorum says whether the watchers that are left, out of all, could commit a plan after the host of the server named lost has failed.
func checkQuorum(all, left []Watcher, lost string) Rehearsal {
	need, store, may := len(all)/2+1, 0, 0
	var reasons []string
	for _, w := range all {
		switch {
		case !slices.Contains(left, w):
			reasons = append(reasons, fmt.Sprintf("%s runs on the host of %s", w.ID, lost))
		case w.Stores == topology.No:
			reasons = append(reasons, w.ID+" "+w.Why)
		case w.Stores == topology.Yes:
			store++
		default:
			may++
		}
	}
	switch {
	case store >= need:
		return Rehearsal{Answer: topology.Yes}
	case store+may >= need || len(all) == 0:
		return answerUnknown("only the leading watcher knows which watchers work")
	}
	return answerNo(ObstacleWatchers, "%d of %d watchers could store a plan, and %d are needed: watcher %s", store+may, len(all), need,
		strings.Join(reasons, ", watcher "))
}

// simulateRecovery advances time after the loss until the rules ask for a plan that brings writes back, and then simulates its steps.
func simulateRecovery(p *topology.Assessment, loss topology.HostLoss) (r Rehearsal) {
	if slices.Contains(loss.Servers, p.Chain.Master()) {
		loss.Servers = union([]string{p.Chain.Master()}, loss.Servers...)
	}
	for _, loss.For = range p.VerdictTimes(loss.Servers[0]) {
		after := p.After(loss)
		v, due := after.Recovery(loss.Servers[0])
		if !due {
			r = explainNoPlan(p, v, loss.Servers[0])
			continue
		}
		r = simulatePlan(p, after, planFor(after, v))
		if r.Answer == topology.Yes {
			r.Detection = loss.For
		}
		break
	}
	return r
}

// explainNoPlan returns the result of a simulated host loss whose verdict v leaves writes stopped. lost names the server on that host.
func explainNoPlan(p *topology.Assessment, v topology.Verdict, lost string) Rehearsal {
	switch {
	case v.Rule == topology.RuleTooFewViews && p.TooFewViews():
		return answerUnknown("%s", v.Why)
	case v.Rule == topology.RuleMasterMoved, v.Rule == topology.RuleMasterDisputed:
		return answerNo(ObstacleServers, "%s is writable, but %s is the master", v.Server, p.Chain.Master())
	case v.Rule == topology.RuleTooFewViews:
		return answerNo(ObstacleWatchers, "%s", v.Why)
	case v.Rule == topology.RuleMasterHeldDown:
		return answerNo(ObstacleHoldDown, "until %s, so soon after a failover, failoverd replaces only a master whose host refuses connections",
			topology.FormatTime(p.Chain.Last.At.Add(p.Chain.Policy.HoldDown.Std())))
	case v.Rule == topology.RuleCommitsStalled:
		return answerNo(ObstacleNoAcker, "no other server could acknowledge the commits of %s", p.Chain.Master())
	case v.Row().AboutMaster && lost != p.Chain.Master():
		return answerUnknown("master %s is in trouble already", p.Chain.Master())
	}
	return answerNo(ObstacleServers, "%s", cmp.Or(v.Cause, v.Why))
}

// whyNoFailover returns why no server would be promoted if mysqld at the master ended now and failoverd were allowed to act. It is
// empty if one would, or if that is not known.
func whyNoFailover(p *topology.Assessment) string {
	if p.Unprobed() != "" {
		return ""
	}
	r := simulateRecovery(p, topology.HostLoss{Servers: []string{p.Chain.Master()}, Contact: topology.Refused})
	if r.Obstacle != ObstacleServers {
		return ""
	}
	return r.Why
}

// answerYes returns the result that writes would resume after the time repair, unless they would wait for the server named unmeasured,
// whose rate is not known.
func answerYes(repair topology.Duration, unmeasured string) Rehearsal {
	if unmeasured != "" {
		return answerUnknown("writes would wait until %s has caught up; it executes nothing now, so its rate is unknown", unmeasured)
	}
	return Rehearsal{Answer: topology.Yes, Repair: repair}
}

// answerNo returns the result that writes would not resume, with a formatted reason.
func answerNo(obstacle Obstacle, format string, args ...any) Rehearsal {
	return Rehearsal{Answer: topology.No, Obstacle: obstacle, Why: fmt.Sprintf(format, args...)}
}

// answerUnknown returns the result that it is unknown whether writes would resume, with a formatted reason.
func answerUnknown(format string, args ...any) Rehearsal {
	return Rehearsal{Answer: topology.Unknown, Why: fmt.Sprintf(format, args...)}
}
