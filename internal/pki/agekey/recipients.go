package agekey

import (
	"fmt"
	"strings"

	"filippo.io/age"
)

// recipient is a public key that can be used together with one of the other kind. age refuses that by default, because the result is not
// post-quantum. But while one key follows another, a backup that is as safe as the earlier ones is better than none.
type recipient interface {
	age.Recipient
	fmt.Stringer
}

// unlabelled hides the method by which age tells the kinds apart, as the documentation of age.HybridRecipient.WrapWithLabels describes.
type unlabelled struct{ recipient }

// ParseRecipients parses public keys, as "age-keygen -y" prints them. Each result is a fmt.Stringer.
func ParseRecipients(keys []string) ([]age.Recipient, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	//lint:ignore SA1019 Its successor refuses the X25519 keys that stores have.
	parsed, err := age.ParseRecipients(strings.NewReader(strings.Join(keys, "\n")))
	if err != nil {
		return nil, fmt.Errorf("age recipients: %w", err)
	}
	for i, key := range parsed {
		if hybrid, is := key.(*age.HybridRecipient); is {
			parsed[i] = unlabelled{hybrid}
		}
	}
	return parsed, nil
}

// shownLength is the length of an X25519 public key. A post-quantum one has 2,000 characters.
const shownLength = 62

// Short lists public keys for a sentence. Of a post-quantum one it has only the beginning.
func Short(recipients ...string) string {
	shown := make([]string, len(recipients))
	for i, key := range recipients {
		shown[i] = key
		if len(key) > shownLength {
			shown[i] = key[:shownLength] + "…"
		}
	}
	return strings.Join(shown, ", ")
}
