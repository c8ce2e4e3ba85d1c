package sim

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// rollingTimeout is short, so that a world in which a server stays away comes to an end.
const rollingTimeout = topology.Duration(15 * time.Second)

// rollingRestart is an operator who begins a rolling restart, and resumes it a few times when it has stopped. Some cancel it.
func rollingRestart(w *World) func() {
	for _, s := range w.servers {
		s.reportRestart(api.RestartReport{})
	}
	w.askRolling(6)
	if !w.alone && w.chance(4) {
		w.after(w.between(0, 15*time.Second), func() {
			send(w, webNode, guardTimeout, func(ctx context.Context, x *simWatcher) (any, error) {
				return nil, x.service.CancelRollingRestart(ctx, requests.Caller{Actor: "operator"}, Product)
			}, func(any, error) {})
		})
	}
	return nil
}

func (w *World) askRolling(tries int) {
	r := w.product().Rolling
	if tries == 0 || r != nil && !r.Unfinished() || w.quiet {
		return
	}
	ask := api.RollingRequest{Timeout: rollingTimeout, Version: new(uint64)}
	if r != nil {
		*ask.Version = r.Version
	}
	send(w, webNode, 2*guardTimeout, func(ctx context.Context, x *simWatcher) (api.RollingReply, error) {
		return x.service.RollingRestart(ctx, requests.Caller{Actor: "operator"}, Product, ask)
	}, func(_ api.RollingReply, err error) {
		if err != nil {
			w.say("rolling restart refused: %v", err)
		}
		w.after(w.between(time.Second, 5*time.Second), func() { w.askRolling(tries - 1) })
	})
}

// reportRestart is the guard's loop for restarts. Unlike the real guard it sometimes forgets its last order, as after its own
// restart, and does not look at the process: the leader alone must keep a restart from being repeated.
func (s *server) reportRestart(report api.RestartReport) {
	w := s.w
	again := func() {
		if report.Confirm = 0; w.chance(4) {
			report.Last, report.Failed = 0, ""
		}
		w.after(250*time.Millisecond, func() { s.reportRestart(report) })
	}
	if s.gone {
		again()
		return
	}
	report.UUID = uuids[s.origin]
	boot := s.boot
	send(w, s.node(), guardTimeout, func(ctx context.Context, x *simWatcher) (api.RestartOrder, error) {
		order, err := x.service.ReportRestart(ctx, s.caller(), report)
		if order.Confirmed {
			w.checkRestart(s)
		}
		return order, err
	}, func(order api.RestartOrder, err error) {
		switch {
		case err != nil || order.Order == 0 || s.boot != boot || !s.up():
		case !order.Confirmed:
			report.Confirm = order.Order
			s.reportRestart(report)
			return
		case !w.alone && w.chance(16):
			report.Last, report.Failed = order.Order, "the unit is masked"
		default:
			report.Last, report.Failed = order.Order, ""
			s.restartByGuard()
		}
		again()
	})
}

// restartByGuard is "systemctl try-restart". systemd merges that with a restart that is still stopping the server.
func (s *server) restartByGuard() {
	w := s.w
	if s.restarting {
		return
	}
	if s.restarted {
		w.fail("%s is restarted twice by one rolling restart", s.info.Name)
	}
	s.restarted, s.restarting = true, true
	w.stats.Restarts++
	s.stopUnit(func() {
		s.restarting = false
		w.after(w.between(100*time.Millisecond, 2*time.Second), func() {
			if !s.gone {
				s.start()
			}
		})
	})
}

// checkRestart is called when a leader confirms a restart. No write and no reader may depend on the server, and those
// before it must be back.
func (w *World) checkRestart(s *server) {
	p, name := w.product(), s.info.Name
	info, _ := p.Chain.Server(name)
	now, _ := p.Rolling.Current()
	switch {
	case now.Server != name || now.Stage != promote.RestartConfirmed:
		w.fail("%s is restarted, and the journal has %s at %s", name, now.Server, now.Stage)
	case info.Standing != topology.Maintenance || name == p.Chain.Master() || p.Chain.IsAcker(name):
		w.fail("%s is restarted as the %s, %s, with the ackers %v", name, info.Seat, info.Standing, p.Chain.Ackers)
	case slices.ContainsFunc(p.Chain.Servers, func(o topology.Server) bool { return o.Name != name && o.Standing != topology.In }):
		w.fail("%s is restarted while another server is out of rotation", name)
	}
}

// GuardFaults implements watcher.Environment.
func (x *simWatcher) GuardFaults(chain topology.Chain) promote.GuardFaults {
	return x.service.Guards.GuardFaults(chain)
}

// PoolFilling implements watcher.Environment. The servers have no buffer pool.
func (*simWatcher) PoolFilling(*topology.Assessment) bool { return false }
