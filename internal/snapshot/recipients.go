package snapshot

import (
	"filippo.io/age"

	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// GenerateKey returns a new private key of the kind that failoverd encrypts backups with.
func GenerateKey() (*age.X25519Identity, error) {
	//lint:ignore SA1019 The public key of the other kind has 2,000 characters, which nobody can compare, and age before 1.3 cannot use it.
	return age.GenerateX25519Identity()
}

// NewIdentity returns the content of a new age identity file, as age-keygen writes it.
func NewIdentity() (string, error) {
	key, err := GenerateKey()
	if err != nil {
		return "", err
	}
	identity, err := agekey.Parse(key.String())
	return identity.File(), err
}
