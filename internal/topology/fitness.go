package topology

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Fitness records which requirements each server of a chain fails. Rules, steps and doctor all query it.
type Fitness struct {
	chain   *Chain
	servers []checkedServer
	master  stableFacts // the master's version and accounts
}

// checkedServer is a server with the requirements that it fails.
type checkedServer struct {
	checkTarget
	unmet []Unmet
}

// Unmet is a requirement that a server fails: the value found, how to fix it (Mend), and the roles that it forbids (Bars) or makes unsafe
// (Weakens).
type Unmet struct {
	Requirement string       `json:"requirement"`
	Found       string       `json:"found"`
	Mend        string       `json:"mend"`
	Bars        Role         `json:"bars,omitempty"`
	Weakens     Role         `json:"weakens,omitempty"`
	definition  *Requirement // the entry of Requirements
}

// String names the requirement and what was found.
func (u Unmet) String() string { return u.Requirement + ": " + u.Found }

// Chosen reports whether the operator asked for this in the inventory (promote or delay), so that it is no fault.
func (u Unmet) Chosen() bool { return u.Requirement == ReqPromote || u.Requirement == ReqDelay }

// Suspicion says that a server may lack rows although it has their GTIDs, or that a comparison proved a difference. It
// lasts until the data is compared and found equal, or replaced.
type Suspicion struct {
	// Requirement names the requirement that was not met, at this server or at one that it got data from.
	Requirement string    `json:"requirement,omitempty"`
	Why         string    `json:"why"`
	Since       time.Time `json:"since,omitzero"`
	Differs     bool      `json:"differs,omitempty"` // a comparison proved the difference
	// Surplus is true if that comparison found rows that the master lacks, or could not rule them out.
	Surplus bool `json:"surplus,omitempty"`
	// Spares names the replicas in which that comparison found no difference. They are not doubted for replicating from this server.
	Spares []string `json:"spares,omitempty"`
	// Relaxed is true if it began with the restart of a relaxed server. failoverd then compares the data by itself.
	Relaxed bool `json:"relaxed,omitempty"`
	// Corrupt is true if its only cause is the server's Corruption. The server's replicas are not doubted: damaged pages reach no binary log.
	Corrupt bool `json:"corrupt,omitempty"`
}

// Inherited returns the Suspicion for a server that got its data from the suspect server. how is a phrase such as "it replicated from db2".
func (s *Suspicion) Inherited(how string) *Suspicion {
	if s == nil {
		return nil
	}
	return &Suspicion{Requirement: s.Requirement, Why: how + ", which may lack rows", Relaxed: s.Relaxed}
}

// Compared returns the Suspicion after a comparison, which failoverd does not repeat by itself.
func (s Suspicion) Compared() *Suspicion {
	s.Relaxed = false
	return &s
}

// noFacts is the placeholder for a server that was never probed. Such a server fails only requirements that the journal decides.
var noFacts = &Facts{}

// Fitness checks the chain's servers against the requirements. facts is keyed by server name.
func (c Chain) Fitness(facts map[string]Facts) *Fitness {
	return newFitness(&c, func(name string) (_ *Facts, lasting stableFacts) {
		if f, known := facts[name]; known {
			lasting.add(&f, 0)
			return &f, lasting
		}
		return nil, lasting
	})
}

// newFitness checks every server of the chain against the requirements. factsOf returns a server's probe results.
func newFitness(c *Chain, factsOf func(name string) (*Facts, stableFacts)) *Fitness {
	f := &Fitness{chain: c, servers: make([]checkedServer, len(c.Servers))}
	for i := range c.Servers {
		s := &c.Servers[i]
		facts, lasting := factsOf(s.Name)
		f.servers[i].checkTarget = checkTarget{fitness: f, server: s, facts: noFacts, lasting: lasting}
		if facts != nil {
			f.servers[i].facts = facts
		}
		if s.Seat == Master {
			f.master = lasting
		}
	}
	for i := range f.servers {
		e := &f.servers[i]
		e.suspect = f.suspicion(e, len(f.servers))
		for j := range Requirements {
			r := &Requirements[j]
			if r.Bars|r.Weakens != 0 && (!r.SemiSync || c.InForce().Durability == SemiSync) && !r.check.met(e.checkTarget) {
				e.unmet = append(e.unmet, e.newUnmet(r))
			}
		}
	}
	return f
}

// newUnmet describes the server's failure of requirement r.
func (e *checkedServer) newUnmet(r *Requirement) Unmet {
	u := Unmet{Requirement: r.Name, Found: e.facts.Spell(r.check.found(e.checkTarget)),
		Mend: e.facts.Spell(r.MendAt(e.fitness.chain.Product, e.server.Name)), Bars: r.Bars, Weakens: r.Weakens, definition: r}
	if r.Name == ReqCompleteData {
		if i := slices.IndexFunc(Requirements, func(cause Requirement) bool { return cause.Name == e.suspect.Requirement }); i >= 0 {
			u.Bars = Requirements[i].Bars
		}
	}
	if (r.Name == ReqCompleteData || r.Name == ReqSameData) && e.fitness.WhyCorrupt(e.server.Name) != "" {
		u.Bars = AnyRole
		u.Mend = fmt.Sprintf("\"failoverd server rebuild %s %s\" replaces the corrupt data", e.fitness.chain.Product, e.server.Name)
	}
	if r.Name == ReqOneChannel && (e.server.Seat == Master || len(e.facts.Channels) == 0) { // only a replica's second channel does harm
		u.Bars, u.Weakens = AsSource|AsDonor, 0
	}
	return u
}

// MendAt returns the fix advice, Mend, with the product and server names filled in.
func (r Requirement) MendAt(product, server string) string {
	return strings.ReplaceAll(strings.ReplaceAll(r.Mend, " SERVER", " "+server), "PRODUCT", product)
}

// suspicion returns why the server may lack rows, or nil. It follows the replication links upstream for at most hops links. The master's
// data is right by definition, unless it is a standby's.
func (f *Fitness) suspicion(e *checkedServer, hops int) *Suspicion {
	switch {
	case e.server.Seat == Master && !f.chain.Standby() || hops == 0:
		return nil
	case e.server.Doubt != nil:
		return e.server.Doubt
	case e.server.RelaxedDoubt(e.facts.Process) != nil:
		return e.server.RelaxedDoubt(e.facts.Process)
	case e.server.crashDoubt(e.facts) != nil:
		return e.server.crashDoubt(e.facts)
	case e.server.hasNewCorruption(e.facts):
		return e.facts.Corruption.doubt()
	case e.joinsWithBurned():
		return &Suspicion{Why: "it was outside the inventory when the chain took transactions back, and may have their rows"}
	case e.facts.Link == nil && e.facts.Feed == nil:
		return nil
	}
	if r := e.skipsRowsAt(InApplier); r != nil {
		return &Suspicion{Requirement: r.Name, Why: "it replicated with " + r.check.found(e.checkTarget)}
	}
	source := f.sourceOf(e.facts)
	if source == nil {
		return nil
	}
	if r := source.skipsRowsAt(InBinaryLog); r != nil {
		return &Suspicion{Requirement: r.Name, Why: fmt.Sprintf("it replicated from %s, which had %s", source.server.Name,
			r.check.found(source.checkTarget))}
	}
	theirs := f.suspicion(source, hops-1)
	if theirs == nil {
		return nil
	}
	spared := theirs.Corrupt || slices.Contains(theirs.Spares, e.server.Name)
	if spared && source.skipsRowsAt(InApplier) == nil {
		return nil
	}
	return theirs.Inherited("it replicated from " + source.server.Name)
}

// joinsWithBurned reports whether a new server has replicated GTIDs that the chain has only as empty transactions (Chain.Burned), and so
// may have rows under them. A server that was just restored does not count: it has them from the backup, in no binary log.
func (e *checkedServer) joinsWithBurned() bool {
	if e.server.UUID != "" || e.server.Standing != Out {
		return false
	}
	burned := e.facts.Executed.Common(e.fitness.chain.Errants().Burned())
	return !burned.Empty() && (e.facts.Link != nil || !e.facts.Purged.Contains(burned))
}

// skipsRowsAt returns the failed requirement that makes the server drop rows in its applier or its binary log (where), or nil.
func (e *checkedServer) skipsRowsAt(where SkipPoint) *Requirement {
	for i := range Requirements {
		if r := &Requirements[i]; r.Skips == where && !r.check.met(e.checkTarget) {
			return r
		}
	}
	return nil
}

// sourceOf returns the server of the chain that a replica with these facts replicates from, or nil.
func (f *Fitness) sourceOf(facts *Facts) *checkedServer {
	if i := f.chain.sourceIndex(facts.Link); i >= 0 {
		return &f.servers[i]
	}
	return nil
}

func (f *Fitness) byName(name string) *checkedServer {
	for i := range f.servers {
		if f.servers[i].server.Name == name {
			return &f.servers[i]
		}
	}
	return nil
}

// Check tests one requirement at the named server, even one that bars no role. found is the value seen. known is false if the facts cannot
// decide it.
func (f *Fitness) Check(r Requirement, name string) (found string, met, known bool) {
	e := f.byName(name)
	if e == nil || r.check.met == nil {
		return "", false, false
	}
	return r.check.found(e.checkTarget), r.check.met(e.checkTarget), true
}

// Unmet returns the requirements that the named server fails, of those that affect a role.
func (f *Fitness) Unmet(name string) []Unmet {
	if e := f.byName(name); e != nil {
		return e.unmet
	}
	return nil
}

// firstUnmet returns the first requirement that the named server fails and that fits accepts, or nil.
func (f *Fitness) firstUnmet(name string, fits func(Unmet) bool) *Unmet {
	unmet := f.Unmet(name)
	if i := slices.IndexFunc(unmet, fits); i >= 0 {
		return &unmet[i]
	}
	return nil
}

// Barred returns the failed requirement that denies the named server one of these roles, or nil.
func (f *Fitness) Barred(name string, roles Role) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return u.Bars.Has(roles) })
}

// Unable returns the failed strict requirement that denies the named server one of these roles, or nil. A strict requirement is not waived
// even as a last resort.
func (f *Fitness) Unable(name string, roles Role) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return u.Bars.Has(roles) && u.definition.Strict })
}

// ShouldOfferAcks reports whether the named server should have semi-sync on while it replicates from source. Semi-sync is not switched on
// at a server that fails a strict (never waived) requirement; if semi-sync is on there already, another server takes over first.
func (f *Fitness) ShouldOfferAcks(name, source string) bool {
	return f.chain.MayAckUnder(name, source) && (f.Unable(name, AsAcker) == nil || f.byName(name).facts.ReplicaSemiSync)
}

// Fails reports whether the named server fails the named requirement.
func (f *Fitness) Fails(name, requirement string) bool { return f.unmetNamed(name, requirement) != nil }

// unmetNamed returns the named server's failure of the named requirement, or nil if it meets it.
func (f *Fitness) unmetNamed(name, requirement string) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return u.Requirement == requirement })
}

// weakness returns the failed requirement that leaves the product unprotected while the named server has one of these roles, or nil.
func (f *Fitness) weakness(name string, roles Role) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return (u.Bars | u.Weakens).Has(roles) && !u.Chosen() })
}

// Skipping returns the failed requirement, such as a filter, that makes the named server leave rows out of its data or its binary log, or
// nil.
func (f *Fitness) Skipping(name string) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return u.definition.Skips == InApplier || u.definition.Skips == InBinaryLog })
}

// Untrusted returns why no transaction may be fetched from the named server, even in a failover, or nil. Such a server may have GTIDs
// without their rows, or not log them. A delay is no reason.
func (f *Fitness) Untrusted(name string) *Unmet {
	return f.firstUnmet(name, func(u Unmet) bool { return u.Bars&relayRoles == relayRoles && !u.Chosen() })
}

// Refusal returns a sentence that explains why the server may not have the role, and how to fix that.
func (u Unmet) Refusal(server string, role Role) string {
	return fmt.Sprintf("%s may not be %s (%s). To change that: %s", server, role, u, u.Mend)
}
