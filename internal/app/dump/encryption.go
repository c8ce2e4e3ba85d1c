package dump

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Encrypt makes the backups encrypted from now on, with a new identity if they have no key yet, and returns the new policy.
func (s *Setup) Encrypt(ctx context.Context) (snapshot.Policy, error) {
	s.policies.configured.Encrypt = true
	_ = s.shareKeys(ctx) // the watchers may have a key already. storeKeys reports a failure
	now := s.policies.effectivePolicy(ctx, nil)
	if now.Halt != nil && !errors.Is(now.Halt, snapshot.ErrUnencrypted) {
		return now.Policy, now.Halt
	}
	if len(now.Policy.Recipients) == 0 {
		if _, err := s.makeIdentity(); err != nil {
			return now.Policy, err
		}
	}
	return s.storeKeys(ctx)
}

// BeginAnew makes a new identity, encrypts the backups for that one alone from now on, and returns the new policy.
func (s *Setup) BeginAnew(ctx context.Context) (policy snapshot.Policy, err error) {
	if err := s.checkOriginal(ctx); err != nil {
		return policy, err
	}
	s.policies.configured.NewKey, err = s.makeIdentity()
	if err != nil {
		return policy, err
	}
	return s.storeKeys(ctx)
}

// storeKeys writes the policy, and tells the watchers and a running service of the host's keys.
func (s *Setup) storeKeys(ctx context.Context) (snapshot.Policy, error) {
	policy, err := s.Weaken(ctx, nil)
	if err != nil {
		return policy, err
	}
	if err := s.shareKeys(ctx); err != nil {
		s.Log.Warn("the watchers do not have the backups' identity yet, and get it from the dump service", "error", err)
	}
	now := time.Now()
	_ = os.Chtimes(s.cfg.OwnIdentityFile(), now, now) // see awaitPolicyChange. A host with encryption.identity may have no such file
	return policy, nil
}

// makeIdentity adds a new key to the service's own, and returns its public key.
func (s *Setup) makeIdentity() (recipient string, err error) {
	identity, err := snapshot.NewIdentity()
	if err != nil {
		return "", err
	}
	made, err := agekey.Parse(identity)
	if err == nil {
		err = addHostKeys(s.cfg, made)
	}
	if err != nil {
		return "", err
	}
	return made[0].Recipient, s.policies.readKeys()
}

// errKeyring stops the backups in clear of a server that can encrypt tables. The keyring decides, and not the present tables: the binary
// log would bring the rows of a new one to the store within seconds.
var errKeyring = fmt.Errorf("%w, for MySQL has a keyring for encrypted tables. %s", snapshot.ErrUnencrypted, snapshot.HelpEncryptOrNot)

// keyringTimeout is how long the server may take to say whether it has a keyring.
const keyringTimeout = 10 * time.Second

// refuseKeyring returns errKeyring if the server has a keyring, and another error if it does not say.
func (s *Setup) refuseKeyring(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keyringTimeout)
	defer cancel()
	has, err := s.hasKeyring(ctx)
	s.keyringSeen.Store(has)
	if has {
		return errKeyring
	}
	return err
}

// nextPolicy returns the policy to follow now. Backups that an earlier release has begun in clear go on so, unless MySQL has a keyring.
// They then go on encrypted where systemd gives the service a lasting directory for an identity, and stop elsewhere.
func (s *Setup) nextPolicy(ctx context.Context) snapshot.Continuation {
	next := s.policies.effectivePolicy(ctx, nil)
	if !next.InClearUnchosen() || !errors.Is(s.refuseKeyring(ctx), errKeyring) {
		return next
	}
	if os.Getenv("STATE_DIRECTORY") != "" {
		_, err := s.makeIdentity()
		if err == nil {
			s.Log.Warn("the backups are encrypted from now on, for MySQL has a keyring", "identity", s.cfg.IdentityFile())
			return s.policies.effectivePolicy(ctx, nil)
		}
		s.Log.Error("the backups' identity cannot be made", "error", err)
	}
	next.Halt = errKeyring
	return next
}

// ChoseClear reports whether the stored policy says that a person has chosen backups in clear. That choice covers restores and drills too.
func ChoseClear(ctx context.Context, repository *snapshot.Repository) bool {
	stored, err := PolicyOf(ctx, repository, nil)
	return err == nil && stored.Policy.Plain
}
