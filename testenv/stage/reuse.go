package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// Tidy makes a stage that was used ready for [Stage.Adapt]. It ends the clients, the dump service and all faults, starts what is down, and
// restores the shipped defaults and auto mode. Then it waits until failoverd has healed the chain by itself. The journal stays as it is.
func (s *Stage) Tidy(ctx context.Context) error {
	s.options = s.options.withUseOf(Options{Webs: -1})
	if err := s.endFaults(ctx); err != nil {
		return err
	}
	if err := s.dismissClients(); err != nil {
		return err
	}
	if err := s.reconfigureWatchers(ctx); err != nil {
		return err
	}
	if err := await(ctx, "the shipped policy", timeout, s.restorePolicy); err != nil {
		return err
	}
	return s.Await(ctx, "a whole chain", whole)
}

// Adapt gives a tidy stage other options of the same [Options.Shape]. It leaves the stage as [New] does, with an empty ledger and outside
// the hold-down. But the epoch and the history go on, and each server's Seat is the one that it has now.
func (s *Stage) Adapt(ctx context.Context, o Options) error {
	s.options = s.options.withUseOf(o)
	if err := s.wake(ctx); err != nil {
		return err
	}
	if err := await(ctx, "the end of the hold-down", timeout, s.endHoldDown); err != nil {
		return err
	}
	if err := s.reconfigureWatchers(ctx); err != nil {
		return err
	}
	if err := s.Await(ctx, "a whole chain", whole); err != nil {
		return err
	}
	p, err := s.Status(ctx)
	if err != nil {
		return err
	}
	for _, server := range p.Servers {
		s.Chain.Server(server.Name).Seat = string(server.Seat)
	}
	// A new web server numbers its writes from 1.
	if err := s.Chain.At(testenv.Master).Exec(ctx, "DELETE FROM shop.ledger"); err != nil {
		return err
	}
	return s.open(ctx)
}

// whole says that nothing is left of a fault: all servers are in rotation, only the candidate acknowledges, and it could take over.
func whole(p api.Product) bool {
	outOfPlace := slices.ContainsFunc(p.Servers, func(s api.Server) bool {
		return s.Standing != topology.In || s.Acker != (s.Seat == topology.Candidate)
	})
	healthy := p.Verdict.Rule == topology.RuleHealthy && p.Protected && p.Open == nil
	return healthy && !outOfPlace && p.Readiness.Master().Obstacle != promote.ObstacleServers
}

// endFaults heals the network and the store, and starts every watcher, guard and server of the chain.
func (s *Stage) endFaults(ctx context.Context) error {
	if err := errors.Join(s.Chain.HealAll(), s.S3.Up(ctx)); err != nil {
		return err
	}
	programs := slices.Clone(s.Guards)
	for _, w := range s.Watchers {
		programs = append(programs, w.Program)
	}
	for _, p := range programs {
		if p.Running() {
			p.Thaw()
		} else if err := p.Start(); err != nil {
			return err
		}
	}
	for _, server := range s.Chain.Servers {
		_ = server.Thaw() // only a frozen one needs it
		if server.Seat == testenv.Spare {
			server.Kill()
			continue
		}
		supervised := s.options.Rewind && server.Died()
		if server.Running() || supervised {
			continue
		}
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// dismissClients stops the web servers, the followers and the dump service in order, so that the watchers wait for none of them.
func (s *Stage) dismissClients() (err error) {
	var programs []*testenv.Program
	for _, w := range s.Webs {
		programs = append(programs, w.Server, w.Follow)
	}
	for _, f := range s.Followers {
		programs = append(programs, f.Program)
	}
	if s.Dump != nil {
		programs = append(programs, s.Dump.Program)
	}
	for _, p := range programs {
		if p.Running() {
			p.Thaw()
			err = errors.Join(err, p.Stop(time.Minute))
		}
	}
	for _, w := range s.Webs {
		err = errors.Join(err, os.RemoveAll(s.path(w.Name)))
	}
	for _, f := range s.Followers {
		err = errors.Join(err, os.RemoveAll(s.path(f.Host)))
	}
	s.Webs = nil
	s.Followers = nil
	s.Dump = nil
	return err
}

// restorePolicy applies the inventory, ends a pause and sets auto mode.
func (s *Stage) restorePolicy(ctx context.Context) error {
	if err := s.Apply(ctx); err != nil {
		return err
	}
	p, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if p.Pause != nil {
		if _, err := s.Client.Resume(ctx, s.Product); err != nil {
			return err
		}
	}
	if p.Mode == topology.Auto {
		return nil
	}
	return s.Client.SetMode(ctx, s.Product, topology.Auto)
}

// endHoldDown fails while the last promotion is a failover, and asks for the switchover that ends its hold-down.
func (s *Stage) endHoldDown(ctx context.Context) error {
	p, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if p.Last == nil || promote.Kind(p.Last.Kind) != promote.Failover {
		return nil
	}
	if p.Open == nil {
		ask := api.SwitchoverRequest{Epoch: p.Epoch, AcceptDifferences: true} // an inherited server may have settings of its own
		if _, err := s.Client.Switchover(ctx, s.Product, ask); err != nil {
			return err
		}
	}
	return fmt.Errorf("the last promotion is the failover to %s", p.Last.To)
}
