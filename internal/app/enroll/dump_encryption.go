package enroll

import (
	"fmt"
	"strings"
)

// Encryption holds the keys (of the tool age) with which a dump server encrypts its backups. The zero value has no keys.
type Encryption struct {
	// Identity is the content of the file with the private keys, and Recipients are the public keys.
	Identity   string
	Recipients []string
}

// identityFiles returns the file of the private keys, if there are any.
func (e Encryption) identityFiles() []file {
	if e.Identity == "" {
		return nil
	}
	return []file{{etcPath("identity.txt"), e.Identity, forService}}
}

// yaml returns the encryption line of dump.yaml, or "" if there are no keys.
func (e Encryption) yaml() string {
	var keys []string
	if len(e.Recipients) > 0 {
		quoted := make([]string, len(e.Recipients))
		for i, recipient := range e.Recipients {
			quoted[i] = quoteYAML(recipient)
		}
		keys = append(keys, fmt.Sprintf("recipients: [%s]", strings.Join(quoted, ", ")))
	}
	if e.Identity != "" {
		keys = append(keys, "identity: identity.txt")
	}
	if len(keys) == 0 {
		return ""
	}
	return fmt.Sprintf("encryption: {%s}\n", strings.Join(keys, ", "))
}

// lacksDecryptionKey reports whether the host has public keys to encrypt backups, but no private key to decrypt them.
func (e Encryption) lacksDecryptionKey() bool { return len(e.Recipients) > 0 && e.Identity == "" }
