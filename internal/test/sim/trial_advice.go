package sim

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	controlsvc "github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

const (
	// mostAdvice is how many commands a person runs in a row before status must have nothing more to advise.
	mostAdvice = 5
	// helpsWithin is how long an advised command may take to have its effect, besides the backlog of the appliers.
	helpsWithin = time.Minute
)

// obey runs what status advises, one command after the other. Each must be accepted and have its effect. If writes stood, they must
// return in the end, unless status then asks for work at a server.
func (t *trial) obey(p api.Product) {
	w, stood := t.w, t.client.stood() > factsAge
	var run []string
	for p.Summary.Do.Request != nil {
		r := *p.Summary.Do.Request
		if run = append(run, r.Command()); len(run) > mostAdvice {
			t.fail("status advises one command after the other: %q", run)
			return
		}
		w.say("advice: %s", r.Command())
		w.stats.Trials.Advice++
		dated := w.now-w.oracle.changedAt < probe.StatusProbeInterval+watcher.ExchangeEvery // its facts may be from before a plan's last step
		if err := t.ask(r); err != nil {
			if !dated {
				t.fail("status advised %q, which is refused: %v", r.Command(), err)
			}
			return
		}
		if r.AcceptLoss {
			return
		}
		var helped bool
		if p, helped = t.effectOf(r, p.Epoch); !helped {
			t.fail("status advised %q, which has not helped in %s: %s", r.Command(), helpsWithin, w.state())
			return
		}
	}
	if run == nil || !stood || t.returns(soon) {
		return
	}
	if p, ok := t.read(); ok && !p.Summary.Do.Needed && !t.returns(helpsWithin) {
		t.fail("writes stand after %q, and status asks for nothing more: %s", run, w.state())
	}
}

// effectOf waits until the request has had its effect and status no longer advises it, and returns the status then.
func (t *trial) effectOf(r promote.Request, epoch uint64) (api.Product, bool) {
	w := t.w
	for until := w.now + helpsWithin + w.backlog(); w.now < until; {
		t.wait(time.Second)
		p, ok := w.status()
		if !ok || p.Open != nil && p.Open.Plan.Rule == topology.RuleOperator {
			continue
		}
		promotes := r.Verb == promote.VerbFailover || r.Verb == promote.VerbSwitchover
		if again := p.Summary.Do.Request; (again == nil || *again != r) && (!promotes || p.Epoch > epoch) {
			return p, true
		}
	}
	return api.Product{}, false
}

// backlog is how long the slowest applier needs for all that the master has.
func (w *World) backlog() (longest time.Duration) {
	for _, s := range w.servers {
		lacks := w.masterNow().logged.gtids(vec{}).Minus(s.executed.gtids(vec{})).Count()
		longest = max(longest, time.Duration(lacks)*s.applyTakes)
	}
	return longest
}

// ask sends the request to the leader, and waits for the reply.
func (t *trial) ask(r promote.Request) (result error) {
	ticket := t.p.ticket()
	send(t.w, webNode, soon, func(ctx context.Context, x *simWatcher) (api.PlanReply, error) { return call(ctx, x.service, r) },
		func(_ api.PlanReply, err error) {
			result = err
			t.p.wake(ticket)
		})
	t.p.pause()
	return result
}

// call is what the command line makes of a request. One that accepts a loss of data is a person's decision, and is only a dry run.
func call(ctx context.Context, s *controlsvc.Service, r promote.Request) (none api.PlanReply, err error) {
	const why = "status advised it"
	by := requests.Caller{Actor: "operator"}
	switch r.Verb {
	case promote.VerbFailover:
		return s.Failover(ctx, by, r.Product, api.FailoverRequest{To: r.Server, Reason: why, AcceptDataLoss: r.AcceptLoss, DryRun: r.AcceptLoss})
	case promote.VerbSwitchover:
		return s.Switchover(ctx, by, r.Product, api.SwitchoverRequest{To: r.Server})
	case promote.VerbMarkDead:
		return s.Dead(ctx, by, r.Product, api.DeadRequest{Server: r.Server, Reason: why})
	case promote.VerbRebuild:
		return s.Rebuild(ctx, by, r.Product, api.RebuildRequest{Server: r.Server, Reason: why, AcceptDataLoss: r.AcceptLoss,
			DryRun: r.AcceptLoss})
	case promote.VerbMakeCandidate:
		return s.Raise(ctx, by, r.Product, api.RaiseRequest{Server: r.Server})
	case promote.VerbMaintenance, promote.VerbEndMaintenance:
		return s.Maintenance(ctx, by, r.Product, api.MaintenanceRequest{Server: r.Server, Reason: why, End: r.Verb == promote.VerbEndMaintenance})
	case promote.VerbModeAuto:
		return none, s.SetMode(ctx, by, r.Product, api.ModeRequest{Mode: topology.Auto})
	case promote.VerbResume:
		_, err := s.Resume(ctx, by, r.Product)
		return none, err
	case promote.VerbBrakeWatch:
		return none, s.SetBrake(ctx, by, api.BrakeRequest{Mode: journal.BrakeWatch})
	case promote.VerbBrakeOff:
		return none, s.SetBrake(ctx, by, api.BrakeRequest{Mode: journal.BrakeOff, Reason: why, For: "10m"})
	}
	panic("sim: there is no verb " + r.Verb)
}

// Adopt implements control.Doctor.
func (*backend) Adopt(context.Context, string, string) (topology.Chain, []api.Finding, error) {
	return topology.Chain{}, nil, errors.ErrUnsupported
}

// Examine implements control.Doctor. No server here has a table that CLONE leaves out.
func (*backend) Examine(context.Context, topology.Chain) ([]api.Finding, map[string]topology.Facts) {
	return nil, nil
}

// ChangedRows implements control.Doctor.
func (*backend) ChangedRows(context.Context, topology.Server, gtidset.Set) ([]string, error) {
	return nil, errors.ErrUnsupported
}
