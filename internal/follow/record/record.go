// Package record says which DNS records lead clients to a product's servers, and brings a zone up to date with them. How
// records are read and written is up to the Zone.
//
// The writer's name is a CNAME of the server's, or its address where it is known by that alone. The readers' name has the
// addresses of all readers, and without any it leads to the writer. A name whose servers are not known keeps its records:
// resolvers remember for long that a name does not exist.
//
// Beside a product's records there is a Stamp, which tells how new they are.
package record

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Names are what clients of a product ask for. Either may be empty.
type Names struct {
	Writer  string `yaml:"writer"`
	Readers string `yaml:"readers"`
}

// all returns the full names of a product: those that clients ask for, then that of the stamp.
func (n Names) all() (names []string) {
	for _, name := range []string{n.Writer, n.Readers} {
		if name != "" {
			names = append(names, FullName(name))
		}
	}
	return append(names, stampName(n))
}

// Type is that of a record.
type Type string

// The types that names of ours have. Others are left alone.
const (
	A     Type = "A"
	AAAA  Type = "AAAA"
	CNAME Type = "CNAME"
	TXT   Type = "TXT" // of a stamp only
)

// Set is all that a name has of a type.
type Set struct {
	Name   string // in lower case and with the dot at its end, as all names here
	Type   Type
	TTL    time.Duration // whole seconds
	Values []string      // sorted
}

func (s Set) equal(other Set) bool {
	return s.Name == other.Name && s.Type == other.Type && s.TTL == other.TTL && slices.Equal(s.Values, other.Values)
}

func (s Set) String() string {
	return fmt.Sprintf("%s %s %s, TTL %s", strings.TrimSuffix(s.Name, "."), s.Type,
		strings.TrimSuffix(strings.Join(s.Values, " "), "."), s.TTL)
}

// DefaultTTL is how long resolvers may keep a record, unless something else is configured.
const DefaultTTL = 5 * time.Second

const maxTTL = 24 * time.Hour

// CheckTTL takes whole seconds, and 0 for the default.
func CheckTTL(ttl time.Duration) (why string) {
	if ttl < 0 || ttl > maxTTL || ttl%time.Second != 0 {
		return fmt.Sprintf("is not a number of whole seconds from 1s to %s", maxTTL)
	}
	return ""
}

// FullName is a name as Set has it.
func FullName(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) + "." }

var namePattern = regexp.MustCompile(`^([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)+$`)

// Check looks at the products' names, which must all be inside of the zone; an empty zone is not known.
func Check(products map[string]Names, zone string) (key, why string) {
	if len(products) == 0 {
		return "products", "is missing: say which names a product has, such as {shop: {writer: shop.db.example.net}}"
	}
	owner := map[string]string{}
	for _, product := range slices.Sorted(maps.Keys(products)) {
		n := products[product]
		if n.Writer == "" && n.Readers == "" {
			return "products." + product, "names neither writer nor readers"
		}
		for _, one := range []struct{ key, name string }{{"writer", n.Writer}, {"readers", n.Readers}} {
			if one.name == "" {
				continue
			}
			key, name := "products."+product+"."+one.key, FullName(one.name)
			switch {
			case len(name) > 254 || !namePattern.MatchString(name):
				return key, fmt.Sprintf("%q is not a host name", one.name)
			case zone != "" && name != FullName(zone) && !strings.HasSuffix(name, "."+FullName(zone)):
				return key, fmt.Sprintf("%s is not in the zone %s", one.name, zone)
			case IsStamp(name):
				return key, fmt.Sprintf("%s begins with %s, which is for failoverd's own records", one.name, stampLabel)
			case owner[name] != "":
				return key, fmt.Sprintf("%s is the name of %s too", one.name, owner[name])
			}
			owner[name] = "products." + product + "." + one.key
		}
	}
	return "", ""
}
