package journal

import (
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// Encryption says how a product's backups are encrypted, as its dump service reported. Saved errant transactions are encrypted the same
// way.
type Encryption struct {
	// Recipients are public keys of the encryption tool "age". Without any the backups are not encrypted, unless Unknown is set.
	Recipients []string `json:"recipients,omitempty"`
	// Unknown is true if there are backups, but their dump service does not report whether it encrypts them.
	Unknown bool `json:"unknown,omitempty"`
}

// SetEncryption is the command that stores how a product's backups are encrypted.
type SetEncryption struct {
	Product string `json:"product"`
	Encryption
}

// applyEncryption stores how the product's backups are encrypted.
func (s *State) applyEncryption(p *Product, _ uint64, c Command) error {
	p.Encryption = new(c.Encryption.Encryption)
	return nil
}

// KeptIdentity is the command that records that a person has shown a copy of the backups' identity. Watchers up to 0.7.0 ignore it.
type KeptIdentity struct {
	// Recipients are the public keys of that copy.
	Recipients []string `json:"recipients"`
}

// applyKeptIdentity adds to State.KeptIdentities.
func (s *State) applyKeptIdentity(kept KeptIdentity) error {
	s.KeptIdentities = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.KeptIdentities, kept.Recipients))))
	return nil
}

// KeepsIdentity reports whether a person has shown a copy of the identity of one of these public keys.
func (s *State) KeepsIdentity(recipients []string) bool {
	return slices.ContainsFunc(recipients, func(r string) bool { return slices.Contains(s.KeptIdentities, r) })
}

// Identity is a private key of a product's backups, which the watchers hold so that it outlives the dump slave's host.
type Identity struct {
	Recipient string `json:"recipient"` // its public key
	Key       string `json:"key"`
}

// String hides the key, so that printing a state or a command does not leak it.
func (Identity) String() string { return "(identity)" }

// AddIdentities is the command that stores private keys of a product's backups. None is ever removed: a backup may outlive its product.
type AddIdentities struct {
	Product    string     `json:"product"`
	Identities []Identity `json:"identities"`
}

// applyIdentities adds to State.Identities.
func (s *State) applyIdentities(add AddIdentities) error {
	all := map[string][]Identity{}
	maps.Copy(all, s.Identities) // readers keep theirs
	for _, identity := range add.Identities {
		if !slices.Contains(all[add.Product], identity) {
			all[add.Product] = append(slices.Clip(all[add.Product]), identity)
		}
	}
	s.Identities = all
	return nil
}

// HoldsIdentity reports whether the journal has the identity of one of these public keys of a product.
func (s *State) HoldsIdentity(product string, recipients []string) bool {
	return slices.ContainsFunc(s.Identities[product], func(i Identity) bool { return slices.Contains(recipients, i.Recipient) })
}

// IsNew reports whether failoverd is not known to have ever acted on the product by itself. Releases up to 0.8.0 did not record WasAuto.
func (s *State) IsNew(p *Product) bool {
	observed := slices.ContainsFunc(s.History, func(e Entry) bool { return e.Product == p.Chain.Product && e.Observes() })
	return p.Chain.Mode != topology.Auto && !p.WasAuto && !p.Left && p.Chain.Epoch <= 1 && !observed
}
