package panel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// level says how much a product needs a person, the worst first.
type level int

const (
	needsYou level = iota
	acting
	atRisk
	unknown // no leader has judged it
	healthy
)

// Class is the level's class in the styles.
func (l level) Class() string { return []string{"needs", "acting", "risk", "unknown", "healthy"}[l] }

// Word is the level as people read it.
func (l level) Word() string {
	return []string{"Needs you", "In progress", "At risk", "Unknown", "Healthy"}[l]
}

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

// worstFirst are all products, by rank and then by name.
func worstFirst(s api.Status) []product {
	out := make([]product, 0, len(s.Products))
	for _, p := range s.Products {
		out = append(out, product{p, judge(p, s.Brake)})
	}
	slices.SortStableFunc(out, func(a, b product) int { return cmp.Compare(a.rank(), b.rank()) })
	return out
}

// rank is the place of a product on the page of all, a number below 100. Those that need a person come first, then those that
// failed over, then the other levels. Within each the summary's urgency counts.
func (p product) rank() int {
	group, urgency := int(p.Level)+1, 0
	if p.Level == needsYou {
		group = 0
	} else if p.failedOver() {
		group = 1
	}
	if p.Summary != nil {
		urgency = min(p.Summary.Urgency(), 9)
	}
	return 10*group + 9 - urgency
}

// First is the first sentence of what happened, and Rest the others.
func (j judgement) First() string {
	first, _, _ := strings.Cut(j.What, ". ")
	return first
}

// Rest often says what else may be done.
func (j judgement) Rest() string {
	_, rest, _ := strings.Cut(j.What, ". ")
	return rest
}

// judge says how much a product needs a person, and why.
func judge(p api.Product, brake api.Brake) judgement {
	v := p.Verdict
	title := cmp.Or(v.Row().Title, strings.ReplaceAll(string(v.Rule), "-", " "))
	j := judgement{Level: healthy, Title: title, What: v.Why, Do: v.Advice(p.Name)}
	held := brake.Holds && v.Action == topology.Failover && p.Open == nil && p.Pause == nil && p.Mode == topology.Auto
	switch {
	case p.Open != nil:
		j.Level, j.Does = acting, progress(*p.Open)
		if v.Action == topology.None {
			j.Title, j.What = string(p.Open.Plan.Kind), p.Open.Plan.Why
		}
		if p.Waiting != "" {
			j.Does += ", " + console.Waiting(p.Waiting, p.Underway)
			if !p.Underway {
				j.Level = needsYou
			}
		}
	case held:
		j.Level, j.Does = needsYou, "failoverd would fail over, but the brake holds: too many products failed at once, or somebody set it"
		j.Do = `Find out what they have in common. "failoverd failover ` + p.Name + ` --reason TEXT" does it by hand.`
	case p.Would != "":
		j.Level, j.Does = needsYou, "failoverd "+p.Would
	case v.Action == topology.Alert || v.Row().BlocksFailover != "":
		j.Level, j.Does = needsYou, "failoverd waits for a person"
	case v.Row().Name == "" && v.Action == topology.None:
		j.Level = unknown
	case v.Rule == topology.RuleProtectionUnproved:
		j.Level, j.Title = atRisk, "not protected"
	case v.Action == topology.Wait:
		j.Level, j.Does = acting, "failoverd probes again at once"
	case v.Action != topology.None:
		j.Level, j.Does = acting, "failoverd repairs it now"
	case p.NoFailover != "":
		j.Level, j.Title, j.What = atRisk, "no failover possible", "if the master died now, nobody could be promoted: "+p.NoFailover
	case !p.Protected && p.Policy.Durability == topology.SemiSync:
		j.Level, j.Title, j.What = atRisk, "not protected", p.ProtectedWhy
	}
	if len(p.Also) > 0 || p.WritesStalled {
		j.Level = needsYou
	}
	if s := p.Summary; s != nil && j.Level >= atRisk && j.Level != unknown { // the level never contradicts the answers beside it
		switch {
		case s.Writes.Answer == topology.No:
			j.Level, j.Title = needsYou, "writes do not work"
		case s.Lost.Answer == topology.Yes && s.Do.Needed:
			j.Level, j.Title = needsYou, "writes were lost"
		case s.Writes.Answer != topology.Yes && j.Level == healthy:
			j.Level, j.Title = unknown, "writes are not confirmed"
		}
	}
	return j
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
