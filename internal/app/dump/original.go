package dump

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	askSelfEvery   = 2 * time.Second
	askSelfTimeout = 8 * time.Second
)

// checkOriginal returns the leader's answer to whether this machine is the dump host, and not a copy of it.
func (s *Setup) checkOriginal(ctx context.Context) error {
	if s.client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askSelfTimeout)
	defer cancel()
	return s.client.CheckSelf(ctx)
}

// awaitOriginal keeps a copy of the dump host away from the stores, where it would write its policy and expire backups. Once the leader
// has refused this machine, only the leader's consent ends the wait.
func (s *Setup) awaitOriginal(ctx context.Context) {
	err := s.checkOriginal(ctx)
	if api.StrangerOf(err) == "" {
		return
	}
	s.Log.Warn("no snapshots are taken", "error", err)
	for err != nil && retry.Sleep(ctx, askSelfEvery) {
		err = s.checkOriginal(ctx)
	}
}
