package promote

import (
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Request is an operator's command that changes something. A request is suggested to operators only if its dry run passes.
type Request struct {
	Verb    Verb   `json:"verb"`
	Product string `json:"product"`
	// Site is the site that is to write, in a failover or a switchover between sites.
	Site string `json:"site,omitempty"`
	// Server is the server that the request is about. A failover or a switchover without one chooses its target.
	Server     string `json:"server,omitempty"`
	AcceptLoss bool   `json:"acceptDataLoss,omitempty"`
	// AcceptDifferences lets a switchover go to a server that is not known to be equal to the master.
	AcceptDifferences bool `json:"acceptDifferences,omitempty"`
}

// AcceptDifferencesFlag is the flag of a planned change for Request.AcceptDifferences.
const AcceptDifferencesFlag = "--accept-differences"

// Verb is the kind of a Request. The values are a wire format: append, never rename.
type Verb string

// The verbs. Those from VerbModeAuto on change a setting in the journal, and have no plan.
const (
	VerbFailover       Verb = "failover"
	VerbSwitchover     Verb = "switchover"
	VerbMarkDead       Verb = "mark-dead"
	VerbRebuild        Verb = "rebuild"
	VerbMakeCandidate  Verb = "make-candidate"
	VerbMaintenance    Verb = "maintenance"
	VerbEndMaintenance Verb = "end-maintenance"
	VerbPeerRejoin     Verb = "peer-rejoin"
	VerbPeerExercise   Verb = "peer-exercise"
	VerbModeAuto       Verb = "mode-auto"
	VerbResume         Verb = "resume"
	VerbBrakeWatch     Verb = "brake-watch"
	VerbBrakeOff       Verb = "brake-off" // for ten minutes
)

// Plan returns what the request's dry run shows, or its Refusal. The plan is nil for a verb that changes a setting.
func (r Request) Plan(c topology.Case, actor, reason string) (*Plan, error) {
	switch r.Verb {
	case VerbFailover:
		if r.Site != "" {
			return ForSiteFailover(c, r.Site, actor, reason, r.AcceptLoss)
		}
		return ForFailover(c, r.Server, actor, reason, r.AcceptLoss)
	case VerbSwitchover:
		d := equalOnly
		if r.AcceptDifferences {
			d = asItIs
		}
		if r.Site != "" {
			return planSiteSwitchover(c, r.Site, actor, reason, d)
		}
		return planSwitchover(c, r.Server, actor, reason, d)
	case VerbPeerRejoin:
		return ForPeerRejoin(c, actor, reason, r.AcceptLoss)
	case VerbPeerExercise:
		return ForExercise(c, actor, reason)
	case VerbMarkDead:
		return ForMarkDead(c, r.Server, actor, reason)
	case VerbRebuild:
		return ForRebuild(c, r.Server, "", actor, reason, r.AcceptLoss)
	case VerbMakeCandidate:
		return ForMakeCandidate(c, r.Server, actor, reason)
	case VerbMaintenance:
		return ForMaintenance(c, r.Server, actor, reason, time.Time{})
	case VerbEndMaintenance:
		return ForEndMaintenance(c, r.Server, actor, reason)
	case VerbModeAuto:
		if why := c.Assess().WhyNotAuto(); why != "" && c.Chain.Mode != topology.Auto {
			return nil, Refusal{[]string{why}}
		}
	}
	return nil, nil
}

// Replaces reports whether the request may abort the running plan. If not, it must wait until that plan ends.
func (r Request) Replaces(open Progress) bool {
	switch r.Verb {
	case VerbModeAuto, VerbResume, VerbBrakeWatch, VerbBrakeOff:
		return true
	case VerbFailover:
		return !open.Plan.Kind.Promotes() || !open.MayHaveOpened()
	case VerbMarkDead:
		return open.Plan.Rule != topology.RuleOperator && Request{Verb: VerbFailover}.Replaces(open)
	case VerbRebuild:
		return false
	}
	return open.Plan.Kind == Rebuild
}

// FirstAccepted returns the first request whose dry run passes and whose plan can finish, or nil.
// open is the chain's open plan, nil if there is none.
func FirstAccepted(c topology.Case, open *Progress, candidates ...Request) *Request {
	for _, r := range candidates {
		r.Product = c.Chain.Product
		if open != nil && !r.Replaces(*open) {
			continue
		}
		if plan, err := r.Plan(c, "", ""); err == nil && !cannotFinish(c, plan) && CheckExercise(c.Chain, plan) == nil {
			return &r
		}
	}
	return nil
}

// Command returns the request's command line, with "--reason TEXT" if it needs a reason.
func (r Request) Command() string {
	if slices.Contains([]Verb{VerbFailover, VerbMarkDead, VerbMaintenance, VerbBrakeOff}, r.Verb) || r.AcceptLoss {
		return r.Line() + " --reason TEXT"
	}
	return r.Line()
}

// DryRun returns the command line that shows the plan and changes nothing.
func (r Request) DryRun() string { return r.Line() + " --dry-run" }

// Line returns the command line without a reason.
func (r Request) Line() string {
	words := []string{"failoverd"}
	switch r.Verb {
	case VerbFailover, VerbSwitchover:
		if words = append(words, string(r.Verb), r.Product); r.Server != "" {
			words = append(words, "--to", r.Server)
		} else if r.Site != "" {
			words = append(words, "--to-site", r.Site)
		}
	case VerbPeerRejoin:
		words = append(words, "peer rejoin", r.Product)
	case VerbPeerExercise:
		words = append(words, "peer exercise", r.Product)
	case VerbEndMaintenance:
		words = append(words, "server maintenance", r.Product, r.Server, "--end")
	case VerbModeAuto:
		words = append(words, "mode", r.Product, "auto")
	case VerbResume:
		words = append(words, "resume", r.Product)
	case VerbBrakeWatch:
		words = append(words, "brake watch")
	case VerbBrakeOff:
		words = append(words, "brake off --for 10m")
	default:
		words = append(words, "server", string(r.Verb), r.Product, r.Server)
	}
	if r.AcceptLoss {
		words = append(words, "--accept-data-loss")
	}
	if r.AcceptDifferences {
		words = append(words, AcceptDifferencesFlag)
	}
	return strings.Join(words, " ")
}
