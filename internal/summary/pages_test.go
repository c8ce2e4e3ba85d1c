package summary_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// paging returns the kinds of the problems that page.
func (s *shop) paging() (kinds []summary.ProblemKind) {
	for _, p := range s.summary().Problems {
		if p.Pages() {
			kinds = append(kinds, p.Kind)
		}
	}
	return kinds
}

func TestRestartsOfABrokenApplierAreNoProblemsOfTheirOwn(t *testing.T) {
	s := newShop(t, "healthy/all-well")
	s.seeAllWell()
	link := s.facts("d").Link
	link.SQL, link.SQLError = topology.Off, "Duplicate entry"
	assert.Empty(t, s.paging(), "the first restart may help")
	for _, backoffs := range [][]topology.Backoff{nil, {{Rule: topology.RuleApplierStopped, Server: "d"}}} {
		for _, lasting := range []bool{false, true} {
			s.c.Backoffs.Repairs = backoffs
			s.change = func(situation *summary.Situation) {
				situation.Failing = &promote.Failure{Kind: promote.Mend, Server: "d", Why: link.SQLError, Times: 1, Lasting: lasting}
				situation.Waiting = link.SQLError
			}
			assert.Equal(t, []summary.ProblemKind{summary.ProblemKind(topology.RuleReplicaBroken)}, s.paging())
			assert.Len(t, s.summary().Problems, 1)
		}
	}
}

func TestEffectPagesOnceItsCauseIsAcknowledged(t *testing.T) {
	s := newShop(t, "healthy/all-well")
	s.seeAllWell("d")
	s.change = func(situation *summary.Situation) { situation.Waiting = "d does not answer" }
	cause := summary.ProblemKind(topology.RuleServerMissing)
	assert.Equal(t, []summary.ProblemKind{cause}, s.paging())
	all := s.summary().Problems
	ack := all[slices.IndexFunc(all, summary.Problem.Pages)].Acknowledgement()
	ack.Until = s.now().Now.Add(time.Hour)
	s.do(journal.Command{Acknowledge: &journal.Acknowledge{Product: "shop", Own: []journal.Acknowledgement{ack}}})
	assert.Equal(t, []summary.ProblemKind{summary.PlanWaits}, s.paging())
}
