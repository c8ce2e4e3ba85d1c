package topology

import (
	"cmp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Action is what failoverd should do about a chain, such as wait, alert or fail over.
type Action string

// The actions. All but None, Wait and Alert are carried out by a plan.
const (
	None       Action = "none"
	Wait       Action = "wait"       // look again soon
	Alert      Action = "alert"      // a person is needed
	Failover   Action = "failover"   // replace a lost master
	Reopen     Action = "reopen"     // make the master writable again
	Protect    Action = "protect"    // restore semi-sync or disk sync settings
	Reform     Action = "reform"     // change the set of ackers
	Mend       Action = "mend"       // a repair that changes no role, as of a replication link
	Rejoin     Action = "rejoin"     // bring a server back into rotation
	Quarantine Action = "quarantine" // take a server with bad data out of rotation
	Fence      Action = "fence"      // stop writes at a server that is not the master
	Publish    Action = "publish"    // publish the present topology
	Raise      Action = "raise"      // make a slave the candidate
	Rebuild    Action = "rebuild"    // replace a server's data by a clone
	Restore    Action = "restore"    // restore a backup into an empty server
	Record     Action = "record"     // record that an operator made another server the master
	Yield      Action = "yield"      // keep this site from diverging from its peer
	TakeOver   Action = "take-over"  // make a standby the site that writes
)

// actionPhrases says what each action with a plan does.
var actionPhrases = map[Action]string{
	Failover: "fail over", Reopen: "make the master writable", Protect: "restore semi-sync or disk syncs", Reform: "change the ackers",
	Mend: "make a repair", Rejoin: "take the server back into rotation", Quarantine: "quarantine the server",
	Fence: "make the server read-only", Publish: "publish the config", Raise: "make a slave the candidate", Rebuild: "rebuild the server",
	Restore: "restore a backup", Record: "record the new master", Yield: "yield to the peer", TakeOver: "take over from the peer",
}

// Withheld says what failoverd would do, and why it does not.
func (a Action) Withheld(why string) string {
	return "would " + cmp.Or(actionPhrases[a], string(a)) + ", but " + why
}

// Verdict is the result of judging a chain: the first rule that matches, its action, and the reason.
type Verdict struct {
	Rule   RuleName `json:"rule"`
	Action Action   `json:"action"`
	// Server is the server that the rule is about. It is empty if the rule is about the whole chain.
	Server string `json:"server,omitempty"`
	// Why is for a person. Its first sentence is the headline, which monitoring shows too: it has no row values.
	Why string `json:"why"`
	// Detail is MySQL's own text, where Why says it in short.
	Detail string `json:"detail,omitempty"`
	// Cause is the part of Why that says why a lost master is not replaced, without advice. It is empty for most rules.
	Cause string `json:"-"`
	// Errant are the transactions that a quarantine is about.
	Errant gtidset.Set `json:"errant,omitzero"`
}

// WithDetail returns Why, and then MySQL's own text.
func (v Verdict) WithDetail() string {
	if v.Detail == "" {
		return v.Why
	}
	return v.Why + " (" + v.Detail + ")"
}

// Row returns the entry of the table Rules that gave the verdict, or the zero Rule if this release does not know it.
func (v Verdict) Row() Rule {
	for _, rule := range Rules {
		if rule.Name == v.Rule {
			return rule
		}
	}
	return Rule{}
}

// Advice returns what an operator does about the verdict, empty when there is nothing to do.
func (v Verdict) Advice(product string) string {
	return strings.NewReplacer("PRODUCT", product, "SERVER", cmp.Or(v.Server, "SERVER"), "`", `"`).Replace(v.Row().Do)
}

// Rule is one row of the table Rules: a condition on a chain's state, and the action to take when it holds.
type Rule struct {
	Name RuleName
	// Title is a display name, for a rule whose Name says too little.
	Title    string
	Severity Severity
	// AboutMaster is true if the master is in trouble, so that an operator may want to fail over.
	AboutMaster bool
	// BlocksFailover is the reason why failoverd does not fail over. It is set if the master is lost and an operator must decide.
	BlocksFailover string
	// Why explains the rule in the manual. Do tells the operator what to do; it is empty if failoverd does everything.
	Why, Do string
	Action  Action
	// InExercise is true for the few rules that hold in an exercise. The others would lead its test data to the replicas.
	InExercise bool
	// when is the condition. If it holds, it returns the server concerned, the reason, and true.
	when func(p *Assessment) (ruleMatch, bool)
}

// Severity says how soon an operator must hear of a verdict.
type Severity int

// The severities.
const (
	Minor    Severity = iota // writes go on as they should
	Critical                 // writes have stopped or are at risk
)

// WritesAtRisk reports whether the verdict's repair is too urgent to wait for a running plan: commits are blocked, or reach the wrong
// server.
func (p *Assessment) WritesAtRisk(v Verdict) bool {
	return v.Row().Severity == Critical || v.Action == Fence || v.Action == Yield || v.Rule == RuleAckersLost || v.Rule == RuleLoginsBlocked ||
		p.Stalled() > 0
}

// ruleMatch is the result of a rule's condition when it holds: the server concerned, and the reason.
type ruleMatch struct {
	server string
	why    string
	detail string      // MySQL's own text
	cause  string      // why a lost master is not replaced, without advice
	errant gtidset.Set // the transactions that a quarantine is about
}

// Judge returns the verdict of the first rule that fits. The last rule always does.
func Judge(c Case) Verdict { return c.Assess().Judge() }

// Judge returns the verdict of the first rule that matches this assessment. Making an assessment costs more than judging it.
func (p *Assessment) Judge() Verdict {
	for _, rule := range Rules {
		if f, ok := rule.match(p); ok && !p.inBackoff(rule.Name, f.server) {
			return rule.verdict(f)
		}
	}
	panic("topology: the last rule did not fit")
}

// Alerts returns the verdicts of all alert rules that match, for each server at which they do. Judge returns one at most, which may hide
// another problem.
func (p *Assessment) Alerts() []Verdict {
	var out []Verdict
	rest := *p
	for _, rule := range Rules {
		if rule.Action != Alert {
			continue
		}
		rest.alerted = nil
		for f, ok := rule.match(&rest); ok && !slices.Contains(rest.alerted, f.server); f, ok = rule.match(&rest) {
			out, rest.alerted = append(out, rule.verdict(f)), append(rest.alerted, f.server)
		}
	}
	return out
}

// notAlerted returns the servers that a rule about single servers has yet to look at.
func (p *Assessment) notAlerted() []Server {
	if len(p.alerted) == 0 {
		return p.Chain.Servers
	}
	return slices.DeleteFunc(slices.Clone(p.Chain.Servers), func(s Server) bool { return slices.Contains(p.alerted, s.Name) })
}

// verdict builds the verdict for a match of this rule.
func (r Rule) verdict(f ruleMatch) Verdict {
	return Verdict{Rule: r.Name, Action: r.Action, Server: f.server, Why: f.why, Detail: f.detail, Cause: f.cause, Errant: f.errant}
}

// Fit is the result of evaluating one rule, as Explain lists it.
type Fit struct {
	Rule   RuleName `json:"rule"`
	Action Action   `json:"action"`
	Fits   bool     `json:"fits"`
	Why    string   `json:"why,omitempty"`
}

// Explain evaluates every rule, in order. The first that fits is the verdict.
func Explain(c Case) []Fit {
	p := c.Assess()
	var out []Fit
	for _, rule := range Rules {
		f, ok := rule.match(p)
		out = append(out, Fit{Rule: rule.Name, Action: rule.Action, Fits: ok, Why: f.why})
	}
	return out
}

// match tries the rule's condition, if the rule holds for the chain.
func (r *Rule) match(p *Assessment) (ruleMatch, bool) {
	if !r.InExercise && p.Chain.Site.InExercise() {
		return ruleMatch{}, false
	}
	return r.when(p)
}
