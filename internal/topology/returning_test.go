package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestReturningCandidateTakesNoDutyBeforeItHasCaughtUp(t *testing.T) {
	behind := func(names string) change {
		return at(names, func(f *Facts) { f.Link.Behind = Duration(10 * time.Second) })
	}
	unapplied := at("b", func(f *Facts) { f.Link.Received = f.Link.Received.Union(gtidset.Span(uuidOf(9), 1, 2000)) })
	for _, name := range []string{"ackers-astray/candidate-is-back", "ackers-astray/silent-acker-is-back"} {
		hasDuties := func(changes ...change) (acks, paced bool) {
			c := caseOf(t, name)
			c.Chain.Policy.MaxApplyLag = Duration(2 * time.Second)
			together(changes...)(&c)
			p := c.Assess()
			candidate, _ := p.PacedCandidate()
			change := p.policyChange()
			return len(change.Grow)+len(change.Drop) > 0, candidate != nil
		}
		for what, c := range map[string]struct {
			change change
			want   bool
		}{
			"it has caught up":       {together(), true},
			"it is seconds behind":   {behind("b"), false},
			"it has much to execute": {unapplied, false},
			"the others are behind":  {behind("bcd"), true},
		} {
			acks, paced := hasDuties(c.change)
			assert.Equal(t, []bool{c.want, c.want}, []bool{acks, paced}, "%s: %s", name, what)
		}
	}
}

func TestFlowControlStillPacesACandidateThatAcknowledges(t *testing.T) {
	p := changed(t, at("b", func(f *Facts) { f.Link.Behind = Duration(10 * time.Second) }),
		func(c *Case) { c.Chain.Policy.MaxApplyLag = Duration(2 * time.Second) })
	candidate, _ := p.PacedCandidate()
	assert.NotNil(t, candidate)
}
