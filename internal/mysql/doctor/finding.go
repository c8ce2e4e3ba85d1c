// Package doctor checks MySQL servers against the requirements, discovers the chain that a server belongs to, and repairs what is safe to
// repair while the servers run. The package must not promote a server.
package doctor

import (
	"cmp"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// Level is the severity of a finding.
type Level string

// The levels of findings.
const (
	OK   Level = "ok"
	Warn Level = "warn"
	Fail Level = "fail"
)

// Finding is the result of checking one requirement at one server. Server is empty if the finding is about the whole chain.
type Finding struct {
	Requirement string `json:"requirement"`
	Server      string `json:"server,omitempty"`
	Level       Level  `json:"level"`
	// Found is the present state. Why is the reason for the requirement, and names the roles that a failure bars the server from.
	// Mend is the SQL or my.cnf line that meets the requirement. At level OK, Mend is empty or holds optional advice.
	Found string `json:"found"`
	Why   string `json:"why"`
	Mend  string `json:"mend,omitempty"`
}

// withRemedy returns f with its repair advice, Mend, replaced by mend. An empty mend changes nothing.
func (f Finding) withRemedy(mend string) Finding {
	f.Mend = cmp.Or(mend, f.Mend)
	return f
}

// serverContext is a server together with its chain and its roles there (master, acker). Its methods create its findings.
type serverContext struct {
	chain    topology.Chain
	server   topology.Server
	isMaster bool
	// acks is true if the server should be an acker now. mayAck is also true if it would become one after a failover.
	acks, mayAck bool
}

// wholeChain creates the findings that are about the chain and name no server.
var wholeChain serverContext

// serverNamed returns a context for findings that holds only a server's name.
func serverNamed(name string) serverContext {
	return serverContext{server: topology.Server{Name: name}}
}

// SingleServerChain returns a chain of only this server, so that a server can be examined before it belongs to a product.
func SingleServerChain(server topology.Server) topology.Chain {
	server.Seat, server.Standing = "", topology.In
	chain := topology.Chain{Policy: topology.DefaultPolicy(), Servers: []topology.Server{server}}
	chain.Policy.WriteProbe = 0 // the heartbeat table comes with the product's data
	return chain
}

// newServerContext returns the server together with its roles in the chain.
func newServerContext(chain topology.Chain, server topology.Server) serverContext {
	p := serverContext{chain: chain, server: server, isMaster: server.Name == chain.Master()}
	if chain.Policy.Durability == topology.SemiSync && !p.isMaster {
		p.acks = slices.Contains(chain.Policy.Ackers, server.Seat) && server.Promote != topology.PromoteNever || chain.IsAcker(server.Name)
		p.mayAck = p.acks || chain.NextAcker() == server.Name
	}
	return p
}

// criticalRoles returns the roles that the server has or may get in a failover. Only the master and present or future ackers have any.
func (p serverContext) criticalRoles() topology.Role {
	switch {
	case p.isMaster:
		return topology.AsMaster | topology.AsSource
	case p.mayAck:
		return topology.AsMaster | topology.AsSource | topology.AsAcker
	}
	return 0
}

// met returns an OK finding for the named requirement. found describes the observed state.
func (p serverContext) met(name, found string) Finding {
	return Finding{Requirement: name, Server: p.server.Name, Level: OK, Found: found, Why: topology.RequirementNamed(name).Why}
}

// warning returns a Warn finding for an inconclusive or harmless check of the named requirement. found describes the observed state.
func (p serverContext) warning(name, found string) Finding {
	f := p.met(name, found)
	f.Level, f.Mend = Warn, topology.RequirementNamed(name).MendAt(cmp.Or(p.chain.Product, "PRODUCT"), p.server.Name)
	return f
}

// unmet returns a Warn or Fail finding that the server fails the named requirement. found describes the observed state.
func (p serverContext) unmet(name, found string) Finding {
	return p.unmetRequirement(topology.RequirementNamed(name), found)
}

// unmetRequirement returns the finding that the server fails r. found describes the observed state. The level is Fail if r is an error at
// every server (r.Error) or matters for a role that this server has or may get in a failover. Otherwise it is Warn.
func (p serverContext) unmetRequirement(r topology.Requirement, found string) Finding {
	f := p.warning(r.Name, found)
	if r.SemiSync && p.chain.Policy.Durability != topology.SemiSync {
		r.Bars, r.Weakens = 0, 0
	}
	idle := r.Name == topology.ReqOlderSeries && !p.chain.IsAcker(p.server.Name)
	if r.Error || p.criticalRoles().Has(r.Bars|r.Weakens) && !idle {
		f.Level = Fail
	}
	if r.Bars != 0 {
		f.Why += ". This server may not be: " + r.Bars.String()
	}
	if r.Weakens != 0 {
		f.Why += ". The product is not protected while this server is: " + r.Weakens.String()
	}
	return f
}
