package record

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// mapping is a DNS name and the servers that it should point to.
type mapping struct {
	name    string
	servers []publish.Server
}

// mappingsOf returns the servers that each DNS name of a product should point to. It omits a name that has no servers.
func mappingsOf(p publish.Product, n Names) (out []mapping) {
	if n.Writer != "" && p.Writer != nil {
		out = append(out, mapping{FullName(n.Writer), []publish.Server{*p.Writer}})
	}
	if n.Readers == "" {
		return out
	}
	if len(p.Readers) > 0 {
		return append(out, mapping{FullName(n.Readers), p.Readers})
	}
	if p.Writer != nil {
		out = append(out, mapping{FullName(n.Readers), []publish.Server{*p.Writer}})
	}
	return out
}

// cnameTarget returns the host that the name can be a CNAME of, if it has exactly one server with a full name. A host name without a dot
// does not qualify: it depends on the client's search list.
func (l mapping) cnameTarget() (target string, ok bool) {
	if len(l.servers) != 1 {
		return "", false
	}
	host := strings.TrimSuffix(l.servers[0].Host, ".")
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return "", false
	}
	return FullName(host), true
}

// hostsToResolve returns the hosts whose IP addresses the name's records need: none for a CNAME.
func (l mapping) hostsToResolve() (out []string) {
	if _, ok := l.cnameTarget(); ok {
		return nil
	}
	for _, s := range l.servers {
		out = append(out, s.Host)
	}
	return out
}

// recordSets returns the name's CNAME, or its A and AAAA records. The error lists hosts that did not resolve; the sets are valid without
// them. known has the resolved host names.
func (l mapping) recordSets(ttl time.Duration, known Addresses) ([]Set, error) {
	short := strings.TrimSuffix(l.name, ".")
	if target, ok := l.cnameTarget(); ok {
		if target == l.name {
			return nil, fmt.Errorf("%s is the server's own name in the inventory: give its clients another one", short)
		}
		return []Set{{Name: l.name, Type: CNAME, TTL: ttl, Values: []string{target}}}, nil
	}
	var errs []error
	found := map[Type][]string{}
	for _, s := range l.servers {
		addresses, err := known.Of(s.Host)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s is not in the records of %s: %w", s.Host, short, err))
		}
		for _, a := range addresses {
			of := AAAA
			if a.Is4() {
				of = A
			}
			found[of] = append(found[of], a.String())
		}
	}
	var sets []Set
	for _, of := range []Type{A, AAAA} {
		if values := found[of]; len(values) > 0 {
			slices.Sort(values)
			sets = append(sets, Set{Name: l.name, Type: of, TTL: ttl, Values: slices.Compact(values)})
		}
	}
	return sets, errors.Join(errs...)
}
