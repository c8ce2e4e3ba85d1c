package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// packBytes is the size at which a pack is finished. Larger packs cost less, because stores charge for requests and a pack takes six. But a
// pack can be removed only when nothing in it is used any more.
const packBytes = 32 << 20

// abortTimeout bounds the removal of an upload that failed.
const abortTimeout = 10 * time.Second

// Packer combines small pieces of data into packs (objects of 32 MiB and more), and uploads them while they grow. Each goroutine needs its
// own Packer. Call Close if the work ends before a Flush.
type Packer struct {
	store  object.Store
	codec  *Codec
	prefix string // a pack's key is this prefix and a number
	number int

	upload object.Upload // the current pack's upload; nil before its first piece
	bytes  int64         // the size of the current pack
	last   Ref           // the last piece of the current pack
	sealed []byte        // a reused buffer for one encoded piece
	stored int64         // the total size of all added pieces
}

// NewPacker returns a Packer whose packs' keys are prefix and a number. No other Packer may ever use that prefix.
func NewPacker(store object.Store, codec *Codec, prefix string) *Packer {
	return &Packer{store: store, codec: codec, prefix: prefix, number: 1}
}

// Stored returns the total bytes of all added pieces.
func (p *Packer) Stored() int64 { return p.stored }

// Add compresses and encrypts a piece, appends it to the pack and returns its location. It is stored only after a Flush. After an error,
// which names the object, the pack is discarded and the Packer is unusable.
func (p *Packer) Add(ctx context.Context, plain []byte) (Ref, error) {
	sealed, err := p.codec.Seal(p.sealed[:0], plain)
	if err != nil {
		p.Close()
		return Ref{}, fmt.Errorf("pack %s: %w", p.key(), err)
	}
	p.sealed = sealed
	return p.AddSealed(ctx, sealed)
}

// AddSealed is Add for a piece that the codec has sealed already.
func (p *Packer) AddSealed(ctx context.Context, sealed []byte) (Ref, error) {
	ref, err := p.add(ctx, sealed)
	if err != nil {
		p.Close()
		return Ref{}, fmt.Errorf("pack %s: %w", p.key(), err)
	}
	if p.bytes >= packBytes {
		err = p.Flush(ctx)
	}
	return ref, err
}

// add appends a piece to the current pack's upload, which it starts if needed. It returns the location.
func (p *Packer) add(ctx context.Context, sealed []byte) (_ Ref, err error) {
	if p.upload == nil {
		if p.upload, err = p.store.Upload(ctx, p.key()); err != nil {
			return Ref{}, err
		}
	}
	if err := p.upload.Write(ctx, sealed); err != nil {
		return Ref{}, err
	}
	p.last = newRef(p.key(), sealed)
	p.last.Offset = p.bytes
	p.bytes += p.last.Bytes
	p.stored += p.last.Bytes
	return p.last, nil
}

// Flush completes the upload of the current pack, if there is one.
func (p *Packer) Flush(ctx context.Context) error {
	if p.upload == nil {
		return nil
	}
	if err := commitUpload(ctx, p.store, p.upload, p.last); err != nil {
		p.Close()
		return fmt.Errorf("pack %s: %w", p.key(), err)
	}
	p.upload, p.bytes = nil, 0
	p.number++
	return nil
}

// Close aborts the upload of what was added and not flushed. It may be called at any time, also after the caller's context has ended. If
// the abort fails, a later sweep removes the upload.
func (p *Packer) Close() {
	if p.upload == nil {
		return
	}
	abortUpload(p.upload)
	p.upload, p.bytes = nil, 0
}

// key returns the object key of the current pack.
func (p *Packer) key() string { return fmt.Sprintf("%s%06d", p.prefix, p.number) }

// PutEncoded compresses and encrypts plain, and writes it as a new object under key.
func PutEncoded(ctx context.Context, store object.Store, codec *Codec, key string, plain []byte) (Ref, error) {
	sealed, err := codec.Seal(nil, plain)
	if err != nil {
		return Ref{}, err
	}
	return putIfAbsent(ctx, store, key, sealed)
}

// Overwrite writes an object in the manner of an upload, which outlasts a short outage.
func Overwrite(ctx context.Context, store object.Store, key string, body []byte) error {
	upload, err := store.Upload(ctx, key)
	if err != nil {
		return err
	}
	if err = upload.Write(ctx, body); err == nil {
		err = upload.Commit(ctx, object.Always)
	}
	if err != nil {
		abortUpload(upload)
	}
	return err
}

// putIfAbsent writes a new object. It is no error if the same object exists already.
func putIfAbsent(ctx context.Context, store object.Store, key string, body []byte) (Ref, error) {
	ref := newRef(key, body)
	upload, err := store.Upload(ctx, key)
	if err != nil {
		return Ref{}, err
	}
	if err = upload.Write(ctx, body); err == nil {
		err = commitUpload(ctx, store, upload, ref)
	}
	if err != nil {
		abortUpload(upload)
		return Ref{}, err
	}
	return ref, nil
}

// commitUpload completes an upload. A lost reply can make a successful commit look like a conflict or an outage, so it then reads the last
// piece that was written (last) back to see whether the object is ours.
func commitUpload(ctx context.Context, store object.Store, upload object.Upload, last Ref) error {
	err := upload.Commit(ctx, object.IfAbsent)
	if !errors.Is(err, object.ErrConflict) && !errors.Is(err, object.ErrUnavailable) {
		return err
	}
	if last.Bytes == 0 {
		return err
	}
	if _, readErr := readFrom(ctx, store, last); readErr != nil {
		return err
	}
	return nil
}

// abortUpload cancels an upload and ignores errors: a later sweep removes what is left.
func abortUpload(upload object.Upload) {
	ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
	defer cancel()
	_ = upload.Abort(ctx)
}

// newRef returns the reference to a whole object with these stored bytes.
func newRef(key string, sealed []byte) Ref {
	sum := sha256.Sum256(sealed)
	return Ref{Key: key, Bytes: int64(len(sealed)), SHA256: hex.EncodeToString(sum[:])}
}

// Read reads, verifies, decrypts and decompresses the data at ref. The error names the object and the range that is missing or damaged.
func Read(ctx context.Context, store object.Store, codec *Codec, ref Ref) ([]byte, error) {
	return ReadInto(ctx, nil, store, codec, ref)
}

// ReadInto reads, verifies, decrypts and decompresses the data at ref, and reuses the memory of buffer.
func ReadInto(ctx context.Context, buffer []byte, store object.Store, codec *Codec, ref Ref) ([]byte, error) {
	sealed, err := readRaw(ctx, store, ref)
	if err != nil {
		return nil, err
	}
	plain, err := codec.appendOpened(buffer[:0], sealed)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ref, err)
	}
	return plain, nil
}

// readRaw reads the bytes at ref as they are stored, and verifies their checksum.
func readRaw(ctx context.Context, store object.Store, ref Ref) ([]byte, error) {
	if several, ok := store.(*fallbackStore); ok {
		return several.readRaw(ctx, ref)
	}
	return readFrom(object.Patiently(ctx), store, ref)
}

// readFrom is readRaw for one store, with the patience that ctx asks for.
func readFrom(ctx context.Context, store object.Store, ref Ref) ([]byte, error) {
	sealed, err := store.GetRange(ctx, ref.Key, ref.Offset, ref.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ref, err)
	}
	if err := ref.verify(sealed); err != nil {
		return nil, err
	}
	return sealed, nil
}

// verify returns ErrDamaged unless the stored bytes have the reference's size and SHA-256.
func (r Ref) verify(sealed []byte) error {
	if got := newRef(r.Key, sealed); got.Bytes != r.Bytes || got.SHA256 != r.SHA256 {
		return fmt.Errorf("%s: %w", r, ErrDamaged)
	}
	return nil
}

func (r Ref) String() string {
	return fmt.Sprintf("bytes %d to %d of %s", r.Offset, r.Offset+r.Bytes, r.Key)
}
