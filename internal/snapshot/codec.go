package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// Codec compresses backup data with zstd at its fastest level. If it has recipients, it then encrypts each piece as an age file
// (age-encryption.org/v1). It is safe for concurrent use.
type Codec struct {
	encoder *zstd.Encoder
	decoder *zstd.Decoder
	keys    EncryptionKeys
	scratch sync.Pool // *[]byte, for what is compressed and not encrypted
}

// maxPlainBytes limits the decompressed size of one piece, so that damaged data cannot use up the memory.
const maxPlainBytes = 1 << 30

// ageMagic is how every age file begins (age-encryption.org/v1, "Header").
const ageMagic = "age-encryption.org/v1\n"

// ErrNoIdentity means that data is encrypted, and none of the given age identities decrypts it.
var ErrNoIdentity = errors.New("no age identity was given that decrypts it")

const helpIdentity = `--identity identity.txt; "failoverd backup identity PRODUCT --save identity.txt" fetches what the watchers have`

// ErrInClear stops a restore or a drill that would write in clear what MySQL encrypts at the source.
var ErrInClear = errors.New("MySQL encrypts it at the source, and the server that is to get it has no keyring. " +
	"Restore into a server with a keyring, or allow files in clear: --in-clear, or for drills drill.inClear in dump.yaml")

// NewCodec returns a Codec that only compresses. It cannot read encrypted data.
func NewCodec() (*Codec, error) { return NewEncryptedCodec(EncryptionKeys{}) }

// NewEncryptedCodec returns a Codec that encrypts for the recipients, if there are any. It also reads unencrypted data, because a store
// may hold both. It fails if there are identities and none of them matches the recipients.
func NewEncryptedCodec(keys EncryptionKeys) (*Codec, error) {
	// A sum over the plain content would be one more: what is stored has its SHA-256 in
	// the reference to it. Nothing, too, is stored as something that can be read back.
	// A window as large as a chunk is compresses as well as a larger one and costs a tenth less.
	// Text without repeats, such as random hexadecimal digits, is compressed only if literals always are.
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(ChunkBytes), zstd.WithEncoderCRC(false),
		zstd.WithZeroFrames(true), zstd.WithAllLitEntropyCompression(true))
	if err != nil {
		return nil, err
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxPlainBytes), zstd.WithDecoderConcurrency(0))
	if err != nil {
		return nil, err
	}
	b := &Codec{encoder: encoder, decoder: decoder, keys: keys}
	if len(keys.Identities) > 0 && len(keys.Recipients) > 0 {
		sealed, err := b.Seal(nil, []byte("a probe"))
		if err == nil {
			_, err = b.Open(sealed)
		}
		if err != nil {
			return nil, fmt.Errorf("the age identities do not fit the recipients; \"age-keygen -y FILE\" prints the recipient that fits an "+
				"identity file: %w", err)
		}
	}
	return b, nil
}

// Encrypts reports whether the codec encrypts what it writes.
func (b *Codec) Encrypts() bool { return len(b.keys.Recipients) > 0 }

// Recipients returns the public keys for which the codec encrypts, sorted.
func (b *Codec) Recipients() (keys []string) {
	for _, recipient := range b.keys.Recipients {
		if key, ok := recipient.(fmt.Stringer); ok { // as all are that ParseKeys returns
			keys = append(keys, key.String())
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// Seal compresses plain, encrypts it if the codec has recipients, and appends the result to dst.
func (b *Codec) Seal(dst, plain []byte) ([]byte, error) {
	if !b.Encrypts() {
		return b.encoder.EncodeAll(plain, dst), nil
	}
	scratch := b.takeScratch()
	defer b.scratch.Put(scratch)
	*scratch = b.encoder.EncodeAll(plain, (*scratch)[:0])
	sealed := bytes.NewBuffer(slices.Grow(dst, len(*scratch)+len(*scratch)>>10+1024)) // with age's header and tags
	w, err := age.Encrypt(sealed, b.keys.Recipients...)
	if err == nil {
		_, err = w.Write(*scratch)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	return sealed.Bytes(), nil
}

// takeScratch returns a buffer that the caller puts back into b.scratch.
func (b *Codec) takeScratch() *[]byte {
	if scratch, kept := b.scratch.Get().(*[]byte); kept {
		return scratch
	}
	return new([]byte)
}

// Open decrypts and decompresses what Seal wrote. The error is ErrNoIdentity if no identity fits, or else ErrDamaged.
func (b *Codec) Open(sealed []byte) ([]byte, error) { return b.appendOpened(nil, sealed) }

// appendOpened decrypts and decompresses sealed, and appends the result to dst.
func (b *Codec) appendOpened(dst, sealed []byte) ([]byte, error) {
	if bytes.HasPrefix(sealed, []byte(ageMagic)) {
		if len(b.keys.Identities) == 0 {
			return nil, fmt.Errorf("decrypt: the backup is encrypted, and %w (%s)", ErrNoIdentity, helpIdentity)
		}
		r, err := age.Decrypt(bytes.NewReader(sealed), b.keys.Identities...)
		if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
			return nil, fmt.Errorf("decrypt: %w (%s)", ErrNoIdentity, helpIdentity)
		}
		scratch := b.takeScratch()
		defer b.scratch.Put(scratch)
		*scratch = slices.Grow((*scratch)[:0], len(sealed)+bytes.MinRead)
		compressed := bytes.NewBuffer(*scratch)
		if err == nil {
			_, err = compressed.ReadFrom(r)
		}
		if err != nil {
			return nil, fmt.Errorf("decrypt: %w: %w", ErrDamaged, err)
		}
		sealed = compressed.Bytes()
	}
	plain, err := b.decoder.DecodeAll(sealed, dst)
	if err != nil {
		return nil, fmt.Errorf("decompress: %w: %w", ErrDamaged, err)
	}
	return plain, nil
}

// EncryptionKeys are the recipients for which a Codec encrypts, and the identities with which it decrypts. Without
// recipients it does not encrypt.
type EncryptionKeys struct {
	Recipients []age.Recipient
	Identities []age.Identity
}

// String describes the keys without the identities, so that they never reach a log.
func (k EncryptionKeys) String() string {
	return fmt.Sprintf("{%d recipients, %d identities}", len(k.Recipients), len(k.Identities))
}

// GoString keeps the identities out of %#v output.
func (k EncryptionKeys) GoString() string { return k.String() }

// ParseKeys parses age public keys (recipients, as "age-keygen -y" prints them) and a private key file (identities, which may be nil).
// No error quotes a private key.
func ParseKeys(recipients []string, identities io.Reader) (keys EncryptionKeys, err error) {
	keys.Recipients, err = agekey.ParseRecipients(recipients)
	if err != nil || identities == nil {
		return keys, err
	}
	text, err := io.ReadAll(identities)
	if err != nil {
		return EncryptionKeys{}, fmt.Errorf("age identities: %w", err)
	}
	found, err := agekey.Parse(string(text))
	keys.Identities = found.ForAge()
	return keys, err
}
