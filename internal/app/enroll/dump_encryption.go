package enroll

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// IdentityName is the file in /etc/failoverd that has the identity of the backups.
const IdentityName = "identity.txt"

// Encryption holds the keys (of the tool age) with which backups are encrypted. The zero value has no keys.
type Encryption struct {
	// Identity is the content of the file with the private keys, and Recipients are the public keys.
	Identity   string
	Recipients []string
	// file is the name of Identity in /etc/failoverd, or "" if the host gets none. In a preview, Identity may be empty all the same.
	file string
}

// EncryptionWith returns the Encryption that has these keys. Nothing else of their file is passed on: it may be an export of passwords.
func EncryptionWith(keys agekey.Identities) Encryption {
	if len(keys) == 0 {
		return Encryption{}
	}
	return Encryption{keys.File(), keys.Recipients(), IdentityName}
}

// grantedEncryption returns the installation's keys, or the zero value if it has none.
func grantedEncryption(s api.Settings) Encryption {
	if len(s.Recipients) == 0 {
		return Encryption{}
	}
	return Encryption{s.Identity, s.Recipients, IdentityName}
}

// presentOrNewEncryption returns the identity that an earlier attempt or installation has left on this host, or else a new one.
func presentOrNewEncryption() (Encryption, error) {
	present, err := agekey.ReadFile(etcPath(IdentityName))
	if err == nil {
		return EncryptionWith(present), nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return Encryption{}, refusef("%v", err).WithHelp("move that file away, and repeat this command")
	}
	identity, err := snapshot.NewIdentity()
	if err != nil {
		return Encryption{}, err
	}
	made, err := agekey.Parse(identity)
	return EncryptionWith(made), err
}

// chooseEncryption returns the keys of a dump server of product. given are the operator's, and granted the installation's. stored are the
// public keys of the earlier backups: the installation's identity is not added to them.
func chooseEncryption(product string, given, granted Encryption, stored []string) Encryption {
	isStored := func(recipient string) bool { return slices.Contains(stored, recipient) }
	switch {
	case given.file != "" && granted.file != "" && !slices.Equal(given.Recipients, granted.Recipients):
		given.file = "identity-" + product + ".txt" // the host may be a watcher too, now or later
		return given
	case given.file != "":
		return given
	case len(stored) == 0 || slices.ContainsFunc(granted.Recipients, isStored):
		granted.Recipients = nil // the service takes them from the identity, unless a person has chosen backups in clear
		return granted
	}
	return Encryption{}
}

// planIdentity adds the step that writes the identity, if there is one. Another one in its place may be the only copy, and is moved aside.
func (p *Plan) planIdentity(e Encryption) {
	identity := file{etcPath(e.file), e.Identity, forService}
	if e.file == "" {
		return
	}
	p.addPart(ofServices, "write "+identity.path+", the key of the backups", func(context.Context) error {
		if exists(identity.path) && !identity.isUpToDate() {
			former := strings.TrimSuffix(identity.path, ".txt") + time.Now().UTC().Format("-until-20060102T150405.000Z.txt")
			if err := os.Rename(identity.path, former); err != nil {
				return err
			}
		}
		return identity.write()
	})
}

// KeepIdentityAdvice returns the two sentences that say what to do with the identity in the file at path.
func KeepIdentityAdvice(path, product string) []string {
	return []string{fmt.Sprintf("Copy %s to a safe place: no backup can be read without it.", path),
		fmt.Sprintf("Keep it off these hosts and out of the store. Show the copy: failoverd backup identity %s COPY", product)}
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
	if e.file != "" {
		keys = append(keys, "identity: "+e.file)
	}
	if len(keys) == 0 {
		return ""
	}
	return fmt.Sprintf("encryption: {%s}\n", strings.Join(keys, ", "))
}

// lacksDecryptionKey reports whether the host has public keys to encrypt backups, but no private key to decrypt them.
func (e Encryption) lacksDecryptionKey() bool { return len(e.Recipients) > 0 && e.file == "" }
