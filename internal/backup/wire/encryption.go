package wire

import (
	"net/url"
	"strings"
)

// Encryption lists the public keys for which a dump service encrypts the backups. Without recipients they are not encrypted.
type Encryption struct {
	// Recipients are age public keys.
	Recipients []string `json:"recipients"`
	// Unchosen is true if the backups are in clear only because an earlier release has begun them so.
	Unchosen bool `json:"unchosen,omitempty"`
	// Lacks are the recipients, present or retired, whose identity the service's host does not have.
	Lacks []string `json:"lacks,omitempty"`
}

// AddTo adds the recipients to the URL query of a report.
func (e Encryption) AddTo(query url.Values) {
	query.Set("recipients", strings.Join(e.Recipients, " "))
	if len(e.Lacks) > 0 {
		query.Set("lacks", strings.Join(e.Lacks, " "))
	}
	if e.Unchosen {
		query.Set("unchosen", "true")
	}
}

// ParseEncryption reads the backups' encryption keys from the URL query of a report. It returns nil if the query lacks the parameter.
func ParseEncryption(query url.Values) *Encryption {
	if !query.Has("recipients") {
		return nil
	}
	return &Encryption{Recipients: strings.Fields(query.Get("recipients")), Unchosen: query.Has("unchosen"),
		Lacks: strings.Fields(query.Get("lacks"))}
}

// Keyless says of which backups nobody is known to hold the key. They do not count as restorable.
type Keyless string

// The values of Keyless. The zero value means none.
const (
	// KeylessEarlier are the snapshots that the dump service cannot open.
	KeylessEarlier Keyless = "earlier"
	// KeylessAll are all backups, for the binary log that is shipped now cannot be opened.
	KeylessAll Keyless = "all"
)

// Identities are the private keys of a product's backups, as a dump service and the watchers give them to each other.
type Identities struct {
	Keys []string `json:"keys"`
}

// String hides the keys.
func (Identities) String() string { return "(identities)" }
