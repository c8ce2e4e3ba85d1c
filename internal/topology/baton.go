package topology

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Baton is the right to write. It travels in the binary log as an empty transaction, whose GTID is Holder:Term.
type Baton struct {
	// Holder is a UUID that is made from the name of the site that may write.
	Holder string `json:"holder"`
	// Term is one above that of all earlier batons.
	Term int64 `json:"term"`
}

// batonPrefix begins the UUID of every baton. MySQL makes UUIDs of version 1, and these have version 8. It is a stored format.
const batonPrefix = "fa110fe2-ba70-8000-"

// Next returns the baton that follows b, for the named site.
func (b Baton) Next(site string) Baton {
	sum := sha256.Sum256([]byte(site))
	return Baton{Holder: fmt.Sprintf("%s%x-%x", batonPrefix, sum[:2], sum[2:8]), Term: b.Term + 1}
}

// Names reports whether the baton lets the named site write.
func (b Baton) Names(site string) bool { return b.Holder == b.Next(site).Holder }

// Above reports whether b outranks other. At equal terms the order of the holders decides, so that both sites agree.
func (b Baton) Above(other Baton) bool {
	return cmp.Or(cmp.Compare(b.Term, other.Term), strings.Compare(b.Holder, other.Holder)) > 0
}

// GTID returns the baton's transaction. It is empty for the zero Baton.
func (b Baton) GTID() gtidset.Set {
	if b.Term == 0 {
		return gtidset.Set{}
	}
	return gtidset.Span(b.Holder, b.Term, b.Term)
}

// Highest returns the highest of b and the batons in the set.
func (b Baton) Highest(set gtidset.Set) Baton {
	for _, origin := range set.Servers() {
		if found := (Baton{origin, set.Last(origin)}); strings.HasPrefix(origin, batonPrefix) && found.Above(b) {
			b = found
		}
	}
	return b
}

// WithoutBatons returns the transactions of the set that are no batons.
func WithoutBatons(set gtidset.Set) gtidset.Set {
	for _, origin := range set.Servers() {
		if strings.HasPrefix(origin, batonPrefix) {
			set = set.WithoutServer(origin)
		}
	}
	return set
}
