package console

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestEveryKindOfPlanStepHasADescription(t *testing.T) {
	for _, g := range reach.Goals {
		line := promote.Step{Goal: g.Goal, Server: "db1", Source: "db2", Others: []string{"db3"}, Need: 1, Standing: topology.In}.String()
		assert.NotEqual(t, line, DescribeStep(line))
	}
}

func TestStepDescriptionNamesItsServers(t *testing.T) {
	two := []string{"db3", "db4"}
	for want, step := range map[string]promote.Step{
		"db2 gets what it lacks from db3, db4":         {Goal: promote.Fed, Server: "db2", Others: two, Ackers: []string{"db2"}, Need: 1},
		"db2 gets what other replicas received":        {Goal: promote.Fed, Server: "db2", Ackers: []string{"db2"}, Need: 1},
		"db-4.eu replicates from db_2":                 {Goal: promote.Following, Server: "db-4.eu", Source: "db_2"},
		"SOURCE catches up with SERVER":                {Goal: promote.CaughtUp, Server: "SOURCE", Source: "SERVER"},
		"db3, db4 may acknowledge commits":             {Goal: promote.Ackers, Others: two, Need: 1},
		"no replica may acknowledge commits":           {Goal: promote.Ackers},
		"each commit at db1 waits for 2 of its ackers": {Goal: promote.Acks, Server: "db1", Need: 2},
		"db1 waits for no acknowledgement":             {Goal: promote.Acks, Server: "db1"},
		"db3 replicates with a delay of 3600 s":        {Goal: promote.Delayed, Server: "db3", Need: 3600},
		"db3 is quarantined":                           {Goal: promote.Standing, Server: "db3", Standing: topology.Quarantined},
		"web servers learn the new state":              {Goal: promote.Published},
		"unheard-of db1":                               {Goal: "unheard-of", Server: "db1"},
	} {
		assert.Equal(t, want, DescribeStep(step.String()))
	}
}

func TestWaitingTextNamesServerAndCause(t *testing.T) {
	step := fmt.Errorf("cloned db1 with db4: %w", fmt.Errorf("db1 clones from 10.0.0.4:3306, FILE COPY 34%%: %w", topology.ErrUnderway))
	assert.Equal(t, "db1 clones from 10.0.0.4:3306, FILE COPY 34%", Waiting(step.Error(), false), "as a watcher of the first release says it")
	assert.Equal(t, "a copy that takes its time", Waiting("a copy that takes its time", true))
	assert.Equal(t, "waiting: db2: connection refused", Waiting("drained db2: connection refused", false))
	assert.Equal(t, "waiting: db3 is down: no route", Waiting("db3 is down: no route", false))
}

func TestMessageOfFailedStepStartsWithTheCause(t *testing.T) {
	assert.Equal(t, "db3 does not answer (step: db2 gets what it lacks from db3, db4)",
		StepFailure("fed db2 {db3,db4}, 1 of {db2}: db3 does not answer"))
	assert.Equal(t, "no step: no answer", StepFailure("no step: no answer"))
}
