package panel

import (
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/promote"
)

// planView is the data of the progress display of a running plan, a multi-step operation such as a failover.
type planView struct {
	// Open is false if no plan is running.
	Open           bool
	ID             uint64
	Title, Why, By string
	Waiting        string // why the plan makes no progress, or empty
	Undoing        bool   // true while the plan is rolled back, for the reason AbortWhy
	AbortWhy       string
	Steps          []stepView
}

// stepView is one step of a plan as a page shows it.
type stepView struct {
	// State is done, skipped, now or later.
	State string
	// Meaning describes the step in plain words, and Name is its name in the logs.
	Meaning, Name string
	// Took is the step's duration in milliseconds, or -1 if it has not ended. Note describes its result.
	Took int64
	Note string
	// Final is true for the point of no return: from this step on, the plan is not rolled back.
	Final bool
}

// newPlanView builds the progress display of the running operation open, which may be nil. waiting is what its current step waits for, or
// "". underway is true if that step is making progress.
func newPlanView(open *promote.Progress, waiting string, underway bool) planView {
	if open == nil {
		return planView{}
	}
	out := planView{Open: true, ID: open.Plan.ID, Title: open.Plan.Title(), Why: open.Plan.Why, By: open.Plan.Actor,
		Undoing: open.Undoing, AbortWhy: open.AbortWhy, Steps: newStepViews(*open)}
	if waiting != "" {
		out.Waiting = console.Waiting(waiting, underway)
	}
	return out
}

// newStepViews returns the steps of a plan, each with its state: done, skipped, running or pending.
func newStepViews(p promote.Progress) []stepView {
	var out []stepView
	done := p.Notes // of all steps that are over, those that are taken back later included
	for i, s := range p.Steps() {
		one := stepView{State: "later", Meaning: console.DescribeStep(s.String()), Name: s.String(), Took: -1, Final: !p.Undoing &&
			p.Plan.Kind.Promotes() && i == p.Plan.Commit}
		if at := i + len(done) - p.Next; i < p.Next && at >= 0 && at < len(done) {
			one.State, one.Took, one.Note = "done", done[at].Ms, done[at].Text
			if done[at].Failed {
				one.State = "skipped"
			}
		} else if i == p.Next && p.Plan.ID != 0 {
			one.State = "now"
		}
		out = append(out, one)
	}
	return out
}
