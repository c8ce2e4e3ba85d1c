package enroll

import (
	"fmt"
	"strings"
)

// Encryption is the pair of age keys with which a dump server encrypts its backups. The zero value encrypts nothing.
type Encryption struct {
	// Identity is the content of the file with the private keys, and Recipients are their public keys.
	Identity   string
	Recipients []string
}

// files returns the file of the private keys, if there are any.
func (e Encryption) files() []file {
	if e.Identity == "" {
		return nil
	}
	return []file{{etc("identity.txt"), e.Identity, forService}}
}

// yaml returns the lines of dump.yaml.
func (e Encryption) yaml() string {
	if e.Identity == "" {
		return ""
	}
	return fmt.Sprintf("encryption: {recipients: [%s], identity: identity.txt}\n", strings.Join(e.Recipients, ", "))
}
