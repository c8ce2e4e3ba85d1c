package incident

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
)

const (
	// taskDelay is how long a product must need an operator before a general notification is sent, if no more specific one covers it.
	taskDelay = 5 * time.Minute
	// maxSeparateTasks is the most products that get separate notifications. More than that probably share a cause, and get one together.
	maxSeparateTasks = 5
)

// openTaskConditions returns a condition for each product that needs an operator, so that no cause goes unreported. A product that a
// condition in others already reports opens no second incident.
func openTaskConditions(s *journal.State, seen Observation, others []condition) (out []condition) {
	told := map[string]bool{}
	for _, c := range others {
		told[c.product] = told[c.product] || !c.kind.Planned()
	}
	var untold []string
	for _, name := range s.Names() {
		chain := seen.Chains[name]
		if chain.Level != summary.NeedsYou {
			continue
		}
		covered := told[name] || told[""] || isFailoverDue(chain.Verdict)
		if !covered {
			untold = append(untold, name)
		}
		out = append(out, condition{about: fmt.Sprintf("%s/%s/task", name, Attention), kind: Attention, product: name, minor: true,
			covered: covered, lasts: taskDelay, message: journal.Message{Subject: name + " needs you", Happened: "A task is open."}})
	}
	if len(untold) <= maxSeparateTasks {
		return out
	}
	for i := range out {
		out[i].covered = true
	}
	return slices.Insert(out, 0, condition{about: "products/task", kind: Attention, minor: true, lasts: taskDelay,
		message: journal.Message{Subject: fmt.Sprintf("%d products need you", len(untold)),
			Happened: "A task is open at " + shortList(untold) + ".",
			Do:       "`failoverd status --attention` says what to do."}})
}
