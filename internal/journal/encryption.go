package journal

// Encryption says how a product's backups are encrypted, as its dump service reported. Saved errant transactions are encrypted the same
// way. Watchers up to 0.3.0 ignore it.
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
