package watcher

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestStateMachineAssignsPlanIDs(t *testing.T) {
	m := newMachine(func(journal.Head) {}, func(journal.Command) {})
	chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), Servers: []topology.Server{
		{Name: "a", Host: "10.0.0.1", Port: 3306, Seat: topology.Master}, {Name: "b", Host: "10.0.0.2", Port: 3306, Seat: topology.Candidate}}}
	plan := journal.Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Mend, Epoch: 1, Commit: 1,
		Steps: []promote.Step{{Goal: promote.Published}}}}
	done := journal.Command{Done: &journal.StepDone{Product: "shop", Plan: 1}}
	for i, tt := range []struct {
		command journal.Command
		want    any
	}{{journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}}, nil}, {plan, uint64(1)}, {done, nil},
		{plan, uint64(2)}} {
		assert.Equal(t, tt.want, m.Apply(uint64(i+1), tt.command.Encode()), "command %d", i+1)
	}
	assert.ErrorIs(t, m.Apply(9, plan.Encode()).(error), journal.ErrStale)
}
