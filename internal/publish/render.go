package publish

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Input is the leader's request for the next config: the products to set or remove.
type Input struct {
	// Products are the products to add or replace, by name. A published product that is not named here stays as it is.
	Products map[string]Product
	// Zones are the zones of the deployment; nil keeps the published list.
	Zones []string
	// Remove names products to drop. A name that is not published, or is also in Products, is ignored, so the list may be passed every time.
	Remove []string
	// LastVersion is the highest version ever committed to the replicated
	// state, 0 if none.
	LastVersion uint64
	// Last is the newest document in the replicated state, nil if none is known. With it, a new leader needs no store to
	// continue.
	Last *Head
}

// checkEpochs returns ErrEpochBehind if head, which may be nil, has a higher epoch for a product than this Input. The replicated state is
// authoritative for epochs, so such a head is from another installation.
func (in Input) checkEpochs(head *Head) error {
	if head == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(in.Products)) {
		if was, now := head.Document.Products[name].Epoch, in.Products[name].Epoch; was > now {
			return fmt.Errorf("product %s has epoch %d there and %d here: %w", name, was, now, ErrEpochBehind)
		}
	}
	return nil
}

// Render builds and signs the config that follows prev (nil if there is none). It returns prev itself if the input changes nothing. The
// error wraps ErrEpochBehind if prev has a higher epoch for a product than the input.
func Render(prev *Head, in Input, key PrivateKey, now time.Time) (*Head, error) {
	d, err := buildDocument(prev, in, now)
	if err != nil {
		return nil, err
	}
	// A committed version above prev's may have been served with other content, so even the same content then needs a
	// higher version. After a key rotation the document is signed again, because the old key could never be retired
	// otherwise.
	if prev != nil && prev.Document.Version >= in.LastVersion &&
		prev.KeyID == key.ID() && d.sameContent(prev.Document) {
		return prev, nil
	}
	return key.Seal(d)
}

// buildDocument returns the unsigned config that results from applying the input to prev, which may be nil.
func buildDocument(prev *Head, in Input, now time.Time) (Document, error) {
	d := Document{
		APIVersion: APIVersion, Version: in.LastVersion + 1, GeneratedAt: now,
		Products: map[string]Product{}, Zones: in.Zones,
	}
	before := map[string]Product{}
	if prev != nil {
		before = prev.Document.Products
		d.Version = max(prev.Document.Version, in.LastVersion) + 1
		d.Previous = prev.Hash
		maps.Copy(d.Products, before)
		if in.Zones == nil {
			d.Zones = prev.Document.Zones
		}
	}
	for _, name := range in.Remove {
		delete(d.Products, name)
	}
	for _, name := range slices.Sorted(maps.Keys(in.Products)) {
		p := in.Products[name]
		if was := before[name].Epoch; was > p.Epoch {
			return Document{}, fmt.Errorf("publish product %s with epoch %d: version %d has epoch %d: %w",
				name, p.Epoch, prev.Document.Version, was, ErrEpochBehind)
		}
		if p.Readers == nil {
			p.Readers = []Server{}
		}
		d.Products[name] = p
	}
	if d.Zones == nil {
		d.Zones = []string{}
	}
	return d, nil
}
