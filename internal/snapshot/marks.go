package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/failoverd/failoverd/internal/object"
)

// RefCache caches which stored objects each snapshot's catalog (index of its data) refers to, because that never changes and catalogs are
// large. It is safe for concurrent use, and its zero value is empty.
type RefCache struct {
	mu      sync.Mutex
	objects map[string][]string // by the SHA-256 of the catalog
	names   map[string]string   // interns the object keys
}

// markReferenced adds to marked the keys of all objects that snapshot m refers to.
func (k *RefCache) markReferenced(ctx context.Context, store object.Store, codec *Codec, m Manifest, marked map[string]bool) error {
	marked[m.Schema.Key], marked[m.Catalog.Key] = true, true
	objects, err := k.dataKeys(ctx, store, codec, m)
	for _, key := range objects {
		marked[key] = true
	}
	return err
}

// dataKeys returns the keys of the objects that hold the snapshot's rows.
func (k *RefCache) dataKeys(ctx context.Context, store object.Store, codec *Codec, m Manifest) ([]string, error) {
	k.mu.Lock()
	objects, known := k.objects[m.Catalog.SHA256]
	k.mu.Unlock()
	if known {
		return objects, nil
	}
	plain, err := Read(ctx, store, codec, m.Catalog)
	if err == nil {
		objects, err = catalogKeys(plain)
	}
	if err == nil && len(objects) == 0 && m.Totals.Bytes > 0 {
		err = fmt.Errorf("%w: it names no object", ErrDamaged)
	}
	if err != nil {
		return nil, fmt.Errorf("catalog of %s: %w", m.ID, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.objects == nil {
		k.objects, k.names = map[string][]string{}, map[string]string{}
	}
	for i, key := range objects {
		if _, known := k.names[key]; !known {
			k.names[key] = key
		}
		objects[i] = k.names[key]
	}
	k.objects[m.Catalog.SHA256] = objects
	return objects, nil
}

// catalogKeys returns the distinct keys of the objects that a stored catalog refers to. It searches the text, because parsing takes long
// for thousands of tables. That is safe: a catalog is compact JSON with quotation marks escaped in strings, so only a Ref matches.
func catalogKeys(catalog []byte) (keys []string, err error) {
	const member = `"key":`
	seen := map[string]bool{}
	for {
		_, rest, found := bytes.Cut(catalog, []byte(member))
		if !found {
			return keys, nil
		}
		end := bytes.Index(rest, []byte(`","`))
		if end < 0 {
			return nil, ErrDamaged
		}
		quoted := rest[:end+1]
		if catalog = rest[end+1:]; seen[string(quoted)] {
			continue
		}
		seen[string(quoted)] = true
		var key string
		if err := json.Unmarshal(quoted, &key); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		keys = append(keys, key)
	}
}

// retainOnly drops all cache entries except those of the kept snapshots.
func (k *RefCache) retainOnly(kept []Manifest) {
	k.mu.Lock()
	defer k.mu.Unlock()
	objects, names := map[string][]string{}, map[string]string{}
	for _, m := range kept {
		for _, key := range k.objects[m.Catalog.SHA256] {
			names[key] = key
		}
		if marks, known := k.objects[m.Catalog.SHA256]; known {
			objects[m.Catalog.SHA256] = marks
		}
	}
	k.objects, k.names = objects, names
}
