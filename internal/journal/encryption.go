package journal

// Encryption is what the dump service of a product has said about the encryption of the backups. Errant transactions are saved
// in the same way. Watchers up to 0.3.0 do not know it.
type Encryption struct {
	// Recipients are age public keys. Without any the backups are not encrypted, unless Unknown is set.
	Recipients []string `json:"recipients,omitempty"`
	// Unknown says that there are backups, and that their dump service does not say whether it encrypts them.
	Unknown bool `json:"unknown,omitempty"`
}

// SetEncryption notes the Encryption of a product.
type SetEncryption struct {
	Product string `json:"product"`
	Encryption
}

func (s *State) encryption(p *Product, _ uint64, c Command) error {
	p.Encryption = new(c.Encryption.Encryption)
	return nil
}
