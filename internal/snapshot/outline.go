package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Outline is the part of an encrypted snapshot that is readable without a key: enough to decide how long it is kept, on
// a machine that stores snapshots and cannot decrypt them. It is the first line of the manifest's object.
type Outline struct {
	Sealed   string      `json:"sealed"` // the encryption scheme of the rest of the manifest
	Timeline uint64      `json:"timeline,omitempty"`
	Epoch    uint64      `json:"epoch"`
	UUID     string      `json:"uuid,omitempty"`
	Role     Role        `json:"role,omitempty"`
	GTIDs    gtidset.Set `json:"gtids,omitzero"`
	Point    time.Time   `json:"point"`
	Physical bool        `json:"physical,omitempty"`
	Full     bool        `json:"full"` // a full snapshot refers only to its own objects
	Diverged gtidset.Set `json:"diverged,omitzero"`
	// Finished, StallMs and Totals let such a machine report the backup status. Earlier releases did not write them.
	Finished time.Time `json:"finished,omitzero"`
	StallMs  int64     `json:"stallMs,omitempty"`
	Totals   Totals    `json:"totals,omitzero"`
	Checked  bool      `json:"checked,omitempty"`
}

// encryptionScheme names the encryption of a manifest. outlineMagic is the start of every encrypted manifest.
const (
	encryptionScheme = "age"
	outlineMagic     = `{"sealed":"age",`
)

// Sealed reports whether the manifest could not be decrypted, so that it has only the fields of its unencrypted summary (Outline).
func (m Manifest) Sealed() bool { return m.Format == 0 }

// OnlyEncrypts reports whether the codec has the public key alone, and so cannot read what it writes.
func (b *Codec) OnlyEncrypts() bool { return b.Encrypts() && len(b.keys.Identities) == 0 }

// decodeOutline decodes the unencrypted first line of an encrypted manifest. The error is ErrDamaged if there is none.
func decodeOutline(body []byte, product, id string) (Manifest, error) {
	began, err := TimeOfID(id)
	if err != nil {
		return Manifest{}, err
	}
	line, _, is := splitOutline(body)
	if !is {
		return Manifest{}, fmt.Errorf("%w: it has no outline", ErrDamaged)
	}
	var outline Outline
	if err := json.Unmarshal(line, &outline); err != nil || outline.Point.IsZero() {
		return Manifest{}, fmt.Errorf("%w: its outline cannot be parsed", ErrDamaged)
	}
	return Manifest{ID: id, Product: product, Epoch: outline.Epoch, Started: began, Point: outline.Point,
		Finished: cmp.Or(outline.Finished, outline.Point), StallMs: outline.StallMs, Totals: outline.Totals,
		Physical: outline.Physical, Encrypted: true, Checked: outline.Checked,
		Full: outline.Full, Diverged: outline.Diverged, Timeline: max(outline.Timeline, FirstTimeline), UUID: outline.UUID,
		Role: outline.Role, GTIDs: outline.GTIDs}, nil
}

// ListOwnData lists the objects that a full snapshot wrote, without decrypting it. Their checksums are encrypted but their total size is
// known: the error is ErrDamaged if they are smaller.
func ListOwnData(ctx context.Context, store object.Store, m Manifest) ([]object.Entry, error) {
	prefix := DataPrefix(m.Product, m.ID)
	entries, err := store.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	var size int64
	for _, e := range entries {
		size += e.Size
	}
	if size == 0 || size < m.Totals.StoredBytes {
		return nil, fmt.Errorf("%s: objects are missing or cut off, %d bytes are left: %w", prefix, size, ErrDamaged)
	}
	return entries, nil
}

// encryptManifest encrypts body, the JSON of m, and puts an unencrypted summary (Outline) before it.
func encryptManifest(codec *Codec, m Manifest, body []byte) ([]byte, error) {
	outline, err := json.Marshal(Outline{Sealed: encryptionScheme, Epoch: m.Epoch, Point: m.Point, Full: m.Full, Diverged: m.Diverged,
		Physical: m.Physical, Finished: m.Finished, StallMs: m.StallMs, Totals: m.Totals,
		Timeline: m.Timeline, UUID: m.UUID, Role: m.Role, GTIDs: m.GTIDs, Checked: m.Checked})
	if err != nil {
		return nil, err
	}
	return codec.Seal(append(outline, '\n'), body)
}

// splitOutline splits an encrypted manifest into its unencrypted first line and the encrypted remainder. is reports whether body is such a
// manifest.
func splitOutline(body []byte) (outline, sealed []byte, is bool) {
	if !bytes.HasPrefix(body, []byte(outlineMagic)) {
		return nil, body, false
	}
	outline, sealed, is = bytes.Cut(body, []byte("\n"))
	return outline, sealed, is
}
