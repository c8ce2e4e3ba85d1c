package dump

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// storeTimeout is the timeout of one request to a backup store. Requests for large objects get more time.
const storeTimeout = 30 * time.Second

// OpenRepository opens a product's backups in the stores that a dump service's configuration names. It cannot encrypt.
func OpenRepository(ctx context.Context, cfg config.Dump) (*snapshot.Repository, error) {
	stores, err := openStores(ctx, cfg.Stores, cfg.Scrub.CopyEvery)
	if err != nil {
		return nil, err
	}
	keys, err := readHostKeys(cfg)
	if err != nil {
		return nil, err
	}
	codec, err := newCodec(nil, keys.all())
	return &snapshot.Repository{Product: cfg.Product, Stores: stores, Codec: codec}, err
}

// OpenRepositoryAt opens a product's backups in the object stores at urls. It takes the stores' credentials from the environment.
// identityFile names the private key file of the encryption tool age. It may be "" if the backups are not encrypted.
func OpenRepositoryAt(ctx context.Context, product string, urls []string, identityFile string) (*snapshot.Repository, error) {
	var stores []snapshot.NamedStore
	for _, url := range urls {
		store, err := storeurl.Open(ctx, url, s3.Options{Timeout: storeTimeout})
		if err != nil {
			return nil, &app.ConfigError{Err: err}
		}
		name, _, _ := strings.Cut(url, "?")
		stores = append(stores, snapshot.NamedStore{Name: name, Store: store})
	}
	keys, err := readIdentityFile(identityFile)
	if err != nil {
		return nil, err
	}
	codec, err := newCodec(nil, keys)
	return &snapshot.Repository{Product: product, Stores: stores, Codec: codec}, err
}

// openStores opens the configured backup stores, each with its object lock settings. Data that snapshots share for the time
// shared is locked so much longer, so that the last of them has the whole protection too. A store that cannot be opened counts as one that
// is down, unless none can.
func openStores(ctx context.Context, configured []config.DumpStore, shared time.Duration) ([]snapshot.NamedStore, error) {
	var stores []snapshot.NamedStore
	var failures []error
	for _, s := range configured {
		lock := s3.Lock{Mode: s.ObjectLock.Mode, Days: s.ObjectLock.Days, Of: snapshot.IsImmutable}
		lock.Longer = func(key string) time.Duration {
			if snapshot.IsShareable(key) {
				return shared
			}
			return 0
		}
		open := func(ctx context.Context) (object.Store, error) {
			return app.OpenStore(ctx, config.Store{Name: s.Name, URL: s.URL, S3: s.S3}, s3.Options{Timeout: storeTimeout, Lock: lock})
		}
		store, err := open(ctx)
		if err != nil {
			store, failures = &object.Reopening{Open: open}, append(failures, err)
		}
		stores = append(stores, snapshot.NamedStore{Name: s.Name, Store: store})
	}
	if len(failures) == len(configured) {
		return nil, errors.Join(failures...)
	}
	return stores, nil
}

// newCodec returns the codec that compresses backups, encrypts them if there are recipients, and decrypts those that the keys open.
func newCodec(recipients []string, held agekey.Identities) (*snapshot.Codec, error) {
	keys, err := snapshot.ParseKeys(recipients, nil)
	if err != nil {
		return nil, &app.ConfigError{Err: fmt.Errorf("encryption: %w", err)}
	}
	keys.Identities = held.ForAge()
	codec, err := snapshot.NewEncryptedCodec(keys)
	if err != nil {
		return nil, fmt.Errorf("encryption: %w", err)
	}
	return codec, nil
}
