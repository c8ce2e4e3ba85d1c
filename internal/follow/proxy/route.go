package proxy

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/publish"
)

// purpose is what a port is for.
type purpose string

const (
	writes purpose = "writes"
	reads  purpose = "reads"
)

// route is where a port leads to, as a document has it.
type route struct {
	product string
	epoch   uint64
	writer  string   // host:port, empty while no server takes writes
	servers []server // where new connections go; none: why says the reason
	why     string
}

type server struct {
	addr, zone string
}

func serverOf(s publish.Server) server {
	return server{addr: net.JoinHostPort(s.Host, strconv.Itoa(s.Port)), zone: s.Zone}
}

// routeOf reads a product's route. unclear says why the product is not known.
func routeOf(d *publish.Document, product string, for_ purpose, unclear error) route {
	if unclear != nil {
		return route{why: unclear.Error()}
	}
	p := d.Products[product]
	r := route{product: product, epoch: p.Epoch}
	if p.Writer != nil {
		r.writer = serverOf(*p.Writer).addr
	}
	if for_ == reads {
		for _, reader := range p.Readers {
			r.servers = append(r.servers, serverOf(reader))
		}
	}
	// Reads that fail are worse than a master with more to do, so it stands in for readers that are all gone.
	if len(r.servers) == 0 && p.Writer != nil {
		r.servers = []server{serverOf(*p.Writer)}
	}
	if len(r.servers) == 0 {
		r.why = fmt.Sprintf("no server of product %s takes %s now", product, for_)
	}
	return r
}

// String is where connections go, or why nowhere.
func (r route) String() string {
	if len(r.servers) == 0 {
		return r.why
	}
	var addrs []string
	for _, s := range r.servers {
		addrs = append(addrs, s.addr)
	}
	return strings.Join(addrs, ", ")
}

func (r route) same(other route) bool {
	return r.epoch == other.epoch && r.writer == other.writer && r.why == other.why && slices.Equal(r.servers, other.servers)
}

func (r route) leadsTo(addr string) bool {
	return slices.ContainsFunc(r.servers, func(s server) bool { return s.addr == addr })
}

// withoutWriter is the route during a hold.
func (r route) withoutWriter() route {
	if r.leadsTo(r.writer) {
		r.servers = slices.DeleteFunc(slices.Clone(r.servers), func(s server) bool { return s.addr == r.writer })
		r.why = fmt.Sprintf("product %s is in a switchover", r.product)
	}
	return r
}

// fate is what becomes of a connection when the route changes.
type fate int

const (
	stays  fate = iota
	leaves      // its server is no reader any more: it may finish what it does
	dies        // its server took writes and is not to get another
)

// fateOf judges a connection to addr that was made when before was the route.
func fateOf(addr string, before, now route) fate {
	switch {
	case addr == before.writer && (before.epoch != now.epoch || addr != now.writer):
		return dies
	case now.leadsTo(addr):
		return stays
	}
	return leaves
}

// burden is what counts when a connection is given to one of several servers.
type burden struct {
	connections int
	served      int  // so far
	failing     bool // the latest try to connect failed, a moment ago
}

// inOrder is the order in which servers are tried: those that answer, of our zone, with the fewest connections.
func inOrder(servers []server, zone string, of func(addr string) burden) []server {
	type candidate struct {
		server
		burden
	}
	var all []candidate
	for _, s := range servers {
		all = append(all, candidate{s, of(s.addr)})
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(last(a.failing, b.failing), last(a.zone != zone, b.zone != zone), cmp.Compare(a.connections, b.connections),
			cmp.Compare(a.served, b.served))
	})
	var out []server
	for _, c := range all {
		out = append(out, c.server)
	}
	return out
}

// last puts those that are so behind the others.
func last(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
