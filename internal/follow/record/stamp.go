package record

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Stamp tells from which config a product's records are. It is a TXT record beside them. Whoever changes the records
// changes it too, provided that it is as it was read: a follower that knows less than another can never write over it.
type Stamp struct {
	Epoch   uint64 // the product's
	Version uint64 // the document's
}

const stampFormat = "failoverd epoch=%d version=%d"

func (s Stamp) String() string { return fmt.Sprintf(stampFormat, s.Epoch, s.Version) }

// After says whether s is from a newer config.
func (s Stamp) After(other Stamp) bool {
	return s.Epoch > other.Epoch || s.Epoch == other.Epoch && s.Version > other.Version
}

// set is the record of the stamp.
func (s Stamp) set(n Names, ttl time.Duration) Set {
	return Set{Name: stampName(n), Type: TXT, TTL: ttl, Values: []string{s.String()}}
}

const stampLabel = "_failoverd."

// IsStamp says whether a name is that of a stamp. Only its TXT record matters, and of other names only the other types.
func IsStamp(name string) bool { return strings.HasPrefix(name, stampLabel) }

// stampName is below a name of the product, because a CNAME has its name for itself.
func stampName(n Names) string {
	if n.Writer == "" {
		return stampLabel + FullName(n.Readers)
	}
	return stampLabel + FullName(n.Writer)
}

// findStamp returns the stamp among the sets. A wildcard of the zone may show another text under its name.
func findStamp(have []Set, n Names) (stamp Stamp, set Set, found bool) {
	at := slices.IndexFunc(have, func(s Set) bool { return s.Name == stampName(n) && s.Type == TXT })
	if at < 0 || len(have[at].Values) != 1 {
		return Stamp{}, Set{}, false
	}
	_, err := fmt.Sscanf(have[at].Values[0], stampFormat, &stamp.Epoch, &stamp.Version)
	return stamp, have[at], err == nil
}
