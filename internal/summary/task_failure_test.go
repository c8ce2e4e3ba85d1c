package summary_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
)

func TestRepairThatKeepsFailingIsATaskWithMySQLsReason(t *testing.T) {
	s := newShop(t, "healthy/all-well")
	failure := promote.Failure{Kind: promote.Mend, Server: "c", Why: "error 1236 (100% purged)", Times: 2}
	s.change = func(situation *summary.Situation) { situation.Failing = &failure }
	assert.False(t, s.summary().Do.Needed, "a lock or a restart may be the cause")

	failure.Times, failure.Lasting = 5, true
	do := s.summary().Do
	assert.True(t, do.Needed)
	assert.Equal(t, `Remove the cause: "failoverd doctor shop" checks the servers.`, do.Text)
	assert.Equal(t, "A repair at c has failed 5 times.", s.summary().Problems[0].Text)
	assert.Equal(t, "error 1236 (100% purged)", s.summary().Problems[0].Detail)

	for running, needed := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
		s.change = func(situation *summary.Situation) {
			product := *situation.Product
			product.Open = &promote.Progress{Plan: promote.Plan{Kind: promote.Mend, Steps: make([]promote.Step, 1)}}
			product.OpenedAt, situation.Product, situation.Failing = situation.Seen.Now.Add(-running), &product, &failure
		}
		assert.Equal(t, needed, s.summary().Do.Needed, "the next try has run for %s", running)
	}
}
