package sim

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// As "failoverd guard" has them.
const (
	guardTimeout = 5 * time.Second
	guardRetry   = time.Second
)

// pollGuard is "failoverd guard" on the server's host. It kills only when the leader's own code tells it to.
func (s *server) pollGuard(ask api.GuardRequest) {
	w := s.w
	if s.gone {
		w.after(guardRetry, func() { s.pollGuard(api.GuardRequest{}) })
		return
	}
	ask.UUID, ask.Disks = uuids[s.origin], s.disk.report()
	send(w, s.node(), guardTimeout, func(ctx context.Context, x *simWatcher) (api.GuardReply, error) {
		reply, err := x.service.PollGuard(ctx, s.caller(), ask)
		if reply.End && ask.Confirm {
			w.checkKill(s)
		}
		return reply, err
	}, func(reply api.GuardReply, err error) {
		switch {
		case err != nil || s.gone:
			w.after(guardRetry, func() { s.pollGuard(ask) })
		case reply.End && ask.Confirm:
			s.pollGuard(s.obeyGuard(reply))
		case reply.End && w.chance(8): // the host is so busy that the order may be over by then
			w.after(w.between(0, 5*time.Second), func() { s.pollGuard(api.GuardRequest{Confirm: true}) })
		default:
			s.pollGuard(api.GuardRequest{Confirm: reply.End})
		}
	})
}

func (s *server) caller() requests.Caller { return requests.Caller{Actor: s.info.Name, Guard: true} }

// obeyGuard carries out a confirmed order and returns the guard's report. systemd starts the server again.
func (s *server) obeyGuard(order api.GuardReply) api.GuardRequest {
	w := s.w
	switch {
	case !s.alive:
		return api.GuardRequest{Ended: true}
	case order.IfFrozen && !s.frozen:
		return api.GuardRequest{Failed: "mysqld answers on its own host"}
	case s.doomed || w.chance(8):
		return api.GuardRequest{Failed: "the guard may not signal mysqld"}
	}
	w.note("killed by its guard", s.id, 0, 0)
	w.stats.Kills++
	s.kill(false)
	try := s.tries
	w.after(w.between(50*time.Millisecond, time.Second), func() {
		if s.tries == try && !s.gone {
			s.start()
		}
	})
	w.linksChanged()
	return api.GuardRequest{Ended: true}
}

// Guarded implements watcher.Environment. A short freeze is harmless only without guards, so such worlds use none.
func (x *simWatcher) Guarded(chain topology.Chain) []string {
	if x.w.oracle.harmless {
		return nil
	}
	return x.service.Guards.Guarded(chain)
}

// RelayLogFull implements watcher.Environment.
func (x *simWatcher) RelayLogFull(chain topology.Chain) []string {
	return x.service.Guards.RelayLogFull(chain)
}

// Kill implements reach.World.
func (v simWorld) Kill(ctx context.Context, s topology.Server, why string) error {
	return v.x.service.Guards.Kill(ctx, s, why)
}

// checkKill is called when a leader confirms the order to kill a server. The kill must be the next step of the committed
// plan. A master that acknowledges alone is killed only within the hold-down, where nothing else replaces it.
func (w *World) checkKill(s *server) {
	p, name := w.product(), s.info.Name
	if p.Open == nil {
		w.fail("%s is killed without a committed plan", name)
		return
	}
	if step := p.Open.Steps()[p.Open.Next]; step.Goal != promote.Killed || step.Server != name {
		w.fail("%s is killed, and the committed step is %s", name, step)
	}
	heldDown := p.Chain.Last != nil && p.OpenedAt.Sub(p.Chain.Last.At) < p.Chain.Policy.HoldDown.Std()+time.Second
	if name == p.Chain.Master() && !w.protected() && !heldDown {
		w.fail("async master %s is killed early: %s", name, p.Open.Plan.Why)
	}
}
