package dump

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// The intervals at which a running service reads the stored backup policy: while backups are halted, while a store lacks the policy or a
// person has yet to decide on encryption, and otherwise.
const (
	haltedPollEvery     = 5 * time.Second
	incompletePollEvery = time.Minute
	completePollEvery   = time.Hour
)

// Run calls run with a dump service, until ctx ends. When the backup policy changes, for instance because a store comes back with another
// one, it cancels run's context and calls run again with a new service.
func (s *Setup) Run(ctx context.Context, run func(context.Context, *backup.Service)) error {
	s.awaitOriginal(ctx)
	go s.copyPins(ctx)
	go s.keepSharingKeys(ctx, s.shareKeys(ctx))
	for s.refreshPolicy(ctx); ctx.Err() == nil; {
		service, err := s.newService(ctx)
		if err != nil {
			return err
		}
		running, stop := context.WithCancel(ctx)
		watched := make(chan struct{})
		go func() {
			defer close(watched)
			defer stop()
			s.awaitPolicyChange(running)
		}()
		run(running, service)
		stop()
		<-watched
		if s.stranger.Swap(false) { // no leader answered when the service started
			s.awaitOriginal(ctx)
		}
	}
	return nil
}

// Once calls run with a dump service for a single backup. It fails if the backup policy allows none.
func (s *Setup) Once(ctx context.Context, run func(*backup.Service) error) error {
	if err := s.checkOriginal(ctx); err != nil {
		return err
	}
	s.refreshPolicy(ctx)
	if err := errors.Join(ctx.Err(), s.policy.Halt); err != nil {
		return err
	}
	service, err := s.newService(ctx)
	if err != nil {
		return err
	}
	err = run(service)
	s.storeProductPolicy(ctx)
	return err
}

// Weaken replaces the given parts of the stored backup policy by the configured, weaker values, and returns the new policy. It fails if no
// store accepts it.
func (s *Setup) Weaken(ctx context.Context, parts []snapshot.PolicyPart) (snapshot.Policy, error) {
	if err := s.checkOriginal(ctx); err != nil {
		return snapshot.Policy{}, err
	}
	next := s.policies.effectivePolicy(ctx, parts)
	if err := errors.Join(ctx.Err(), next.Halt); err != nil {
		return next.Policy, err
	}
	have, err := s.policies.write(ctx, next.Policy)
	if have == 0 {
		return next.Policy, err
	}
	if err != nil {
		s.Log.Warn("a store does not have the backups' policy yet", "error", err)
	}
	return next.Policy, nil
}

// refreshPolicy recomputes the backup policy, writes it to the stores, and logs what has changed.
func (s *Setup) refreshPolicy(ctx context.Context) {
	next := s.nextPolicy(ctx)
	if ctx.Err() != nil {
		return
	}
	s.logPolicyChanges(next)
	first := len(s.policy.Policy.Stores) == 0
	s.policy = next
	// After a weakening this process has an outdated configuration, which would undo it.
	if next.Provisional || !first && next.Policy.Weakened.After(s.began) {
		return
	}
	_, err := s.policies.write(ctx, next.Policy)
	if err != nil && !s.policyIncomplete && ctx.Err() == nil {
		s.Log.Warn("a store does not have the backups' policy yet", "error", err)
	}
	s.policyIncomplete = err != nil
}

// logPolicyChanges logs the warnings and stores that next adds to the current backup policy.
func (s *Setup) logPolicyChanges(next snapshot.Continuation) {
	for _, text := range next.Weaker {
		if !slices.Contains(s.policy.Weaker, text) {
			s.Log.Warn("the configuration is weaker than the backups' policy", "what", text)
		}
	}
	for _, text := range next.Warnings {
		if !slices.Contains(s.policy.Warnings, text) {
			s.Log.Warn("the backups' policy needs a decision", "what", text)
		}
	}
	for _, store := range next.Policy.Stores[len(s.cfg.Stores):] {
		if !slices.Contains(s.policy.Policy.Stores, store) {
			s.Log.Info("the backups' policy has a further store", "store", store.Name, "url", store.URL)
		}
	}
	if next.Unknown != "" && s.policy.Unknown == "" && next.Halt == nil {
		s.Log.Warn("no backup expires", "why", next.Unknown)
	}
}

// awaitPolicyChange keeps the policies in the stores up to date. It returns when the backup policy or the host's keys change, the leader
// takes this machine for a copy, or ctx ends.
func (s *Setup) awaitPolicyChange(ctx context.Context) {
	was, looked := s.policy, time.Now()
	held := s.policies.configured.Held
	for retry.Sleep(ctx, time.Second) && !s.stranger.Load() {
		s.storeProductPolicy(ctx)
		every := completePollEvery
		if s.policy.Halt != nil || s.policy.InClearUnchosen() && s.keyringSeen.Load() {
			every = haltedPollEvery
		} else if s.policy.Provisional || s.policyIncomplete || len(s.policy.Policy.Recipients) == 0 { // a person may begin encryption
			every = incompletePollEvery
		}
		if time.Since(looked) < every && ownKeysChanged(s.cfg).Equal(s.policies.keysChanged) {
			continue
		}
		s.refreshPolicy(ctx)
		if !slices.Equal(held, s.policies.configured.Held) {
			s.Log.Info("the host's identities have changed", "policy", s.policy.Policy.String())
			return
		}
		if looked = time.Now(); !s.policy.Policy.Equal(was.Policy) || (s.policy.Halt == nil) != (was.Halt == nil) {
			s.Log.Info("the backups' policy has changed", "policy", s.policy.Policy.String())
			return
		}
	}
}

// guardedBackups are the operations of a dump service that may have to write no backups. They fail with the error of whyNot, which is
// reported to the watchers.
type guardedBackups struct {
	backup.Operations
	whyNot func(context.Context) error
}

// Take takes a snapshot, or returns the reason why backups are halted.
func (g guardedBackups) Take(ctx context.Context, o backup.TakeOptions, tell func(snapshot.Progress)) (snapshot.Manifest, error) {
	if err := g.whyNot(ctx); err != nil {
		return snapshot.Manifest{}, err
	}
	return g.Operations.Take(ctx, o, tell)
}

// Ship uploads the binary log, or returns the reason why backups are halted.
func (g guardedBackups) Ship(ctx context.Context, store string, chain func() binlog.Chain, tell func(backup.Shipped)) error {
	if err := g.whyNot(ctx); err != nil {
		return err
	}
	return g.Operations.Ship(ctx, store, chain, tell)
}
