package topology

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Servers that execute the same transactions in different orders may end with different rows. A replica's errant transaction comes
// before the newer writes there, and after them at every server that gets it later. So a failover neither promotes a server with errant
// rows nor fetches from it, unless a person consents. The same holds for a doubted server. One that is known to lack old rows is
// not promoted either, but passes transactions on.

// Drained returns the facts as they will be when the server has executed its relay log.
func (f Facts) Drained() Facts {
	f.Executed = f.Held()
	return f
}

// HeldErrant returns the errant transactions in the named replica's data and relay log, read or not. It needs no probe of the master.
func (p *Assessment) HeldErrant(name string) gtidset.Set {
	s := p.seen[name]
	if s == nil || s.facts == nil || name == p.master.Name {
		return gtidset.Set{}
	}
	return p.Chain.Errants().WithoutMaster(s.server, s.facts.Drained(), p.seenAtMaster())
}

// seenAtMaster returns what the writable master had at any watcher's last probe, however old that is.
func (p *Assessment) seenAtMaster() (seen gtidset.Set) {
	for _, v := range p.fresh {
		if f := v.Sightings[p.master.Name].Facts; f != nil && p.Chain.Serves(*f) && f.UUID == p.master.UUID && !seen.Contains(f.Executed) {
			seen = f.Executed
		}
	}
	return seen
}

// HasErrantRows reports whether the named replica's errant transactions are known to change data. A failover reads the others before it
// uses the server.
func (p *Assessment) HasErrantRows(name string) bool {
	errant := p.HeldErrant(name)
	return !p.consented && !errant.Empty() && p.seen[name].server.Errants().changedRows(errant)
}

// mayRejoinAsMaster reports whether a server that is out of rotation has shown that it holds nothing but the chain's transactions, as a
// former master that returns while its successor is dead.
func (p *Assessment) mayRejoinAsMaster(s *serverState) bool {
	return s.server.Standing == Out && s.server.UUID != "" && p.hasChainData(s) && p.masterGone() && !p.Chain.knownOnMaster().Empty() &&
		p.Chain.Errants().Unaccounted(s.server, s.facts.Drained(), gtidset.Set{}).Empty()
}

// masterGone reports whether a majority of the watchers cannot reach the master, or the master has lost its data.
func (p *Assessment) masterGone() bool { return p.masterMissed() || p.LostData() }

// hasChainData reports whether a replica answers and has data that a person may choose to go on with.
func (p *Assessment) hasChainData(s *serverState) bool {
	switch {
	case !s.up() || s.facts == nil || s.server.Name == p.master.Name:
		return false
	case s.server.Standing == In:
		return true
	case s.server.Standing == Maintenance || s.facts.Open(): // a person's, or one that thawed
		return false
	}
	return !s.facts.cloneUnfinished() && !s.facts.Executed.Empty() && !p.Chain.HasNothing(s.server.Name, *s.facts) &&
		!p.Fails(s.server.Name, ReqHasData)
}

// WithConsent returns the assessment in which a person has agreed to every quarantined or doubted server that has the chain's data. One
// that skips rows at present still passes nothing on: its GTIDs would hide what is lost.
func (p *Assessment) WithConsent() *Assessment {
	chain := p.Chain
	chain.Servers = slices.Clone(chain.Servers)
	for i, s := range chain.Servers {
		if p.hasChainData(p.seen[s.Name]) {
			chain.Servers[i].Standing, chain.Servers[i].Doubt = In, nil
		} else if s.Seat != Master && !p.Up(s.Name) { // the consent to its replicas covers what they have from it
			chain.Servers[i].Doubt = nil
		}
	}
	agreed := p.WithChain(chain)
	agreed.consented = true
	return agreed
}

// Stake is what a person agrees to if a failover promotes a quarantined or doubted server, or fetches from it.
type Stake struct {
	Server string `json:"server"`
	// Errant are the server's errant transactions. Rows names what they changed, a line for each table; it is read for a request.
	Errant gtidset.Set `json:"errant,omitzero"`
	Rows   []string    `json:"rows,omitempty"`
	// Skipped is true if the new master does not execute them. Otherwise they become part of the chain.
	Skipped bool `json:"skipped,omitempty"`
	// Lacks are the transactions whose GTIDs the server has without their rows.
	Lacks gtidset.Set `json:"lacks,omitzero"`
	// Doubt says why the server may have other rows than its GTIDs say.
	Doubt string `json:"doubt,omitempty"`
}

// StakeAt returns what is at stake if a failover uses the named server. found is false if nothing is wrong with its data.
func (p *Assessment) StakeAt(name string) (stake Stake, found bool) {
	stake = Stake{Server: name, Errant: p.HeldErrant(name), Lacks: p.seen[name].server.Errants().Skipped()}
	if doubt := p.byName(name).suspect; doubt != nil {
		stake.Doubt = doubt.Why
	} else if s := p.seen[name].server; s.Standing == Quarantined && stake.Errant.Empty() {
		stake.Doubt = s.Why
	} else if why := p.whyLacksRows(name); why != "" {
		stake.Doubt = "it " + why
	}
	return stake, stake.Doubt != "" || !stake.Errant.Empty()
}

// HeirByConsent chooses the target of a failover that a person forces. It prefers one that can get every acknowledged write, then one
// in rotation whose data is beyond doubt, then any in rotation, then the one with the most transactions. only, if not empty, is the
// person's choice. It is "" if no such server answers.
func (p *Assessment) HeirByConsent(only string) string {
	agreed := p.WithConsent()
	best, most, bestRank := "", int64(0), 0
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		if !p.hasChainData(s) || p.Unable(heir.Name, AsMaster) != nil || only != "" && heir.Name != only {
			continue
		}
		_, atStake := p.StakeAt(heir.Name)
		rank := rankOf(agreed.WhyNotHeir(heir.Name) != "" || s.unappliable() > 0, heir.Standing != In,
			atStake || p.Barred(heir.Name, AsMaster) != nil)
		if n := s.facts.Held().Count(); best == "" || rank < bestRank || rank == bestRank && n > most {
			best, most, bestRank = heir.Name, n, rank
		}
	}
	return best
}

// MayPromote reports whether target could become the master with all that the durability of the chain promises.
func (p *Assessment) MayPromote(target string) bool {
	return p.tooFewToRevoke() == "" && p.WhyNotHeir(target) == "" && !p.Stuck(target) && p.missingEverywhere().Common(p.Chain.Mark()).Empty()
}

// ConsentNeeded says why a failover waits if it lacks nothing but a person's consent, and is "" otherwise.
func (p *Assessment) ConsentNeeded() string {
	p = p.WithoutStop()
	target := p.HeirByConsent("")
	if target == "" || p.canFailOver() || !p.WithConsent().MayPromote(target) {
		return ""
	}
	var faults []string
	for _, name := range append([]string{target}, p.FeedersByConsent(target)...) {
		switch stake, _ := p.StakeAt(name); {
		case !stake.Errant.Empty():
			faults = append(faults, fmt.Sprintf("%s, which has errant transactions (%s)", name, stake.Errant))
		case p.seen[name].server.Standing != In:
			faults = append(faults, name+", which is "+string(p.seen[name].server.Standing))
		case p.whyLacksRows(name) != "":
			faults = append(faults, name+", which "+p.whyLacksRows(name))
		case stake.Doubt != "":
			faults = append(faults, name+", whose data is doubted")
		}
	}
	if len(faults) == 0 {
		return ""
	}
	return "a failover needs " + joinNames(faults) + ": a person must consent to that"
}

// FeedersByConsent returns the servers that target may need acknowledged writes from, and that no failover uses without consent.
func (p *Assessment) FeedersByConsent(target string) (names []string) {
	agreed := p.WithConsent()
	missing := p.missingEverywhere().Common(p.Chain.Mark()).Minus(p.seen[target].facts.Held())
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == target || !p.hasChainData(seen) || agreed.Untrusted(s.Name) != nil {
			continue
		}
		if _, atStake := p.StakeAt(s.Name); (atStake || s.Standing != In) &&
			(p.Chain.IsAcker(s.Name) || !seen.facts.Held().Common(missing).Empty()) {
			names = append(names, s.Name)
		}
	}
	return names
}
