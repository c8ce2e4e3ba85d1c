package watcher

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestFailoverKeepsItsTargetOnlyWhileItsApplierAdvances(t *testing.T) {
	for _, advances := range []bool{true, false} {
		env := &stillLife{c: caseOf(t, "master-dead/refused-and-lost-by-its-replicas"), clock: time.Now()}
		target, _ := env.c.Chain.At(topology.Candidate)
		master, _ := env.c.Chain.At(topology.Master)
		upTo := func(n int) gtidset.Set { return gtidset.Must(fmt.Sprintf("%s:1-%d", master.UUID, n)) }
		m := NewController("shop", env, func(Event) {})
		m.failedSince, m.drained = env.c.Now, map[string]gtidset.Set{}
		executed := 10
		for range 3 {
			if env.c.Now = env.c.Now.Add(failoverTargetTimeout); advances {
				executed++
			}
			for _, v := range env.c.Views {
				if f := v.Sightings[target.Name].Facts; f != nil {
					f.Executed = upTo(executed)
				}
			}
			m.backOffStuckTarget(env.c.Assess(), promote.Plan{Kind: promote.Failover, From: master.Name, Target: target.Name})
		}
		_, givenUp := m.backoffs.failedTargets[target.Name]
		assert.Equal(t, !advances, givenUp, "advances: %v", advances)
	}
}
