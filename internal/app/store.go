package app

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
)

// StoreLabel returns the label of a store in messages: "store" for the primary one, and "store NAME" for any other.
func StoreLabel(name string) string {
	if name == config.FirstStore {
		return "store"
	}
	return "store " + name
}

// OpenStore opens an object store. It uses the configured access keys, or else those of the environment.
func OpenStore(ctx context.Context, s config.Store, options s3.Options) (object.Store, error) {
	options, err := StoreOptions(s, options)
	if err != nil {
		return nil, err
	}
	store, err := storeurl.Open(ctx, s.URL, options)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", StoreLabel(s.Name), err)
	}
	return store, nil
}

// StoreOptions adds the access keys from a store's configuration to options, and the way to read them again.
func StoreOptions(s config.Store, options s3.Options) (s3.Options, error) {
	for _, key := range []struct {
		from config.Secret
		to   *string
	}{{s.S3.AccessKey, &options.AccessKeyID}, {s.S3.SecretKey, &options.SecretAccessKey}} {
		value, err := key.from.Read()
		if err != nil {
			return options, fmt.Errorf("%s: %w", StoreLabel(s.Name), err)
		}
		*key.to = value
	}
	options.ReadKeys = s.S3.ReadAgain
	return options, nil
}
