package stage

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/failoverd/failoverd/internal/object/s3"
)

// RenewWatchers replaces the watchers by new ones that know no product, and deletes what the old ones published.
// It is for a stage without Disks.
func (s *Stage) RenewWatchers(ctx context.Context) error {
	for _, w := range s.Watchers {
		w.Kill()
	}
	store, err := s3.Open(ctx, s.StoreURL(), s3.Options{AccessKeyID: s.S3.AccessKey, SecretAccessKey: s.S3.SecretKey})
	if err != nil {
		return err
	}
	published, err := store.List(ctx, "")
	for _, entry := range published {
		err = errors.Join(err, store.Delete(ctx, entry.Key))
	}
	for _, w := range s.Watchers {
		err = errors.Join(err, os.RemoveAll(s.path(w.data)), w.Start())
	}
	return err
}

// Renew starts the follower without its cache, so that it accepts a product whose epochs begin anew.
func (f *Follower) Renew() error {
	f.Kill()
	return errors.Join(os.RemoveAll(f.path), os.RemoveAll(filepath.Join(filepath.Dir(f.path), "cache")), f.Start())
}
