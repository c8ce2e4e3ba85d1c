package dial

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// freshFor is how long an answer serves new connections without another look-up.
	freshFor = time.Second
	// refreshEvery is the time between two look-ups of a name to which nobody connects.
	refreshEvery = 30 * time.Second
	// quickLookup is how long a connection waits for DNS when it has an address to fall back on.
	quickLookup = 100 * time.Millisecond
	// confirmTimeout leaves most of a login's time to the login.
	confirmTimeout = 500 * time.Millisecond
	// lookupTimeout lets the resolver get to the last of three name servers, at 5 s for each, with a search domain.
	lookupTimeout = 40 * time.Second
	// forgetAfter is how long a name is kept that neither resolves nor is used.
	forgetAfter = 24 * time.Hour
)

// system has the names of this process. All dialers share it, so what a probe has resolved serves a failover too.
var system = newCache(func(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
})

// cache holds names by host. Its lock guards them too.
type cache struct {
	lookUp func(ctx context.Context, host string) ([]netip.Addr, error)
	mu     sync.Mutex
	names  map[string]*name
}

func newCache(lookUp func(context.Context, string) ([]netip.Addr, error)) *cache {
	return &cache{lookUp: lookUp, names: map[string]*name{}}
}

// name is one host name with what DNS has said of it.
type name struct {
	cache   *cache
	host    string
	latest  answer
	running chan struct{} // closed when the running look-up ends; nil if none runs
	began   time.Time     // of the running look-up
	wanted  time.Time     // when it was last used or resolved
	refresh *time.Timer
}

// answer is the outcome of a look-up. After an error, ips are those of the last good one.
type answer struct {
	ips  []netip.Addr
	err  error
	at   time.Time
	took time.Duration
}

// name returns the entry of a host, and begins a look-up unless it has a fresh answer.
func (c *cache) name(host string) *name {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.names[host]
	if n == nil {
		n = &name{cache: c, host: host}
		n.refresh, c.names[host] = time.AfterFunc(refreshEvery, n.refreshOrForget), n
	}
	// A slow answer lasts as long as it took: else a look-up would always be running, and nothing could be confirmed.
	if n.wanted = time.Now(); time.Since(n.latest.at) >= freshFor+n.latest.slowness() {
		n.beginLookup()
	}
	return n
}

func (c *cache) has(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.names[host] != nil
}

// slowness returns how long a look-up took that succeeded.
func (a answer) slowness() time.Duration {
	if a.err != nil {
		return 0
	}
	return a.took
}

func (n *name) refreshOrForget() {
	n.cache.mu.Lock()
	defer n.cache.mu.Unlock()
	if time.Since(n.wanted) > forgetAfter {
		delete(n.cache.names, n.host)
		return
	}
	n.beginLookup()
}

// beginLookup asks DNS in the background, unless that is under way. The look-up outlives its callers, who may have less time than a name
// server that is down costs. The caller holds the lock.
func (n *name) beginLookup() {
	if n.running != nil {
		return
	}
	n.running, n.began = make(chan struct{}), time.Now()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		ips, err := n.cache.lookUp(ctx, n.host)
		n.cache.mu.Lock()
		defer n.cache.mu.Unlock()
		n.latest = answer{ips: n.latest.ips, err: err, at: time.Now(), took: time.Since(n.began)}
		if err == nil {
			n.latest.ips, n.wanted = nil, n.latest.at
			for _, ip := range ips {
				n.latest.ips = append(n.latest.ips, ip.Unmap())
			}
		}
		close(n.running)
		n.running = nil
		n.refresh.Reset(refreshEvery)
	}()
}

// await returns the latest answer. It waits for a running look-up until that has run for patience, or without a limit if there is no
// address yet. A look-up that is still running counts as failed.
func (n *name) await(ctx context.Context, patience time.Duration) answer {
	n.cache.mu.Lock()
	latest, running, began := n.latest, n.running, n.began
	n.cache.mu.Unlock()
	if running == nil {
		return latest
	}
	var late <-chan time.Time
	if len(latest.ips) > 0 {
		late = time.After(time.Until(began.Add(patience)))
	}
	select {
	case <-running:
		n.cache.mu.Lock()
		defer n.cache.mu.Unlock()
		return n.latest
	case <-late:
	case <-ctx.Done():
	}
	latest.err = &net.DNSError{Name: n.host, Err: "no name server has answered yet", IsTimeout: true}
	return latest
}

// addresses returns the present addresses of the name, or the last good ones if DNS fails or is slow.
func (n *name) addresses(ctx context.Context) ([]netip.Addr, error) {
	latest := n.await(ctx, quickLookup)
	if len(latest.ips) == 0 {
		return nil, latest.err
	}
	return latest.ips, nil
}

// confirm returns nil if a fresh answer has ip.
func (n *name) confirm(ctx context.Context, ip netip.Addr) error {
	latest := n.await(ctx, confirmTimeout)
	if latest.err == nil && !slices.Contains(latest.ips, ip) {
		return &net.DNSError{Name: n.host, Err: "it has another address now"}
	}
	return latest.err
}
