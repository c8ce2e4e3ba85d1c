package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// Package promote may import neither the cluster nor the watcher, and so has copies of their timeouts.
func TestReadinessAssumesTheTimeoutsThatWatchersHave(t *testing.T) {
	var c topology.Case
	rulecase.Read(t, "healthy/all-well", &c)
	// A watcher with the master's name is lost with it.
	detection := func(leader, follower string, open *promote.Progress) time.Duration {
		return promote.Rehearse(c.Assess(), promote.Conditions{Open: open, Watchers: []promote.Watcher{
			{ID: leader, Leads: true, Stores: topology.Yes}, {ID: follower, Stores: topology.Yes}, {ID: "w3", Stores: topology.Yes},
		}}).Master().Detection.Std()
	}
	usual, followerLost := detection("w1", "w2", nil), detection("w1", "a", nil)
	assert.Equal(t, 2*watcher.AnswerTimeout, followerLost-usual)
	assert.Equal(t, probe.StatusProbeInterval, detection("w1", "w2", &promote.Progress{})-usual)

	election, timing := detection("a", "w2", nil)-followerLost, cluster.DefaultTiming()
	assert.GreaterOrEqual(t, election, 2*timing.Heartbeat, "a follower may wait that long before it stands")
	assert.LessOrEqual(t, election, 2*timing.Heartbeat+timing.Election, "the vote is over by then")
}
