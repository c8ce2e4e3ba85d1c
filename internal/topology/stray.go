package topology

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// MaxErrantToRead is the most errant transactions that failoverd reads to see whether they are harmless. The master must commit an
// empty transaction for each. It allows for a day of one watcher's write probes at a master that is cut off and acknowledges alone.
const MaxErrantToRead = 100_000

// unreadErrant returns the server's errant transactions that must still be read to see whether they change rows or definitions.
func (p *Assessment) unreadErrant(s *serverState) gtidset.Set {
	if errant := p.errantAt(s); !s.server.Errants().changedRows(errant) {
		return errant
	}
	return gtidset.Set{}
}

// serverStray matches a replica with errant transactions that must still be read to see whether they are harmless.
func serverStray(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		if s.Name == p.master.Name || (s.Standing != In && s.Standing != Out) || p.inBackoff(RuleServerStray, s.Name) {
			continue
		}
		if unread := p.unreadErrant(p.seen[s.Name]); !unread.Empty() {
			return ruleMatch{server: s.Name, errant: unread,
				why: fmt.Sprintf("%s holds %s that master %s never had: %s. They are read first: write probes and FLUSH do no harm",
					s.Name, Transactions(unread.Count()), p.master.Name, unread)}, true
		}
	}
	return ruleMatch{}, false
}

// gtidsHarmless matches if the master has yet to commit empty transactions under the GTIDs of errant transactions that changed nothing.
func gtidsHarmless(p *Assessment) (ruleMatch, bool) {
	mf, set := p.masterFacts(), p.Chain.Errants().Harmless()
	if mf == nil || !mf.Open() || set.Empty() {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%s of replicas changed nothing, and master %s lacks "+
		"their GTIDs: %s",
		Transactions(set.Count()), p.master.Name, set)}, true
}
