package topology

import (
	"fmt"
	"slices"
	"strings"
)

// Role is a set of duties that a server can have in its chain.
type Role uint8

// The roles.
const (
	AsMaster Role = 1 << iota // is promoted
	AsAcker                   // acknowledges commits
	AsSource                  // other servers replicate from it
	AsDonor                   // other servers are cloned from it
	AsReader                  // is published for reads

	AnyRole = AsMaster | AsAcker | AsSource | AsDonor | AsReader
)

var roleNames = []string{"master", "acker", "source", "donor", "reader"}

// Has reports whether the two sets have a role in common.
func (r Role) Has(other Role) bool { return r&other != 0 }

// String lists the roles: "master, acker".
func (r Role) String() string {
	var names []string
	for i, name := range roleNames {
		if r.Has(1 << i) {
			names = append(names, name)
		}
	}
	return joinNames(names)
}

// MarshalText writes what String returns.
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (r *Role) UnmarshalText(text []byte) error {
	*r = 0
	for name := range strings.FieldsSeq(strings.ReplaceAll(string(text), ",", " ")) {
		i := slices.Index(roleNames, name)
		if i < 0 {
			return fmt.Errorf("role %q is none of %s", name, AnyRole)
		}
		*r |= 1 << i
	}
	return nil
}
