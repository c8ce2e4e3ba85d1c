package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// stopCheckTimeout limits each look at the heirs of a master that stops. What is not read by then stays as it was last known.
const stopCheckTimeout = 2 * time.Second

// recordStop stores which heirs are not known to be equal to the master that stops, so that no failover goes to one of them, and returns
// live with that record. It stores nothing for a chain of equal servers, a replica, or a master that has failed already.
func (h *handOver) recordStop(ctx context.Context, live topology.Case) (topology.Case, error) {
	seen := live.Assess()
	if live.Chain.Master() != h.server || seen.Missed(h.server) { // an earlier record stands
		return live, nil
	}
	stop := seen.MasterStop(h.unequal)
	if sameStop(stop, live.Chain.Stop) {
		return live, nil
	}
	live.Chain.Stop = stop
	record := &journal.SetMasterStop{Product: h.product, Epoch: live.Chain.Epoch, Stop: stop}
	err := h.runner.Commit(ctx, h.by, journal.Command{MasterStop: record})
	if errors.Is(err, journal.ErrStale) { // it is the master no more
		return live, nil
	}
	return live, err
}

// sameStop reports whether two records, which may be nil, say the same of one stop.
func sameStop(a, b *topology.MasterStop) bool {
	if a == nil || b == nil {
		return a == b
	}
	together := a.Process == b.Process && (a.Uptime-b.Uptime).Std().Abs() < HandOverTimeout/2
	return together && maps.Equal(a.Unequal, b.Unequal)
}

// withFreshSettings returns live with the present variables and option files, if some server is known to give other results than the
// master. A person may just have changed either.
func (h *handOver) withFreshSettings(ctx context.Context, live topology.Case) topology.Case {
	if live.Chain.Master() != h.server || !differsInResults(live.Assess()) {
		return live
	}
	ctx, cancel := context.WithTimeout(ctx, stopCheckTimeout)
	defer cancel()
	live = h.withPresentSettings(ctx, live)
	live.Chain.GivenUp = h.Settings.RecordGivenUp(ctx, live.Assess())
	return live
}

// recordStopAnew is recordStop after a failed switchover. That reads the variables, and may have seen a difference before the probes.
func (h *handOver) recordStopAnew(ctx context.Context) error {
	live, err := h.probe(ctx)
	if err != nil || live.Chain.Master() != h.server {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, stopCheckTimeout)
	defer cancel()
	_, examined := h.doctor.Examine(limited, live.Chain)
	_, err = h.recordStop(ctx, withExamined(live.Case, examined))
	return err
}

// checkHeir compares the definitions and accounts of the plan's target with the master's again, as a person's switchover does. It does so
// once for each heir, and reports whether the plan may go on.
func (h *handOver) checkHeir(ctx context.Context, live topology.Case, plan *promote.Plan) bool {
	_, compared := h.unequal[plan.Target]
	toHeir := plan.Kind == promote.Switchover || plan.Kind == promote.Raise
	if compared || !toHeir || h.verifier == nil {
		return true
	}
	h.unequal[plan.Target] = ""
	ctx, cancel := context.WithTimeout(ctx, stopCheckTimeout)
	defer cancel()
	err := h.verifier.CompareDefinitions(ctx, live.Assess(), plan.Target)
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	h.unequal[plan.Target] = fmt.Sprintf("%s is not known to have the definitions and accounts of %s", plan.Target, h.server)
	return false
}
