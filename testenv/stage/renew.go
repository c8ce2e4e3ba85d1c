package stage

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
)

// RenewWatchers replaces the watchers by new ones that know no product, and deletes what the old ones published.
func (s *Stage) RenewWatchers(ctx context.Context) error {
	for _, w := range s.Watchers {
		w.Kill()
	}
	store, err := storeurl.Open(ctx, s.StoreURL(), s3.Options{AccessKeyID: s.S3.AccessKey, SecretAccessKey: s.S3.SecretKey})
	if err != nil {
		return err
	}
	published, err := store.List(ctx, "")
	for _, entry := range published {
		err = errors.Join(err, store.Delete(ctx, entry.Key))
	}
	for _, w := range s.Watchers {
		err = errors.Join(err, s.wipe(w), w.Start())
	}
	return err
}

// wipe removes a watcher's data. Its directory stays if that is a disk.
func (s *Stage) wipe(w *Watcher) error {
	if w.Disk == nil {
		return os.RemoveAll(s.path(w.data))
	}
	entries, err := os.ReadDir(w.Disk.Dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(w.Disk.Dir, entry.Name())))
	}
	return err
}

// Renew starts the follower without its cache, so that it accepts a product whose epochs begin anew.
func (f *Follower) Renew() error {
	f.Kill()
	return errors.Join(os.RemoveAll(f.path), os.RemoveAll(filepath.Join(filepath.Dir(f.path), "cache")), f.Start())
}
