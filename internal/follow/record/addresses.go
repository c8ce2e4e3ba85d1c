package record

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// LookupFunc resolves a host name to its IP addresses, like net.Resolver.LookupNetIP for "ip".
type LookupFunc func(ctx context.Context, host string) ([]netip.Addr, error)

// SystemLookup resolves a host name with the system's default resolver.
func SystemLookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// lookupTimeout is short, because a new writer waits for the addresses of all other servers.
const lookupTimeout = time.Second

// Addresses maps each host name to its IP addresses, or to the error of its DNS lookup.
type Addresses map[string]lookupResult

type lookupResult struct {
	found []netip.Addr
	err   error
}

// Of returns a resolved host's IP addresses: at least one, unless there is an error.
func (a Addresses) Of(host string) ([]netip.Addr, error) { return a[host].found, a[host].err }

// Resolve looks up the IP addresses of all hosts in parallel, within a second.
func Resolve(ctx context.Context, hosts []string, lookup LookupFunc) Addresses {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	hosts = slices.Compact(slices.Sorted(slices.Values(hosts)))
	found := make([]lookupResult, len(hosts))
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() { found[i].found, found[i].err = resolve(ctx, host, lookup) })
	}
	wg.Wait()
	out := Addresses{}
	for i, host := range hosts {
		out[host] = found[i]
	}
	return out
}

// resolve returns the host's IP addresses that other machines can reach. An IP literal needs no lookup.
func resolve(ctx context.Context, host string, lookup LookupFunc) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		if a.Zone() != "" {
			return nil, errors.New("a link-local address means nothing to other machines: give another one in the inventory")
		}
		return []netip.Addr{a.Unmap()}, nil
	}
	found, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	var out []netip.Addr
	for _, a := range found {
		// A machine often has its own name in /etc/hosts with an address that no other can reach.
		if a = a.Unmap(); !a.IsLoopback() && a.Zone() == "" {
			out = append(out, a)
		}
	}
	if len(out) == 0 {
		return nil, errors.New("this machine resolves the name only to addresses that other machines cannot reach, such as 127.0.1.1: " +
			"correct the name's line in /etc/hosts")
	}
	return out, nil
}
