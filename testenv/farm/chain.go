// Package farm stands for hundreds of chains: servers that speak MySQL's protocol and answer what watchers ask, and hold no data. It shows
// what watchers cost, and nothing of what MySQL does. It must not serve as proof that no write is lost.
package farm

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// port is the same everywhere: each server has an address of its own.
const port = 27306

var seats = []topology.Seat{topology.Master, topology.Candidate, topology.Slave, topology.Dump}

// Chain is a master, a candidate that follows it, a slave that follows that one, and a dump slave of the master. What a
// master commits is at the others at once.
type Chain struct {
	Product string
	Servers []*Server
	// Rate is how many transactions its master commits in a second.
	Rate float64

	mu   sync.Mutex
	at   time.Time // when commits were last counted
	part float64   // of a transaction, since then
	// revoked is when a replica was first told to stop receiving, since a server was last killed.
	revoked time.Time
}

// Server is one of them.
type Server struct {
	topology.Server
	chain    *Chain
	id       int
	started  time.Time
	listener net.Listener
	sessions map[uint32]net.Conn

	down, closed, offline bool
	acks                  int  // each commit waits for, 0 without semi-sync
	offers                bool // acknowledgements
	source                *Server
	receives, applies     bool
	// committed are the transactions that it holds, by the server that gave them.
	committed map[string]int64
	opened    time.Time // for writes, last
}

// layout is the nth chain, healthy and not listening yet.
func layout(n int, rate float64) *Chain {
	c := &Chain{Product: fmt.Sprintf("shop%04d", n), Rate: rate, at: time.Now()}
	for i, seat := range seats {
		s := &Server{chain: c, id: i + 1, applies: true, receives: true, offers: seat == topology.Candidate ||
			seat == topology.Slave, closed: i > 0, committed: map[string]int64{}}
		s.Server = topology.Server{Name: fmt.Sprintf("%s-%s", c.Product, seat),
			Host: fmt.Sprintf("127.%d.%d.%d", 80+i, n/250, 1+n%250), Port: port,
			Zone: string("abca"[i]), Seat: seat, UUID: fmt.Sprintf("%08x-0000-4000-8000-%012x", n+1, i+1)}
		c.Servers = append(c.Servers, s)
	}
	master := c.Servers[0]
	master.acks = 1
	c.Servers[1].source, c.Servers[2].source, c.Servers[3].source = master, c.Servers[1], master
	for _, s := range c.Servers {
		s.committed[master.UUID] = 1000
	}
	return c
}

// NewChain makes the nth chain, healthy and listening.
func NewChain(n int, rate float64) (*Chain, error) {
	c := layout(n, rate)
	for _, s := range c.Servers {
		if err := s.Start(); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Close ends all servers.
func (c *Chain) Close() {
	for _, s := range c.Servers {
		s.Kill()
	}
}

// Master is the server that takes writes, nil when none does.
func (c *Chain) Master() *Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.Servers, (*Server).open); i >= 0 {
		return c.Servers[i]
	}
	return nil
}

// Failover is how long after the death of a master something happened.
type Failover struct {
	Detected time.Duration // the first order of the failover reached a server
	Opened   time.Duration // another server took writes
}

// FailoverSince is that of a master which died at a moment, false while no other server was opened for writes.
func (c *Chain) FailoverSince(died time.Time, master *Server) (Failover, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.Servers {
		if s != master && s.open() && s.opened.After(died) {
			return Failover{c.revoked.Sub(died), s.opened.Sub(died)}, true
		}
	}
	return Failover{}, false
}

// pass lets time pass: masters commit, and replicas get it. It is called with the lock held.
func (c *Chain) pass() {
	now := time.Now()
	c.part += now.Sub(c.at).Seconds() * c.Rate
	c.at = now
	whole := int64(c.part)
	c.part -= float64(whole)
	for _, s := range c.Servers {
		if s.open() && (s.acks == 0 || s.ackers() >= s.acks) {
			s.committed[s.UUID] += whole
		}
	}
	for range c.Servers { // as far as a chain can be long
		for _, s := range c.Servers {
			if s.down || s.source == nil || s.source.down || s.source.offline || !s.receives || !s.applies {
				continue
			}
			for uuid, n := range s.source.committed {
				s.committed[uuid] = max(s.committed[uuid], n)
			}
		}
	}
}

func (s *Server) open() bool { return !s.down && !s.closed && !s.offline }

// ackers are the replicas that acknowledge to it.
func (s *Server) ackers() (n int) {
	for _, r := range s.chain.Servers {
		if r.source == s && r.offers && r.receives && !r.down {
			n++
		}
	}
	return n
}

// set is what it has executed, as MySQL writes it.
func (s *Server) set() string {
	var out []string
	for _, uuid := range slices.Sorted(maps.Keys(s.committed)) {
		out = append(out, fmt.Sprintf("%s:1-%d", uuid, s.committed[uuid]))
	}
	return strings.Join(out, ",")
}

// Inventory is the products file of chains. It switches off what the imitated servers cannot answer.
func Inventory(chains []*Chain) string {
	var b strings.Builder
	b.WriteString("products:\n")
	for _, c := range chains {
		fmt.Fprintf(&b, "  %s:\n", c.Product)
		b.WriteString("    writeProbe: 0s\n    verifyEvery: 0s\n    purgeLogs: false\n    warmCandidate: false\n    servers:\n")
		for _, s := range c.Servers {
			fmt.Fprintf(&b, "      - {name: %s, host: %s, port: %d, zone: %s, seat: %s}\n", s.Name, s.Host, s.Port, s.Zone, s.Seat)
		}
	}
	return b.String()
}
