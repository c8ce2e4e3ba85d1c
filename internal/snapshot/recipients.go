package snapshot

import (
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
)

// RecipientsOf returns the public keys of the private keys in an age identity file.
func RecipientsOf(identities io.Reader) (recipients []string, err error) {
	keys, err := ParseKeys(nil, identities)
	for _, identity := range keys.Identities {
		var recipient fmt.Stringer
		switch identity := identity.(type) {
		case *age.X25519Identity:
			recipient = identity.Recipient()
		case *age.HybridIdentity:
			recipient = identity.Recipient()
		default:
			return nil, errors.New("the file of age identities has a key whose public key cannot be computed")
		}
		recipients = append(recipients, recipient.String())
	}
	return recipients, err
}
