package panel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// level is a product's level with its look on a page.
type level struct{ summary.Level }

var levelClasses = map[summary.Level]string{summary.NeedsYou: "needs", summary.InProgress: "acting", summary.AtRisk: "risk",
	summary.Unknown: "unknown", summary.Healthy: "healthy"}

// Class is the level's class in the styles.
func (l level) Class() string { return levelClasses[l.Level] }

// place is the level's index in summary.Levels.
func (l level) place() int { return slices.Index(summary.Levels, l.Level) }

// judgement is what a person has to know first of a product.
type judgement struct {
	Level level
	// Title is what happened in two or three words.
	Title string
	// What happened, what failoverd does about it, and what the person can do; empty where there is nothing to say.
	What, Does, Do string
}

// product is one product with what there is to say of it.
type product struct {
	api.Product
	judgement
}

// is says that the product has this level.
func (j judgement) is(l summary.Level) bool { return j.Level.Level == l }

// worstFirst are all products, by rank and then by name.
func worstFirst(s api.Status) []product {
	out := make([]product, 0, len(s.Products))
	for _, p := range s.Products {
		out = append(out, product{p, judge(p)})
	}
	slices.SortStableFunc(out, func(a, b product) int { return cmp.Compare(a.rank(), b.rank()) })
	return out
}

// rank is the place of a product on the page of all, a number below 100. Those that need a person come first, then those that
// failed over, then the other levels. Within each the summary's urgency counts.
func (p product) rank() int {
	group, urgency := p.judgement.Level.place()+1, 0
	if p.is(summary.NeedsYou) {
		group = 0
	} else if p.failedOver() {
		group = 1
	}
	if p.Summary != nil {
		urgency = min(p.Summary.Urgency(), 9)
	}
	return 10*group + 9 - urgency
}

// First is the first sentence of what happened.
func (j judgement) First() string {
	first, _, _ := strings.Cut(j.What, ". ")
	return first
}

// judge puts a product's level and its cause into words.
func judge(p api.Product) judgement {
	v := p.Verdict
	j := judgement{Level: level{p.Level()}, Title: titleOf(v), What: v.Why, Do: p.Summarized().Do.Text}
	if v.Rule == topology.RuleHealthy && !j.is(summary.Healthy) {
		j.Title, j.What = causeBesideVerdict(p)
	}
	switch {
	case p.Open != nil && p.Waiting != "":
		j.Does = progress(*p.Open) + ", " + console.Waiting(p.Waiting, p.Underway)
	case p.Open != nil:
		j.Does = progress(*p.Open)
	case p.Would != "":
		j.Does = "failoverd " + p.Would
	case j.is(summary.NeedsYou) && v.Action != topology.None:
		j.Does = waitsOrRepairs(p)
	case j.is(summary.InProgress) && v.Action == topology.Wait:
		j.Does = "failoverd probes again at once"
	case j.is(summary.InProgress):
		j.Does = repairsNow
	}
	return j
}

func titleOf(v topology.Verdict) string {
	return cmp.Or(v.Row().Title, strings.ReplaceAll(string(v.Rule), "-", " "))
}

const repairsNow = "failoverd repairs it now"

// waitsOrRepairs says what failoverd does about the verdict of a product that needs a person, maybe for something else.
func waitsOrRepairs(p api.Product) string {
	switch v := p.Verdict; {
	case v.Action == topology.Failover && p.Rehearsed().Master().Obstacle == promote.ObstacleBrake:
		return "failoverd would fail over, but the brake holds: too many products failed at once, or somebody set it"
	case v.Action == topology.Alert || v.Row().BlocksFailover != "":
		return "failoverd waits for a person"
	case v.Action == topology.Wait:
		return ""
	}
	return repairsNow
}

// causeBesideVerdict says why a product is not healthy although its servers are.
func causeBesideVerdict(p api.Product) (title, what string) {
	answers := p.Summarized()
	switch {
	case p.Open != nil:
		return string(p.Open.Plan.Kind), p.Open.Plan.Why
	case answers.Writes.Answer == topology.No:
		return "writes do not work", p.Verdict.Why
	case answers.Lost.Answer == topology.Yes && answers.Do.Needed:
		return "writes were lost", p.Verdict.Why
	case answers.Writes.Answer != topology.Yes:
		return "writes are not confirmed", p.Verdict.Why
	case !p.Protected && p.Policy.Durability == topology.SemiSync:
		return "not protected", p.ProtectedWhy
	}
	outlooks := console.Readiness(p.Rehearsed(), p.Verdict)
	if i := slices.IndexFunc(outlooks, func(o console.Outlook) bool { return o.Answer == topology.No }); i >= 0 {
		return "not ready for a failure", outlooks[i].Text
	}
	if answers.Do.Needed {
		return "a task is open", p.Verdict.Why
	}
	return "readiness is unknown", p.Rehearsed().Worst().Why
}

// progress says how far a plan is.
func progress(open promote.Progress) string {
	steps := open.Steps()
	if open.Next >= len(steps) {
		return planTitle(open.Plan)
	}
	return fmt.Sprintf("%s: step %d of %d", planTitle(open.Plan), open.Next+1, len(steps))
}

// planTitle says what a plan is for.
func planTitle(plan promote.Plan) string {
	if plan.Kind.Promotes() {
		return string(plan.Kind) + " from " + plan.From + " to " + plan.Target
	}
	return strings.TrimSpace(plan.Purpose.Name(plan.Kind) + " " + plan.Target)
}

// modeOf is what failoverd may do to a product by itself, as a class and a word.
func modeOf(p api.Product) string {
	switch {
	case p.Pause != nil:
		return "paused"
	case p.Mode == topology.Auto:
		return "auto"
	}
	return "observed"
}
