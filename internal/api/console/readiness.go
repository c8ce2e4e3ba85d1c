package console

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// HostLossEffect describes what the loss of one host would do to writes.
type HostLossEffect struct {
	Answer   topology.Answer // whether writes would return by themselves
	OfMaster bool            // the lost host is the master's, not an acker's
	// Text describes the effect, without a full stop.
	Text string
}

// DescribeReadiness describes the effect of losing the master's host, then that of losing each acker's host. It returns nil if the master
// is already lost.
func DescribeReadiness(ready promote.Readiness, v topology.Verdict) (out []HostLossEffect) {
	if v.Action == topology.Failover || v.Row().BlocksFailover != "" {
		return nil
	}
	for i, r := range ready {
		text := describeSemiSyncLoss(r)
		if i == 0 {
			text = describeMasterLoss(r)
		}
		out = append(out, HostLossEffect{Answer: r.Answer, OfMaster: i == 0, Text: text})
	}
	return out
}

// describeMasterLoss says whether and how soon writes would return after the simulated loss of the master's host.
func describeMasterLoss(r promote.Rehearsal) string {
	switch {
	case r.Answer == topology.Yes:
		return fmt.Sprintf("a failover now would take %s; noticing a lost host takes %s more", RoughDuration(r.Repair.Std().Milliseconds()),
			RoughDuration(r.Detection.Std().Milliseconds()))
	case r.Answer != topology.No:
		return "whether a failover would work is unknown: " + r.Why
	case r.Obstacle == promote.ObstacleNoAcker:
		return "writes would not return after a failover: " + r.Why
	}
	return "No automatic failover: " + r.Why
}

// describeSemiSyncLoss says whether and how soon writes would return after the simulated loss of an acker's host.
func describeSemiSyncLoss(r promote.Rehearsal) string {
	lost := "without the host of semi-sync replica " + r.Server
	switch stop := r.Detection + r.Repair; {
	case r.Answer == topology.Yes && stop == 0:
		return lost + ", writes would go on"
	case r.Answer == topology.Yes:
		return lost + ", writes would stop for " + RoughDuration(stop.Std().Milliseconds())
	case r.Answer == topology.No:
		return lost + ", writes would not return by themselves: " + r.Why
	}
	return "whether writes would return " + lost + " is unknown: " + r.Why
}
