package watcher

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// raiseAcksBackoff has the delays for raising the number of semi-sync acknowledgements that a master waits for.
var raiseAcksBackoff = retry.Backoff{First: 5 * time.Second, Max: time.Minute}

const (
	// reconnectBackoff is the minimum time between forced reconnects of ackers, so that a large transaction can get through.
	reconnectBackoff = 10 * time.Minute
	// ackerSwapBackoff is how long no other acker is tried after a swap for a faster one did not help.
	ackerSwapBackoff = time.Minute
)

// backoff records until when a failed action is not retried.
type backoff struct {
	until time.Time
	pause time.Duration // the length of this delay, from which the next one grows
}

// backoffs holds a controller's retry delays for repairs, failover targets and ackers.
type backoffs struct {
	repairs map[topology.Backoff]failedRepair
	// These maps are keyed by server name. In order: servers that could not be promoted, masters that wait for fewer acknowledgements,
	// replicas whose SQL thread keeps failing, and masters whose ackers were just reconnected or swapped for a faster one.
	failedTargets, acksLowered, failingAppliers, ackersReconnected, ackerTried map[string]backoff
}

func newBackoffs() backoffs {
	return backoffs{map[topology.Backoff]failedRepair{},
		map[string]backoff{}, map[string]backoff{}, map[string]backoff{}, map[string]backoff{}, map[string]backoff{}}
}

// activeAt returns all backoffs that are in force.
func (b backoffs) activeAt(now time.Time) topology.Backoffs {
	all := b.findingsAt(now)
	all.FailedTargets, all.AcksLowered = activeKeys(b.failedTargets, now), activeKeys(b.acksLowered, now)
	for repair, r := range b.repairs {
		if now.Before(r.Retry) {
			all.Repairs = append(all.Repairs, repair)
		}
	}
	return all
}

// findingsAt returns the backoffs in force that describe a server's state, without those that delay a repair. Given only these, the
// failover rules still report a fault whose repair is waiting for its retry.
func (b backoffs) findingsAt(now time.Time) topology.Backoffs {
	return topology.Backoffs{FailingAppliers: activeKeys(b.failingAppliers, now), AckersReconnected: activeKeys(b.ackersReconnected, now),
		AckerTried: activeKeys(b.ackerTried, now)}
}

// activeKeys returns the keys whose backoff has not ended, in no order.
func activeKeys(all map[string]backoff, now time.Time) (keys []string) {
	for key, b := range all {
		if now.Before(b.until) {
			keys = append(keys, key)
		}
	}
	return keys
}

// backOffAccepted starts the backoffs that keep a just-accepted repair of the ackers from being repeated or undone at once.
func (m *Controller) backOffAccepted(plan promote.Plan, chain topology.Chain) {
	switch master := chain.Master(); plan.Rule {
	case topology.RuleAckersStuck:
		m.backoffs.ackersReconnected[master] = backoff{until: m.env.Now().Add(reconnectBackoff)}
	case topology.RuleAckerSlow:
		m.backoffs.ackerTried[master] = backoff{until: m.env.Now().Add(ackerSwapBackoff)}
	case topology.RuleAckersLost:
		delete(m.backoffs.ackerTried, master)
		if slices.ContainsFunc(plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Acks && s.Need < chain.AcksNeeded() }) {
			m.backOffRaisingAcks(master)
		}
	}
}

// backOffRaisingAcks delays raising the master's semi-sync acknowledgement count again. The delay doubles if it recurs soon.
func (m *Controller) backOffRaisingAcks(master string) {
	now, last := m.env.Now(), m.backoffs.acksLowered[master]
	pause := raiseAcksBackoff.First
	if now.Sub(last.until).Abs() < raiseAcksBackoff.Max {
		pause = raiseAcksBackoff.Next(last.pause)
	}
	m.backoffs.acksLowered[master] = backoff{until: now.Add(pause), pause: pause}
}
