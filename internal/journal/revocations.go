package journal

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Credential identifies a TLS certificate in the journal: its role, name, products and public key ID.
type Credential struct {
	Role     string    `json:"role"`
	Name     string    `json:"name"`
	Products []string  `json:"products,omitempty"`
	Key      string    `json:"key"`
	Since    time.Time `json:"since,omitzero"`
	Expires  time.Time `json:"expires,omitzero"`
	// Authority is the key ID of the root CA that the certificate chains to.
	Authority string `json:"authority,omitempty"`
}

// Revocation permanently revokes certificates. It matches them by key and by when the key was first certified. A renewal changes neither,
// so renewed certificates stay revoked.
type Revocation struct {
	// ID is the index of the journal entry that made the revocation.
	ID uint64 `json:"id"`
	// Role and Name identify the owner of the certificates.
	Role string `json:"role"`
	Name string `json:"name"`
	// Keys lists the revoked keys. Any certificate for one of them is refused.
	Keys []string `json:"keys,omitempty"`
	// Before, unless it is zero, also revokes every key that the owner got until that time. If Product is set, Before applies only to
	// certificates that are bound to that product.
	Before  time.Time `json:"before,omitzero"`
	Product string    `json:"product,omitempty"`
	// Token, if set, is the ID of a token for many hosts. All certificates that it has made are revoked.
	Token string `json:"token,omitempty"`

	At     time.Time `json:"at"`
	Actor  string    `json:"actor"`
	Reason string    `json:"reason,omitempty"`
	// RefusedAt is when the history last recorded a refused use of a revoked certificate, or zero if it never did.
	RefusedAt time.Time `json:"refusedAt,omitzero"`
}

// Refusal is the command that records that a watcher refused a caller with a revoked certificate.
type Refusal struct {
	Revocation uint64 `json:"revocation"` // the ID of the revocation that applied
	Watcher    string `json:"watcher"`
	// From is the caller's address, and Request what it asked for.
	From    string `json:"from"`
	Request string `json:"request"`
}

// The event names (Entry.What) of history entries about access: a revocation, a refused certificate and a login link.
const (
	WhatRevoke  = "revoke"
	WhatRefused = "refuse revoked"
	WhatLink    = "panel link for"
)

const (
	// maxRevocations limits the revocations. None is ever dropped; further ones are refused.
	maxRevocations = 2000
	// refusalRecordInterval is the minimum time between two history entries about refused callers of one revocation.
	refusalRecordInterval = time.Hour
	// maxEntriesPerKind limits each kind of history entry that unprivileged callers can cause.
	maxEntriesPerKind = 50
)

// Covers reports whether the revocation applies to the certificate.
func (r Revocation) Covers(c Credential) bool {
	return slices.Contains(r.Keys, c.Key) || !r.Before.IsZero() && r.IsOwner(c) && !c.Since.After(r.Before) ||
		r.Token != "" && c.Role == r.Role && TokenOfName(c.Name) == r.Token
}

// IsOwner reports whether the certificate has the revocation's role, name and product, whenever it was issued.
func (r Revocation) IsOwner(c Credential) bool {
	return c.Role == r.Role && c.Name == r.Name && (r.Product == "" || slices.Contains(c.Products, r.Product))
}

// Owner describes whose certificates are revoked: the role, the name and, if set, the product.
func (r Revocation) Owner() string {
	if r.Product != "" {
		return r.Role + " " + r.Name + " of " + r.Product
	}
	return r.Role + " " + r.Name
}

// RefusalIsDue reports whether enough time has passed to record another refused use of the revoked certificate in the history.
func (r Revocation) RefusalIsDue(now time.Time) bool {
	return now.Sub(r.RefusedAt).Abs() >= refusalRecordInterval
}

// Ends reports whether the revocation ends a panel session. A session from before 0.3.0 has no issuer, and is matched by name.
func (r Revocation) Ends(s Session) bool {
	if s.Issuer != nil {
		return r.Covers(*s.Issuer)
	}
	return s.Way == WayLink && r.Role == string(Operator) && s.Name == r.Name
}

// RevocationOf returns the first revocation that applies to a certificate, and false if there is none.
func (s *State) RevocationOf(c Credential) (Revocation, bool) {
	for _, r := range s.Revocations {
		if r.Covers(c) {
			return r, true
		}
	}
	return Revocation{}, false
}

// IsRevoked reports whether any revocation applies to a certificate.
func (s *State) IsRevoked(c Credential) bool {
	_, revoked := s.RevocationOf(c)
	return revoked
}

// applyRevoke stores a certificate revocation, with the Raft log index as its ID. It ends the panel sessions and login links affected.
func (s *State) applyRevoke(index uint64, c Command) error {
	r := *c.Revoke
	if len(r.Keys) == 0 && r.Before.IsZero() {
		return errors.New("a revocation without a key and without a time")
	}
	if err := s.addRevocation(index, c, r); err != nil {
		return err
	}
	s.Sessions = slices.DeleteFunc(slices.Clone(s.Sessions), r.Ends)
	s.Links = slices.DeleteFunc(slices.Clone(s.Links), func(l Link) bool { return r.Ends(l.Session) })
	s.appendHistory(Entry{ID: index, At: c.At, What: WhatRevoke, To: r.Owner(), Actor: c.Actor, Via: c.Via, Why: r.Reason})
	return nil
}

// addRevocation stores r as made by the command c.
func (s *State) addRevocation(index uint64, c Command, r Revocation) error {
	if len(s.Revocations) >= maxRevocations {
		return fmt.Errorf("the journal holds %d revocations and takes no more: replace the CA instead", maxRevocations)
	}
	r.ID, r.At, r.Actor = index, c.At, c.Actor
	s.Revocations = append(slices.Clip(s.Revocations), r)
	return nil
}

// applyRefusal records in the history that a revoked certificate was refused, at most once in refusalRecordInterval for each revocation.
func (s *State) applyRefusal(index uint64, c Command) error {
	at := slices.IndexFunc(s.Revocations, func(r Revocation) bool { return r.ID == c.Refusal.Revocation })
	if at < 0 {
		return fmt.Errorf("there is no revocation %d", c.Refusal.Revocation)
	}
	r := s.Revocations[at]
	if !r.RefusalIsDue(c.At) {
		return nil
	}
	s.Revocations = slices.Clone(s.Revocations)
	s.Revocations[at].RefusedAt = c.At
	s.recordBounded(Entry{ID: index, At: c.At, What: WhatRefused, To: r.Owner(), Actor: c.Refusal.Watcher,
		Why: fmt.Sprintf("%s from %s, with a certificate that %s revoked", c.Refusal.Request, c.Refusal.From, r.Actor)})
	return nil
}

// recordBounded adds a history entry that unprivileged callers can cause. It keeps only maxEntriesPerKind of each kind, so that such
// entries cannot push failovers out of the history.
func (s *State) recordBounded(e Entry) {
	count := 0
	for i, old := range slices.Backward(s.History) {
		if old.What != e.What {
			continue
		}
		if count++; count == maxEntriesPerKind {
			s.History = slices.Concat(s.History[:i], s.History[i+1:])
			break
		}
	}
	s.appendHistory(e)
}
