package promote

import (
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// A stop is delayed by 20 s at most. The target first catches up while writes go on. What is left then, it executes behind a read-only
// master: writes would wait for that in a failover too.
const (
	stopCatchUpTime = topology.Duration(11 * time.Second)
	stopClosedTime  = topology.Duration(7 * time.Second)
)

// ForHandOver is ForStop for a server that stops whatever the answer is. If a master's switchover fails, a failover to that equal server
// follows. So the switchover ends the sessions that the failover or the stop would end, and waits for nothing that it can do without.
func ForHandOver(c topology.Case, name, actor string) (*Plan, error) {
	plan, err := ForStop(withoutReadLocks(c), name, actor)
	if server, _ := c.Chain.Server(name); plan == nil && server.Relaxed != "" { // else its next start would be doubted
		return &Plan{Product: c.Chain.Product, Kind: Protect, Epoch: c.Chain.Epoch, Rule: topology.RuleOperator, Actor: actor, Target: name,
			Why: name + " is being stopped, and has skipped syncs to catch up", Steps: []Step{{Goal: Durable, Server: name}}, Commit: 1}, nil
	}
	if plan == nil || plan.Kind != Switchover {
		return plan, err
	}
	var steps []Step
	for i, step := range plan.Steps[:plan.Commit] {
		switch {
		case step.Goal == Closed:
			step.Within = stopClosedTime
		case step.Goal == CaughtUp && plan.Steps[i+1].Goal == Closed:
			step.Within = stopCatchUpTime
		case step.Goal == CaughtUp, step.Goal == Received:
			continue
		case step.Source == plan.Target: // a failover would not attach its acker either
			step.Lenient = true
		}
		steps = append(steps, step)
	}
	plan.Steps, plan.Commit = append(steps, plan.Steps[plan.Commit:]...), len(steps)
	return plan, nil
}

// withoutReadLocks returns the case as it is once the sessions that hold a read lock have been ended.
func withoutReadLocks(c topology.Case) topology.Case {
	c.Views = slices.Clone(c.Views)
	for i, v := range c.Views {
		c.Views[i].Sightings = maps.Clone(v.Sightings)
		for name, s := range v.Sightings {
			if s.Facts != nil && s.Facts.WritesHeldBy != "" {
				facts := *s.Facts
				facts.WritesHeldBy, s.Facts = "", &facts
				c.Views[i].Sightings[name] = s
			}
		}
	}
	return c
}
