package wire

import (
	"net/url"
	"strings"
)

// Encryption says for whom a dump service encrypts the backups. Without recipients they are not encrypted.
type Encryption struct {
	// Recipients are age public keys.
	Recipients []string
}

// AddTo adds the encryption to a query, for the reason given at Schedule.Query.
func (e Encryption) AddTo(query url.Values) { query.Set("recipients", strings.Join(e.Recipients, " ")) }

// ParseEncryption is the inverse of Encryption.AddTo. It returns nil for a query that does not say.
func ParseEncryption(query url.Values) *Encryption {
	if !query.Has("recipients") {
		return nil
	}
	return &Encryption{Recipients: strings.Fields(query.Get("recipients"))}
}
