package record

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Stamp is a TXT record that names the config from which a product's DNS records were written. Every update also replaces the stamp, by
// compare-and-swap, so a follower with an older config can never overwrite newer records.
type Stamp struct {
	Epoch   uint64 // the epoch of the product
	Version uint64 // the version of the config
}

// stampFormat is the text of the TXT record that names the config from which a product's DNS records were written.
const stampFormat = "failoverd epoch=%d version=%d"

func (s Stamp) String() string { return fmt.Sprintf(stampFormat, s.Epoch, s.Version) }

// After reports whether s is from a newer config than other.
func (s Stamp) After(other Stamp) bool {
	return s.Epoch > other.Epoch || s.Epoch == other.Epoch && s.Version > other.Version
}

// recordSet returns the stamp as a TXT record set.
func (s Stamp) recordSet(n Names, ttl time.Duration) Set {
	return Set{Name: stampName(n), Type: TXT, TTL: ttl, Values: []string{s.String()}}
}

// stampLabel begins the DNS name of the TXT record that names the config from which a product's records were written.
const stampLabel = "_failoverd."

// IsStamp reports whether a DNS name is the name of a Stamp. Only such names use TXT records, and they use no other type.
func IsStamp(name string) bool { return strings.HasPrefix(name, stampLabel) }

// stampName returns the DNS name of a product's Stamp. It is a subdomain, because a CNAME cannot share its name with other records.
func stampName(n Names) string {
	if n.Writer == "" {
		return stampLabel + FullName(n.Readers)
	}
	return stampLabel + FullName(n.Writer)
}

// findStamp finds and parses the product's Stamp among the record sets in have. It ignores other text under that name, which a wildcard
// record may return.
func findStamp(have []Set, n Names) (stamp Stamp, set Set, found bool) {
	at := slices.IndexFunc(have, func(s Set) bool { return s.Name == stampName(n) && s.Type == TXT })
	if at < 0 || len(have[at].Values) != 1 {
		return Stamp{}, Set{}, false
	}
	_, err := fmt.Sscanf(have[at].Values[0], stampFormat, &stamp.Epoch, &stamp.Version)
	return stamp, have[at], err == nil
}
