package stage

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
)

// Rest ends the watchers and guards of a tidy stage until [Stage.Adapt]. Their probes take a quarter of a core.
func (s *Stage) Rest() {
	s.rests = true
	for _, w := range s.Watchers {
		w.Kill()
	}
	for _, g := range s.Guards {
		g.Kill()
	}
}

// wake ends a rest, and waits until the leader has heard every guard.
func (s *Stage) wake(ctx context.Context) error {
	if !s.rests {
		return nil
	}
	s.rests = false
	if err := s.endFaults(ctx); err != nil || !s.options.Rewind {
		return err
	}
	return s.Await(ctx, "the guards", func(p api.Product) bool {
		return !slices.ContainsFunc(p.Servers, func(server api.Server) bool { return len(server.Disks) == 0 })
	})
}
