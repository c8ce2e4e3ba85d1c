package dump

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// hostKeys are the private keys of the backups that a dump host has: those of encryption.identity, and those in the service's own file.
type hostKeys struct{ configured, own agekey.Identities }

func (k hostKeys) all() agekey.Identities { return k.configured.With(k.own) }

func readHostKeys(cfg config.Dump) (keys hostKeys, err error) {
	keys.configured, err = readIdentityFile(cfg.Encryption.Identity)
	if err != nil || cfg.IdentityFile() != cfg.OwnIdentityFile() {
		return keys, err
	}
	keys.own, err = readIdentityFile(cfg.OwnIdentityFile())
	if errors.Is(err, agekey.ErrNone) { // it is being written, or that has failed
		return keys, nil
	}
	return keys, err
}

// readIdentityFile returns the keys in the file of --identity or encryption.identity, or none if path is empty.
func readIdentityFile(path string) (agekey.Identities, error) {
	keys, err := agekey.ReadFile(path)
	if err == nil {
		return keys, nil
	}
	err = fmt.Errorf("the backups' identity (--identity, encryption.identity): %w", err)
	if errors.As(err, new(*fs.PathError)) {
		return nil, err
	}
	return nil, &app.ConfigError{Err: err}
}

// ownKeysChanged returns when the service's own file of keys was last written, or zero if there is none.
func ownKeysChanged(cfg config.Dump) time.Time {
	info, err := os.Stat(cfg.OwnIdentityFile())
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// addHostKeys adds keys to the service's own file. If there is such a file, it gets the configured keys too, so that a person has one
// file to copy. It is only appended to: the service and a command may both write, and neither must drop the other's key.
func addHostKeys(cfg config.Dump, more agekey.Identities) error {
	keys, err := readHostKeys(cfg)
	if err != nil {
		return err
	}
	added := keys.own.With(keys.configured).With(more)[len(keys.own):]
	onlyConfigured := len(keys.own) == 0 && len(added) == len(keys.configured)
	if len(added) == 0 || onlyConfigured {
		return nil
	}
	path := cfg.OwnIdentityFile()
	if err := owned.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	owned.Adopt(path)
	before, err := file.Stat()
	if err != nil {
		return err
	}
	text := added.File()
	if before.Size() > 0 {
		text = "\n" + text
	}
	if _, err := file.WriteString(text); err != nil {
		return errors.Join(err, file.Truncate(before.Size())) // half a key would make the file unreadable
	}
	return file.Sync()
}

// How often the service and the watchers exchange their keys, as a rule and after a failure, and how long that may take.
const (
	shareKeysEvery   = time.Minute
	shareKeysRetry   = 5 * time.Second
	shareKeysTimeout = 5 * time.Second
)

// shareKeys gives the watchers the host's keys, and stores those that only they have. Without watchers it does nothing.
func (s *Setup) shareKeys(ctx context.Context) error {
	if s.client == nil {
		return nil
	}
	keys, err := readHostKeys(s.cfg)
	if err != nil {
		return err
	}
	var given wire.Identities
	for _, key := range keys.all() {
		given.Keys = append(given.Keys, key.Secret())
	}
	ctx, cancel := context.WithTimeout(ctx, shareKeysTimeout)
	defer cancel()
	held, err := s.client.ShareIdentities(ctx, s.cfg.Product, given)
	if err != nil || len(held.Keys) == 0 {
		return err
	}
	got, err := agekey.Parse(strings.Join(held.Keys, "\n"))
	if err != nil {
		return err
	}
	return addHostKeys(s.cfg, got)
}

// keepSharingKeys repeats shareKeys until ctx ends, for the watchers may be new, or a person may add a key. err is the latest result.
func (s *Setup) keepSharingKeys(ctx context.Context, err error) {
	for logged := false; s.client != nil && ctx.Err() == nil; err = s.shareKeys(ctx) {
		wait := shareKeysEvery
		if err != nil {
			wait = shareKeysRetry
		}
		if err != nil && !logged {
			s.Log.Warn("the backups' identities cannot be exchanged with the watchers", "error", err)
		}
		logged = err != nil
		retry.Sleep(ctx, wait)
	}
}
