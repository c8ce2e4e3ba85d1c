package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/failoverd/failoverd/internal/object"
)

// summaryCache keeps the summaries of one store's manifests, for as long as the listing shows the objects unchanged.
type summaryCache struct {
	known atomic.Pointer[map[string]Manifest]
}

// load returns the summaries of the manifests in a listing, the oldest first, and a manifestError for each that cannot be read.
func (c *summaryCache) load(ctx context.Context, store object.Store, codec *Codec, product string,
	entries []object.Entry) ([]Manifest, []error) {
	ids, _ := snapshotIDsIn(entries, product)
	versions, prefix := map[string]string{}, Prefix(product)+"snapshots/"
	for _, e := range entries {
		if strings.HasPrefix(e.Key, prefix) {
			versions[e.Key] = fmt.Sprint(e.Key, e.Size, e.Modified.UnixNano())
		}
	}
	known, now := c.known.Load(), map[string]Manifest{}
	found, unread := loadManifests(ids, func(id string) (Manifest, error) {
		if known != nil {
			if m, is := (*known)[versions[ManifestKey(product, id)]]; is {
				return m, nil
			}
		}
		return loadSummary(ctx, store, codec, product, id, id == ids[len(ids)-1])
	})
	for _, m := range found {
		now[versions[ManifestKey(product, m.ID)]] = m
	}
	c.known.Store(&now)
	return found, unread
}

// loadSummary reads a manifest without its Tables, and fills in its Damage. It parses and checks the tables only if thorough is set.
func loadSummary(ctx context.Context, store object.Store, codec *Codec, product, id string, thorough bool) (Manifest, error) {
	m, err := readSummary(ctx, store, codec, product, id, thorough)
	if err == nil {
		m.Damage, err = findLostDeltas(ctx, store, codec, m)
	}
	return m, err
}

// readSummary reads a manifest without its Tables, which take megabytes for thousands of tables. If the codec cannot decrypt the manifest,
// it returns only the unencrypted Outline fields. It parses and checks the tables only if thorough is set.
func readSummary(ctx context.Context, store object.Store, codec *Codec, product, id string, thorough bool) (Manifest, error) {
	key := ManifestKey(product, id)
	o, err := store.Get(ctx, key)
	if err != nil {
		return Manifest{}, err
	}
	if !thorough {
		if m, ok := decodeSummary(codec, o.Body, product, id); ok {
			return m, nil
		}
	}
	m, err := decodeManifest(codec, o.Body)
	if errors.Is(err, ErrNoIdentity) {
		m, err = decodeOutline(o.Body, product, id)
	} else if err == nil {
		err = m.check(product, id)
	}
	if err != nil {
		return Manifest{}, fmt.Errorf("%s: %w", key, err)
	}
	m.Tables = nil
	return m, nil
}

// decodeSummary decodes a manifest without parsing its tables. It finds them by their first and last line, which is safe because
// PutManifest indents its JSON and JSON strings hold no line break. If ok is false, decodeManifest reports what is wrong.
func decodeSummary(codec *Codec, body []byte, product, id string) (m Manifest, ok bool) {
	_, sealed, encrypted := splitOutline(body)
	if encrypted {
		var err error
		if body, err = codec.Open(sealed); err != nil {
			return Manifest{}, false
		}
	}
	head, rest, begins := bytes.Cut(body, []byte("\n \"tables\": [\n"))
	_, tail, ends := bytes.Cut(rest, []byte("\n ]"))
	if !begins || !ends {
		return Manifest{}, false
	}
	m, err := decodeManifest(codec, slices.Concat(head, []byte(`"tables":null`), tail))
	m.Encrypted = encrypted
	withoutTotals := m
	withoutTotals.Totals = Totals{}
	return m, err == nil && withoutTotals.check(product, id) == nil
}
