package serve

import (
	"context"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// A port is tried every tryPortEvery, and every retryPortEvery while it fails.
	tryPortEvery   = 45 * time.Second
	retryPortEvery = 2 * time.Second
	// portTimeout is long enough for a second SYN.
	portTimeout = 2500 * time.Millisecond
)

// portChecker tries new connections to the ports of the other watchers. Those that are open outlast a change of a firewall, and most of
// those that an election needs are not open at all.
type portChecker struct {
	peers *peerClient

	mu    sync.Mutex
	ports map[watcherPort]portState
}

type watcherPort struct {
	id, addr string
	service  topology.Service
}

type portState struct {
	due      time.Time
	failures int // in a row
	err      error
}

// run tries each port when it is due, until ctx ends.
func (c *portChecker) run(ctx context.Context) {
	for again := true; again; again = retry.Sleep(ctx, retryPortEvery) {
		next := map[watcherPort]portState{}
		var mu sync.Mutex
		var wg sync.WaitGroup
		for _, port := range c.wanted() {
			wg.Go(func() {
				state := c.ports[port] // only this loop replaces the map
				if !time.Now().Before(state.due) {
					state = tryPort(ctx, port.addr, state)
				}
				mu.Lock()
				defer mu.Unlock()
				next[port] = state
			})
		}
		wg.Wait()
		c.mu.Lock()
		c.ports = next
		c.mu.Unlock()
	}
}

// wanted returns the ports of the other voters.
func (c *portChecker) wanted() (all []watcherPort) {
	for _, peer := range c.peers.node.Peers() {
		if peer.ID == c.peers.cfg.ID || !peer.Voter {
			continue
		}
		all = append(all, watcherPort{peer.ID, peer.Addr, topology.ServiceRaft})
		if api, err := url.Parse(c.peers.apiURL(peer.ID)); err == nil && api.Port() != "" {
			all = append(all, watcherPort{peer.ID, api.Host, topology.ServiceAPI})
		}
	}
	return all
}

func tryPort(ctx context.Context, addr string, was portState) portState {
	conn, err := dial.Dialer{Timeout: portTimeout}.DialContext(ctx, "tcp", addr)
	if err != nil {
		return portState{failures: was.failures + 1, err: err}
	}
	_ = conn.Close() // nothing was sent
	return portState{due: time.Now().Add(tryPortEvery)}
}

// blocked returns the ports that have failed twice in a row. That includes those of a watcher that is down.
func (c *portChecker) blocked() (all []topology.Blocked) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, port := range slices.SortedFunc(maps.Keys(c.ports), func(a, b watcherPort) int { return strings.Compare(b.addr, a.addr) }) {
		if state := c.ports[port]; state.failures > 1 {
			_, number, _ := net.SplitHostPort(port.addr)
			b := topology.Blocked{From: c.peers.cfg.ID, To: port.id, Service: port.service, Error: cause.Plain(state.err).Error(),
				Open: port.service == topology.ServiceAPI || c.peers.node.HasDialled(port.addr)}
			b.Port, _ = strconv.Atoi(number) // it was dialled
			all = append(all, b)
		}
	}
	return all
}
