package summary

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/topology"
)

const commitsThrottled = ProblemKind(topology.RuleCommitsThrottled)

// explainByThrottle makes flow control the cause of requests that wait and of used-up connections, while it delays commits. The clients
// are then not at fault. A session whose locks the others wait for stays the cause.
func (e *examined) explainByThrottle(all Problems) Problems {
	master := e.Seen.Chain.Master()
	facts, _ := e.Seen.Facts(master)
	if facts == nil || facts.CommitDelay.Throttle() == 0 || e.blind || e.moving || e.blockerAt(master) != nil {
		return all
	}
	crowded := facts.ConnectionsFull || e.Seen.Overloaded() != ""
	caused := func(p Problem) bool {
		waits := p.Kind == ApplicationFails && (crowded || e.applicationOnlyWaits())
		return p.Acknowledged == nil && (waits || p.Kind == WritesStopped && crowded)
	}
	if !slices.ContainsFunc(all, caused) {
		return all
	}
	if len(all.Of(commitsThrottled)) == 0 {
		candidate, _ := e.Seen.Chain.At(topology.Candidate)
		all = append(all, Problem{Kind: commitsThrottled, Subject: candidate.Name,
			Text: fmt.Sprintf("Requests back up at %s, because flow control delays each commit by %s for candidate %s.", master,
				console.Took(facts.CommitDelay.Throttle().Milliseconds()), candidate.Name),
			Remedy: commandTask("inventory", "Remove maxApplyLag from the inventory that %s prints, and apply it.")})
	}
	for i, p := range all {
		switch {
		case p.Kind == commitsThrottled:
			all[i].Level, all[i].Felt = NeedsYou, true
		case caused(p):
			all[i].Cause, all[i].Remedy = commitsThrottled, Task{}
		}
	}
	return all
}
