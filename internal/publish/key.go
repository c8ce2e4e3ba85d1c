package publish

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
)

// PrivateKey is the Ed25519 key that signs published configs. Formatting it prints only its ID.
type PrivateKey struct{ key ed25519.PrivateKey }

// PublicKey is an Ed25519 key that verifies published configs.
type PublicKey struct{ key ed25519.PublicKey }

const (
	privateBlock = "PRIVATE KEY" // PKCS #8
	publicBlock  = "PUBLIC KEY"  // PKIX SubjectPublicKeyInfo
)

// GenerateKey returns a new signing key.
func GenerateKey() (PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return PrivateKey{key}, err
}

// ParsePrivateKey reads a PEM file with a PKCS #8 ed25519 key, as
// "openssl genpkey -algorithm ed25519" writes it too.
func ParsePrivateKey(pemBytes []byte) (PrivateKey, error) {
	block, _ := pem.Decode(pemBytes)
	if block == nil || block.Type != privateBlock {
		return PrivateKey{}, fmt.Errorf("it has no PEM block %q: give the publish.key that \"failoverd key generate\" made", privateBlock)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		// The parser's error could quote the input.
		return PrivateKey{}, errors.New("its PEM block holds no PKCS #8 key: give the publish.key that \"failoverd key generate\" made")
	}
	key, isEd25519 := parsed.(ed25519.PrivateKey)
	if !isEd25519 {
		return PrivateKey{}, fmt.Errorf("it is not an ed25519 key (%T): give the publish.key that \"failoverd key generate\" made", parsed)
	}
	return PrivateKey{key}, nil
}

// ParsePublicKeys reads a PEM file with one or more PKIX ed25519 keys.
func ParsePublicKeys(pemBytes []byte) ([]PublicKey, error) {
	var keys []PublicKey
	for {
		var block *pem.Block
		block, pemBytes = pem.Decode(pemBytes)
		if block == nil {
			break
		}
		if block.Type == privateBlock {
			return nil, errors.New("this is the private key; it belongs to the watchers only")
		}
		if block.Type != publicBlock {
			return nil, fmt.Errorf("it has a PEM block %q, not %q: give the publish.pub that \"failoverd key generate\" made",
				block.Type, publicBlock)
		}
		parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("public key %d: %w", len(keys)+1, err)
		}
		key, isEd25519 := parsed.(ed25519.PublicKey)
		if !isEd25519 {
			return nil, fmt.Errorf("public key %d is not an ed25519 key (%T): give the publish.pub that \"failoverd key generate\" made",
				len(keys)+1, parsed)
		}
		keys = append(keys, PublicKey{key})
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("it has no PEM block %q: give the publish.pub that \"failoverd key generate\" made", publicBlock)
	}
	return keys, nil
}

// PEM encodes the key as PKCS #8 PEM. Only the watchers may be able to read the file.
func (k PrivateKey) PEM() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(k.key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: privateBlock, Bytes: der}), nil
}

// Public returns the key that checks k's signatures.
func (k PrivateKey) Public() PublicKey {
	return PublicKey{k.key.Public().(ed25519.PublicKey)}
}

// ID is the public key's ID; empty for the zero key.
func (k PrivateKey) ID() string {
	if k.key == nil {
		return ""
	}
	return k.Public().ID()
}

// Format hides the key from every fmt verb.
func (k PrivateKey) Format(f fmt.State, _ rune) {
	if k.key == nil {
		_, _ = io.WriteString(f, "no signing key")
		return
	}
	_, _ = io.WriteString(f, "signing key "+k.ID())
}

// PEM encodes the key as PKIX PEM.
func (k PublicKey) PEM() ([]byte, error) {
	der, err := x509.MarshalPKIXPublicKey(k.key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: publicBlock, Bytes: der}), nil
}

// ID is a short hash of the key, for people and for the signature's keyId.
func (k PublicKey) ID() string {
	sum := sha256.Sum256(k.key)
	return hex.EncodeToString(sum[:8])
}

func (k PublicKey) String() string { return "public key " + k.ID() }
