package publish

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// backlog is a Publisher's state: the requested changes, and the configs not yet stored. It does no I/O, so tests can try any order of
// events.
type backlog struct {
	want   Input // all changes requested since newest was last in the store
	asked  Input // the input of the last call, even if it is stored already
	newest *Head // the newest announced config, or nil
	// stored is the store's current config at the last read, or nil if it is unknown.
	stored *storedConfig
	// unstored are the configs that were rendered here and are not yet in the store, oldest first.
	unstored []*Head
}

// storedConfig is the result of reading a config object from a store: its content and ETag, or that there is none.
type storedConfig struct {
	head *Head // nil if the store has no trusted config
	etag string
	// untrusted is the content of a config object that no trusted key signed. See readHead.
	untrusted []byte
}

// maxUnstored limits the configs that are kept for the history while the store is unavailable.
const maxUnstored = 100

// merged returns the changes requested so far (b.want), combined with the new request "in", which wins. It does not modify b.
func (b *backlog) merged(in Input) Input {
	want := Input{
		Products:    maps.Clone(b.want.Products),
		Zones:       b.want.Zones,
		Remove:      slices.Clone(b.want.Remove),
		LastVersion: max(b.want.LastVersion, in.LastVersion),
	}
	if want.Products == nil {
		want.Products = map[string]Product{}
	}
	if in.Zones != nil {
		want.Zones = slices.Clone(in.Zones)
	}
	for _, name := range in.Remove {
		delete(want.Products, name)
		if !slices.Contains(want.Remove, name) {
			want.Remove = append(want.Remove, name)
		}
	}
	for name, p := range in.Products {
		want.Products[name] = p
		want.Remove = slices.DeleteFunc(want.Remove, func(removed string) bool { return removed == name })
	}
	return want
}

// next renders the next config from the requested changes in want, and signs it with key. It returns b.newest itself if that already has
// this content.
func (b *backlog) next(want Input, key PrivateKey, now time.Time) (*Head, error) {
	base := b.base(want.Remove)
	if b.newest == nil || base == b.newest {
		return Render(base, want, key, now)
	}
	// The store has another publisher's document, and ours is served already. So the next version must be newer than
	// both.
	want.LastVersion = max(want.LastVersion, b.newest.Document.Version)
	d, err := buildDocument(base, want, now)
	if err != nil {
		return nil, err
	}
	head, err := key.Seal(d)
	if err != nil {
		return nil, err
	}
	return head, head.Document.Supersedes(b.newest.Document)
}

// base returns the config on which the next config is built. That is b.newest if it can replace the store's current config as it is, and
// otherwise the store's config. remove names the products that are dropped on purpose.
func (b *backlog) base(remove []string) *Head {
	switch {
	case b.stored == nil || b.stored.head == nil:
		return b.newest
	case b.newest == nil || !b.newestExtends(b.stored.head, remove):
		return b.stored.head
	default:
		return b.newest
	}
}

// newestExtends reports whether b.newest is head, or can replace head without loss. For that b.newest must be newer and drop only the
// products in remove. Its hash chain must also lead to head, through configs that will be written to the history with it.
func (b *backlog) newestExtends(head *Head, remove []string) bool {
	if b.newest.Hash == head.Hash {
		return true
	}
	if b.newest.Document.Supersedes(head.Document) != nil {
		return false
	}
	for name := range head.Document.Products {
		if _, kept := b.newest.Document.Products[name]; !kept && !slices.Contains(remove, name) {
			return false
		}
	}
	previous := b.newest.Document.Previous
	for i := len(b.unstored) - 1; i >= 0 && previous != head.Hash; i-- {
		if b.unstored[i].Hash == previous {
			previous = b.unstored[i].Document.Previous
		}
	}
	return previous == head.Hash
}

// adoptIfNewer makes last, the config in the replicated state, the newest one if it is newer. It reports whether last was adopted.
func (b *backlog) adoptIfNewer(last *Head) bool {
	if last == nil || b.newest != nil && last.Document.Supersedes(b.newest.Document) != nil {
		return false
	}
	b.add(last) // its publisher may not have stored it
	return true
}

// add records a rendered and announced config as the newest, and as not yet stored.
func (b *backlog) add(head *Head) {
	b.newest = head
	b.unstored = append(slices.Clone(b.unstored), head)
	if len(b.unstored) > maxUnstored {
		b.unstored = b.unstored[1:]
	}
}

// supersede makes the next config supersede head, a config found in a mirror store. The next config gets a higher version. It also gets the
// products that only head has, or that head has at a higher epoch.
func (b *backlog) supersede(head *Head) {
	want := b.merged(Input{LastVersion: head.Document.Version})
	var newest Document
	if b.newest != nil {
		newest = *b.newest.Document
	}
	if newest.Version == head.Document.Version {
		want.LastVersion++ // or the newest would count as the next one
	}
	for name, p := range head.Document.Products {
		_, asked := b.asked.Products[name]
		ours, known := newest.Products[name]
		if !asked && !slices.Contains(want.Remove, name) && (!known || ours.Epoch < p.Epoch) {
			want.Products[name] = p
		}
	}
	b.want = want
}

// setStored records the store's current head, and drops the pending configs that are now in its history.
func (b *backlog) setStored(s *storedConfig) {
	b.stored = s
	if s.head == nil {
		return
	}
	at := slices.IndexFunc(b.unstored, func(h *Head) bool { return h.Hash == s.head.Hash })
	b.unstored = b.unstored[at+1:]
	if b.newest != nil && b.newest.Hash == s.head.Hash {
		b.want = Input{LastVersion: b.want.LastVersion} // newest carries the rest
	}
}

// resign discards all pending input and unstored configs, when this watcher loses the leadership.
func (b *backlog) resign() {
	b.want, b.asked, b.unstored = Input{}, Input{}, nil
}

// isStored reports whether the store is known to have head as its current config.
func (b *backlog) isStored(head *Head) bool {
	return b.stored != nil && b.stored.head != nil && bytes.Equal(b.stored.head.Bytes, head.Bytes)
}
