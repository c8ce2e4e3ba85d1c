package haproxy

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// maxParallelLookups keeps a large installation from flooding the DNS resolver.
	maxParallelLookups = 32
	// firstLookupWait is how long the first round of a sync waits for all DNS lookups. Later results cost extra rounds.
	firstLookupWait = 20 * time.Millisecond
)

// hostResolver resolves host names, because HAProxy takes only IP addresses here. It runs in the background, so a slow lookup delays only
// its own backend.
type hostResolver struct {
	hosts map[string]*hostLookup
	stop  func()
}

// hostLookup is one DNS lookup of host, running or finished.
type hostLookup struct {
	host  string
	done  chan struct{} // closed when found and err are set
	found []netip.Addr
	err   error
}

// startLookups starts one background DNS lookup for each distinct host, in the order of servers.
func startLookups(ctx context.Context, servers []publish.Server) *hostResolver {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	l := &hostResolver{hosts: map[string]*hostLookup{}, stop: func() { cancel(); <-ended }}
	queue := make(chan *hostLookup, len(servers))
	for _, s := range servers {
		if l.hosts[s.Host] == nil {
			l.hosts[s.Host] = &hostLookup{host: s.Host, done: make(chan struct{})}
			queue <- l.hosts[s.Host]
		}
	}
	close(queue)
	var asking sync.WaitGroup
	for range min(maxParallelLookups, len(l.hosts)) {
		asking.Go(func() {
			for one := range queue {
				one.found, one.err = net.DefaultResolver.LookupNetIP(ctx, "ip", one.host)
				slices.SortFunc(one.found, netip.Addr.Compare)
				close(one.done)
			}
		})
	}
	go func() { asking.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(firstLookupWait):
	}
	return l
}

// resolved reports whether the DNS lookups of all these servers have finished.
func (l *hostResolver) resolved(servers []publish.Server) bool {
	for _, s := range servers {
		select {
		case <-l.hosts[s.Host].done:
		default:
			return false
		}
	}
	return true
}

// addresses returns one IP address and port for each server. If a host has several addresses, it prefers one that a server line in slots
// already uses.
func (l *hostResolver) addresses(servers []publish.Server, slots []slot) (addresses []netip.AddrPort, err error) {
	for _, s := range servers {
		one := l.hosts[s.Host]
		if <-one.done; one.err != nil {
			return nil, one.err
		}
		best := netip.AddrPortFrom(one.found[0].Unmap(), uint16(s.Port))
		for _, ip := range one.found {
			address := netip.AddrPortFrom(ip.Unmap(), uint16(s.Port))
			if slices.ContainsFunc(slots, func(s slot) bool { return s.address == address }) {
				best = address
			}
		}
		addresses = append(addresses, best)
	}
	return addresses, nil
}
