// Package record computes the DNS records that point clients to a product's servers, and updates a zone with them. A Zone implements the
// reads and writes. The package must not know a DNS provider's protocol.
//
// The writer's name is a CNAME of the server's, or an address record if the server has no full name. The readers' name has the
// addresses of all readers, and without any it leads to the writer. A name whose servers are not known keeps its records:
// resolvers remember for long that a name does not exist.
//
// A TXT record beside them, the Stamp, names the config that they are from.
package record

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Names are the DNS names under which clients reach a product's writer and readers. Either may be empty.
type Names struct {
	Writer  string `yaml:"writer"`
	Readers string `yaml:"readers"`
}

// all returns the product's fully qualified DNS names: writer, readers, then the name of its Stamp.
func (n Names) all() (names []string) {
	for _, name := range []string{n.Writer, n.Readers} {
		if name != "" {
			names = append(names, FullName(name))
		}
	}
	return append(names, stampName(n))
}

// Type is a DNS record type.
type Type string

// The record types that failoverd manages. It does not touch others.
const (
	A     Type = "A"
	AAAA  Type = "AAAA"
	CNAME Type = "CNAME"
	TXT   Type = "TXT" // used only for a Stamp
)

// Set is a DNS record set: all records of one name and type.
type Set struct {
	Name   string // lower case with a trailing dot, like all names in this package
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

// CheckTTL returns why a TTL is invalid, or "". It accepts whole seconds, and 0 for the default.
func CheckTTL(ttl time.Duration) (why string) {
	if ttl < 0 || ttl > maxTTL || ttl%time.Second != 0 {
		return fmt.Sprintf("is not a number of whole seconds from 1s to %s", maxTTL)
	}
	return ""
}

// FullName returns a DNS name in canonical form: lower case, with a trailing dot.
func FullName(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) + "." }

// namePattern matches a DNS name in lower case with its final dot.
var namePattern = regexp.MustCompile(`^([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)+$`)

// Check validates the products' DNS names, which must be inside zone unless that is empty. It returns the invalid key and the reason.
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
