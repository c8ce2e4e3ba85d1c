package topology

import "fmt"

// strayMost is how many errant transactions of a server are read before failoverd decides about it. A person who works
// on a closed server leaves more.
const strayMost = 1000

// unread are the errant transactions of a server that were not read yet, so it is unknown whether they have rows or
// definitions. There are none once some of them are known to have. They were read together, so when the master has some
// of those by now, the others may be harmless.
func (p *Assessment) unread(s *seen) GTIDSet {
	errant, known := p.errantAt(s), s.server.Real
	if errant.Count() > strayMost || !errant.Common(known).Empty() && known.Minus(errant).Empty() {
		return GTIDSet{}
	}
	return errant
}

func serverStray(p *Assessment) (found, bool) {
	for _, s := range p.Chain.Servers {
		if s.Name == p.master.Name || (s.Standing != In && s.Standing != Out) || p.backsOff(RuleServerStray, s.Name) {
			continue
		}
		if unread := p.unread(p.seen[s.Name]); !unread.Empty() {
			return found{server: s.Name, errant: unread,
				why: fmt.Sprintf("%s holds %d transactions that master %s never had: %s. They are read first: FLUSH and the like do no harm",
					s.Name, unread.Count(), p.master.Name, unread)}, true
		}
	}
	return found{}, false
}

// Harmless are the GTIDs of transactions without rows or definitions that some replica
// has and the master is still to take out of use.
func (c Chain) Harmless() GTIDSet { return c.Burning.Minus(c.Retired) }

func gtidsHarmless(p *Assessment) (found, bool) {
	mf, set := p.masterFacts(), p.Chain.Harmless()
	if mf == nil || !mf.Open() || set.Empty() {
		return found{}, false
	}
	return found{server: p.master.Name, why: fmt.Sprintf("%d transactions of replicas changed nothing, and master %s lacks their GTIDs: %s",
		set.Count(), p.master.Name, set)}, true
}
