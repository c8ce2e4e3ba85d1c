package publish

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
)

// ProductFiles maintains one config object for each product in a store, beside the global one. A web server of one product then reads a
// kilobyte instead of a megabyte. It is not safe for concurrent use.
type ProductFiles struct {
	store object.Store
	key   PrivateKey
	trust Trust
	// has caches the store's product files, by product; it is nil until they are read. A removed product has a config without products.
	has map[string]storedConfig
}

// NewProductFiles returns a ProductFiles that signs with key. It does not read the store yet.
func NewProductFiles(store object.Store, key PrivateKey, trust Trust) *ProductFiles {
	return &ProductFiles{store: store, key: key, trust: append(Trust{key.Public()}, trust...)}
}

// Forget drops the cached content of the store, so that the next Store reads it again.
func (s *ProductFiles) Forget() { s.has = nil }

// maxParallelFiles limits how many product files are read or written concurrently.
const maxParallelFiles = 16

// Store writes the file of each product that differs from head. The error names the first failed write, which the next call retries.
func (s *ProductFiles) Store(ctx context.Context, head *Head) error {
	if s.has == nil {
		if err := s.read(ctx); err != nil {
			return err
		}
	}
	names := slices.Sorted(maps.Keys(head.Document.Products))
	for name := range s.has {
		if _, left := head.Document.Products[name]; !left {
			names = append(names, name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return s.isUpToDate(name, head) })
	return s.forEachParallel(ctx, names, func(ctx context.Context, name string) (storedConfig, error) {
		return s.put(ctx, name, s.has[name], head)
	})
}

// isUpToDate reports whether a product's stored file matches head and is signed with the current key.
func (s *ProductFiles) isUpToDate(name string, head *Head) bool {
	was := s.has[name].head
	return was != nil && was.KeyID == s.key.ID() &&
		maps.EqualFunc(was.Document.Products, head.Only([]string{name}).Document.Products, Product.Equal)
}

// put signs and writes one product's file, provided that the stored file is still the version in "was".
func (s *ProductFiles) put(ctx context.Context, name string, was storedConfig, head *Head) (storedConfig, error) {
	part, err := s.key.sealSubset(head, head.Document.Version, []string{name})
	if err != nil {
		return was, err
	}
	if was.head != nil {
		if err := part.Document.Supersedes(was.head.Document); err != nil {
			return was, fmt.Errorf("%s: %w: %w", ProductKey(name), ErrAhead, err)
		}
	}
	cond := object.IfAbsent
	if was.etag != "" {
		cond = object.IfMatch(was.etag)
	}
	etag, err := s.store.Put(ctx, ProductKey(name), part.Bytes, cond)
	if err != nil {
		return was, fmt.Errorf("%s: %w", ProductKey(name), err)
	}
	return storedConfig{head: part, etag: etag}, nil
}

// read loads all product files from the store. One without a trusted signature will be replaced: the global config is authoritative.
func (s *ProductFiles) read(ctx context.Context) error {
	entries, err := s.store.List(ctx, ProductsPrefix)
	if err != nil {
		return fmt.Errorf("%s: %w", ProductsPrefix, err)
	}
	var names []string
	for _, e := range entries {
		if name, ok := productOfKey(e.Key); ok {
			names = append(names, name)
		}
	}
	s.has = map[string]storedConfig{}
	err = s.forEachParallel(ctx, names, func(ctx context.Context, name string) (storedConfig, error) {
		o, err := s.store.Get(ctx, ProductKey(name))
		if err != nil {
			return storedConfig{}, fmt.Errorf("%s: %w", ProductKey(name), err)
		}
		head, err := s.trust.Verify(o.Body)
		if err != nil {
			return storedConfig{etag: o.ETag}, nil
		}
		return storedConfig{head: head, etag: o.ETag}, nil
	})
	if err != nil {
		s.has = nil
	}
	return err
}

// forEachParallel calls do for the products in parallel, and caches the results as the store's content.
func (s *ProductFiles) forEachParallel(ctx context.Context, names []string, do func(context.Context, string) (storedConfig, error)) error {
	after := make([]storedConfig, len(names))
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(maxParallelFiles)
	for i, name := range names {
		after[i] = s.has[name]
		all.Go(func() (err error) {
			after[i], err = do(ctx, name)
			return err
		})
	}
	err := all.Wait()
	for i, name := range names {
		s.has[name] = after[i]
	}
	if errors.Is(err, object.ErrConflict) || errors.Is(err, object.ErrUnavailable) {
		s.has = nil // somebody else wrote, or it is not known what came of it
	}
	return err
}
