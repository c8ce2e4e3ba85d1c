package serve

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/watcher"
)

// configStores lists the object stores to which the config for web servers is published. The first is the primary store.
type configStores []configStore

// configStore is an open object store, with the result of the startup test of its conditional writes (the self-test).
type configStore struct {
	name, url   string
	store       object.Store
	selfTestErr error // the watcher starts even if this is set
}

// openConfigStores opens a watcher's stores, tests their conditional writes, and records each result in the store's selfTestErr.
// A failed test is an error only if the primary store ignores write conditions. An unreachable store does not prevent the start.
func openConfigStores(ctx context.Context, cfg config.Config) (configStores, error) {
	var all configStores
	for _, s := range Stores(cfg) {
		store, err := app.OpenStore(ctx, s, s3.Options{})
		if err != nil {
			return nil, err
		}
		all = append(all, configStore{name: s.Name, url: s.URL, store: store})
	}
	var wg sync.WaitGroup
	for i := range all {
		wg.Go(func() {
			all[i].selfTestErr = selftest.Promptly(ctx, all[i].store, "selftest/"+cfg.ID+"/", 5*time.Second)
		})
	}
	wg.Wait()
	if errors.Is(all[0].selfTestErr, selftest.ErrUnsafe) {
		return nil, fmt.Errorf("store: %w", all[0].selfTestErr)
	}
	return all, nil
}

// Stores returns the object stores in a watcher's configuration, the primary one first.
func Stores(cfg config.Config) []config.Store {
	return append([]config.Store{{Name: config.FirstStore, URL: cfg.Store, S3: cfg.S3}}, cfg.Stores...)
}

// selfTestErrors returns the errors of all self-tests.
func (all configStores) selfTestErrors() error {
	var out []error
	for _, s := range all {
		if s.selfTestErr != nil {
			out = append(out, fmt.Errorf("%s: %w", app.StoreLabel(s.name), s.selfTestErr))
		}
	}
	return errors.Join(out...)
}

// secondary returns all stores except the primary one.
func (all configStores) secondary() []object.Store {
	var out []object.Store
	for _, s := range all[1:] {
		out = append(out, s.store)
	}
	return out
}

// mirrors returns one config writer for each secondary store. A writer is marked Refused if its store ignores write conditions. trust holds
// the public keys that verify configs.
func (all configStores) mirrors(trust publish.Trust) []watcher.MirrorStore {
	var out []watcher.MirrorStore
	for _, s := range all[1:] {
		further := watcher.MirrorStore{Name: s.name, Mirror: publish.NewMirror(s.store, trust)}
		if errors.Is(s.selfTestErr, selftest.ErrUnsafe) {
			further.Refused = s.selfTestErr
		}
		out = append(out, further)
	}
	return out
}

// productFiles returns a writer of the per-product config files for each store, except those that ignore write conditions. key signs the
// files, and trust verifies them.
func (all configStores) productFiles(key publish.PrivateKey, trust publish.Trust) []watcher.ProductFiles {
	var out []watcher.ProductFiles
	for i, s := range all {
		name := s.name
		if i == 0 {
			name = ""
		}
		if !errors.Is(s.selfTestErr, selftest.ErrUnsafe) {
			out = append(out, watcher.ProductFiles{Of: name, ProductFiles: publish.NewProductFiles(s.store, key, trust)})
		}
	}
	return out
}

// withFirstReachable calls do with each store until one is reachable (no object.ErrUnavailable). It returns that result, or all errors.
func (all configStores) withFirstReachable(do func(store object.Store, name string) error) error {
	var away []error
	for _, s := range all {
		err := do(s.store, s.name)
		if !errors.Is(err, object.ErrUnavailable) {
			return err
		}
		away = append(away, err)
	}
	return errors.Join(away...)
}
