package journal

import (
	"fmt"
	"slices"
)

// Format is the number of the journal's format that this program writes. Releases up to 0.7.0 write none, which reads as 0, and ignore the
// number. The leader puts it into every command, and the first such command converts the state. So the log alone decides when that
// happens, and a replay repeats it.
//
//	1: maxApplyLag is set only where a person has asked for it
const Format = 1

// Upgraded is the event name (Entry.What) of a change that a new format has made to a product.
const Upgraded = "upgrade"

// upgrade converts the state, if c is the first command of a newer format. index is c's Raft log index.
func (s *State) upgrade(index uint64, c Command) {
	if s.Format >= min(c.Format, Format) {
		return
	}
	s.Format = Format
	for _, name := range s.Names() {
		s.upgradeProduct(index, c, name)
	}
	s.Tokens = slices.Clone(s.Tokens) // readers share the old ones
	for i, token := range s.Tokens {
		if token.Host == nil || token.Host.Policy == nil {
			continue
		}
		host := *token.Host
		host.Policy = new(host.Policy.WithoutInitialApplyLag())
		s.Tokens[i].Host = &host
	}
}

// upgradeInventory converts the products that c has just stored, if its leader runs an older release than the state has seen. That leader
// has not converted its own state, from which it may have taken them.
func (s *State) upgradeInventory(index uint64, c Command) {
	if c.Inventory == nil || c.Format >= s.Format {
		return
	}
	for _, chain := range c.Inventory.Chains {
		s.upgradeProduct(index, c, chain.Product)
	}
}

// upgradeProduct converts one product, and records a change in the history.
func (s *State) upgradeProduct(index uint64, c Command, name string) {
	p := s.Products[name]
	if p == nil {
		return
	}
	was := p.Chain.Policy.MaxApplyLag
	p.Chain.Policy = p.Chain.Policy.WithoutInitialApplyLag()
	if p.Chain.Policy.MaxApplyLag == was {
		return
	}
	s.appendHistory(Entry{ID: index, At: c.At, Product: name, What: Upgraded, Actor: "failoverd", Epoch: p.Chain.Epoch,
		Why: fmt.Sprintf("flow control is off: maxApplyLag: %s is no longer a default. Apply it again to get it back", was)})
}
