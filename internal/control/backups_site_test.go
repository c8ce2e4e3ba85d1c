package control

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestStandbyTakesSnapshotsExceptWhileItsRoleChanges(t *testing.T) {
	var c topology.Case
	rulecase.Read(t, "healthy/standby-with-a-flush", &c)
	p, replica := journal.Product{Chain: c.Chain}, c.Chain.Servers[1]
	orders := instructionsFor(p, replica, 0)
	assert.True(t, orders.Standby)
	assert.Empty(t, orders.Wait)
	assert.False(t, orders.Empty.Empty(), "the FLUSH makes no snapshot diverged")
	p.Open = &promote.Progress{Plan: promote.Plan{Kind: promote.SiteChange, Purpose: promote.RejoinsPeer, Site: c.Chain.Site}}
	assert.NotEmpty(t, instructionsFor(p, replica, 0).Wait)
}
