// Package agekey reads the keys of the tool age (age-encryption.org), with which backups and saved transactions are encrypted. A private
// key is an identity, and its public key a recipient. No error of the package quotes a private key. It must not know chains or backups.
package agekey

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"filippo.io/age"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// Identity is one private key, of either kind: X25519 or post-quantum.
type Identity struct {
	age.Identity
	// Recipient is its public key.
	Recipient string
	secret    string
}

// String returns the public key, so that the private one reaches no log.
func (i Identity) String() string { return Short(i.Recipient) }

// GoString does the same for %#v.
func (i Identity) GoString() string { return i.String() }

// Secret returns the private key, as age-keygen writes it.
func (i Identity) Secret() string { return i.secret }

// Identities are private keys, each once, in the order in which they were found.
type Identities []Identity

// ErrNone means that a text has no private key.
var ErrNone = errors.New("it contains no valid age identity (a private key, as age-keygen writes it)")

// keyInText finds a key that may be wrapped anywhere. Both kinds have 58 characters after the "1", so what is joined to the end does not
// matter. The second group has the capitals that make a key on its own line too long.
var keyInText = regexp.MustCompile(`(?m)((?i)` + wrapped("AGE-SECRET-KEY-") + `(?:` + wrapped("PQ-") + `)?1(?:\s*[0-9A-Z]){20,58})` +
	`([0-9A-Z]+$)?`)

func wrapped(word string) string { return strings.Join(strings.Split(word, ""), `\s*`) + `\s*` }

// Parse returns the keys of an identity file. In any other text, such as a password manager's note or export, it searches for them.
func Parse(text string) (all Identities, err error) {
	if parsed, err := age.ParseIdentities(strings.NewReader(text)); err == nil { // so a key that is commented out stays so
		return described(parsed), nil
	}
	text = strings.Map(plainRune, strings.NewReplacer(`\n`, " ", `\r`, " ", `\t`, " ").Replace(text))
	for _, at := range keyInText.FindAllStringSubmatchIndex(text, -1) {
		key := strings.ToUpper(strings.Join(strings.Fields(text[at[0]:at[1]]), ""))
		parsed, err := age.ParseIdentities(strings.NewReader(key))
		if err != nil { // it may quote a part of the key
			return nil, fmt.Errorf("the age identity in line %d is cut off or mistyped", 1+strings.Count(text[:at[0]], "\n"))
		}
		all = all.With(described(parsed))
	}
	if len(all) == 0 {
		return nil, ErrNone
	}
	return all, nil
}

// plainRune undoes what text editors do to dashes and spaces, and drops what nobody sees.
func plainRune(r rune) rune {
	switch {
	case r == 0, unicode.Is(unicode.Cf, r):
		return -1
	case unicode.Is(unicode.Pd, r):
		return '-'
	case r != '\n' && unicode.IsSpace(r):
		return ' '
	}
	return r
}

func described(parsed []age.Identity) (all Identities) {
	for _, key := range parsed {
		switch key := key.(type) {
		case *age.X25519Identity:
			all = all.With(Identities{{key, key.Recipient().String(), key.String()}})
		case *age.HybridIdentity:
			all = all.With(Identities{{key, key.Recipient().String(), key.String()}})
		}
	}
	return all
}

// ReadFile returns the keys in a file, or none if path is empty.
func ReadFile(path string) (Identities, error) {
	if path == "" {
		return nil, nil
	}
	text, err := textfile.Read(path)
	if err != nil && keyInText.MatchString(path) {
		return nil, errors.New("that is the key itself, and no file: save it in one, and give that file's name")
	}
	if err != nil {
		return nil, err
	}
	all, err := Parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}

// With returns these keys, followed by those of more that they lack.
func (all Identities) With(more Identities) Identities {
	all = slices.Clip(all)
	for _, key := range more {
		if !all.Opens(key.Recipient) {
			all = append(all, key)
		}
	}
	return all
}

// Opens reports whether one of the keys decrypts what is encrypted for these recipients.
func (all Identities) Opens(recipients ...string) bool {
	return slices.ContainsFunc(all, func(key Identity) bool { return slices.Contains(recipients, key.Recipient) })
}

// Recipients returns the public keys.
func (all Identities) Recipients() (recipients []string) {
	for _, key := range all {
		recipients = append(recipients, key.Recipient)
	}
	return recipients
}

// ForAge returns the keys as the library takes them.
func (all Identities) ForAge() (keys []age.Identity) {
	for _, key := range all {
		keys = append(keys, key.Identity)
	}
	return keys
}

// File returns the content of an identity file with these keys and nothing else. It is empty if there are none.
func (all Identities) File() string {
	if len(all) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString("# The identity of failoverd's backups. No backup can be read without it.\n")
	for _, key := range all {
		fmt.Fprintf(&text, "# public key: %s\n%s\n", key.Recipient, key.secret)
	}
	return text.String()
}
