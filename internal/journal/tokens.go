package journal

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// HostRole is a role that "failoverd enroll" sets a host up for: watcher, database, dump or web.
type HostRole string

// The roles of a host.
const (
	WatcherHost  HostRole = "watcher"
	DatabaseHost HostRole = "database"
	DumpHost     HostRole = "dump" // the replica that is backed up, with its dump service
	WebHost      HostRole = "web"
)

// HostRoles lists all host roles, in the order in which enrollment sets them up.
var HostRoles = []HostRole{WatcherHost, DatabaseHost, DumpHost, WebHost}

// JoinRoles joins the names of the roles with separator.
func JoinRoles(roles []HostRole, separator string) string {
	names := make([]string, len(roles))
	for i, role := range roles {
		names[i] = string(role)
	}
	return strings.Join(names, separator)
}

// Token is a one-time token with which a host enrolls. The host has the secret, and the journal stores its hash.
type Token struct {
	Hash    string     `json:"hash"`
	Roles   []HostRole `json:"roles"`
	Product string     `json:"product,omitempty"`
	// By names who created the token, and Creator is that person's certificate. Revoking the certificate invalidates an unused token.
	By      string      `json:"by"`
	Creator *Credential `json:"creator,omitempty"`
	Until   time.Time   `json:"until"`
	// Revoked is true if an operator has revoked the token.
	Revoked bool `json:"revoked,omitempty"`
	// Host is the host that used the token, or nil if the token is unused.
	Host *EnrolledHost `json:"host,omitempty"`
	// Replaces is the removed host that the enrolling host replaces, or nil for a new host.
	Replaces *ReplacedHost `json:"replaces,omitempty"`
	// Many is set for a token that any number of web servers use. Host then stays nil.
	Many *ManyHosts `json:"many,omitempty"`
}

// ReplacedHost identifies the removed host that an enrollment token replaces. It may be the same machine at a new address.
type ReplacedHost struct {
	Name string `json:"name"`
	// UUID is the server_uuid of the host's MySQL server, if it had one.
	UUID string `json:"uuid,omitempty"`
}

// ID returns an identifier of the token that does not reveal its secret.
func (t Token) ID() string { return t.Hash[:min(12, len(t.Hash))] }

// EnrolledHost is the machine that has enrolled with a token.
type EnrolledHost struct {
	Name    string     `json:"name"`
	Address string     `json:"address"`
	Zone    string     `json:"zone,omitempty"`
	Roles   []HostRole `json:"roles"`
	// Keys has the host's key ID for each certificate role. Only the owner of these keys may repeat the enrollment.
	Keys map[string]string `json:"keys"`
	At   time.Time         `json:"at,omitzero"`
	// First is true if the host has a new product's first MySQL server. That server joins the inventory only when a second one enrolls. Port
	// is the first server's MySQL port once it is prepared, and 0 before.
	First bool `json:"first,omitempty"`
	Port  int  `json:"port,omitempty"`
	// Policy is the product's policy from the backup that the first server was restored from, or nil.
	Policy *topology.Policy `json:"policy,omitempty"`
	// Settings are the MySQL variables of the product's inventory, from that backup.
	Settings map[string]string `json:"settings,omitempty"`
	// Site is set if the first server is the master of a standby.
	Site *topology.Site `json:"site,omitempty"`
}

// Same reports whether both describe one enrollment: the same name, address and keys.
func (h EnrolledHost) Same(other EnrolledHost) bool {
	return h.Name == other.Name && h.Address == other.Address && maps.Equal(h.Keys, other.Keys)
}

// TokenChange is the command that changes an enrollment token. Exactly one of Create, Use, Port, Revoke and Refusal is set.
type TokenChange struct {
	Create *Token `json:"create,omitempty"`
	// Hash identifies the token for all changes other than Create.
	Hash string        `json:"hash,omitempty"`
	Use  *EnrolledHost `json:"use,omitempty"` // the host that redeems the token
	// Port is the MySQL port of a new product's first server, sent once that server is prepared. Policy is its restored policy, if any.
	Port   int              `json:"port,omitempty"`
	Policy *topology.Policy `json:"policy,omitempty"`
	Site   *topology.Site   `json:"site,omitempty"` // with Port, for a standby
	Revoke bool             `json:"revoke,omitempty"`
	// Settings are the product's restored MySQL variables, with Port.
	Settings map[string]string `json:"settings,omitempty"`
	// Refusal is why an enrollment was refused. It changes only the history.
	Refusal string `json:"refusal,omitempty"`
}

const (
	// TokenRetention is how long a token is remembered after it has expired. A host that used it can repeat its enrollment for so long.
	TokenRetention = 7 * 24 * time.Hour
	// maxTokens limits the stored enrollment tokens, because the whole state must fit in one Raft snapshot.
	maxTokens = 10_000
)

// Token returns the enrollment token whose secret has this hash.
func (s *State) Token(hash string) (Token, bool) {
	at := slices.IndexFunc(s.Tokens, func(t Token) bool { return t.Hash == hash })
	if at < 0 {
		return Token{}, false
	}
	return s.Tokens[at], true
}

// longClone is the duration from which a clone keeps the product's unused tokens from expiring.
const longClone = time.Minute

// TokenEnd returns when an unused token expires, as far as is known now. Hosts are cloned one after the other, so the time of a token for
// a MySQL server stands still while a server of its product is cloned.
func (s *State) TokenEnd(t Token, now time.Time) time.Time {
	p, hasServer := s.Products[t.Product], slices.Contains(t.Roles, DatabaseHost) || slices.Contains(t.Roles, DumpHost)
	if !hasServer || t.Host != nil || p == nil || p.Open == nil || p.Open.Plan.Kind != promote.Rebuild || !p.OpenedAt.Before(t.Until) ||
		now.Sub(p.OpenedAt) < longClone {
		return t.Until
	}
	return t.Until.Add(now.Sub(p.OpenedAt))
}

// prolongTokens stores the TokenEnd of a product's tokens, when its open plan ends.
func (s *State) prolongTokens(now time.Time, product string) {
	for _, t := range s.Tokens {
		if end := s.TokenEnd(t, now); t.Product == product && end.After(t.Until) {
			t.Until = end
			s.replaceToken(t)
		}
	}
}

// FirstServer returns the enrollment token of a new product's first MySQL server, which waits for a second server to enroll.
func (s *State) FirstServer(product string) (Token, bool) {
	at := slices.IndexFunc(s.Tokens, func(t Token) bool { return t.Product == product && t.awaitsSecondServer() })
	if at < 0 {
		return Token{}, false
	}
	return s.Tokens[at], true
}

// awaitsSecondServer reports whether the token's host has a new product's first MySQL server, which waits for a second one.
func (t Token) awaitsSecondServer() bool { return t.Host != nil && t.Host.First && !t.Revoked }

// applyTokenChange creates, uses or revokes an enrollment token, or records a refused enrollment.
func (s *State) applyTokenChange(index uint64, c Command) error {
	change := c.TokenChange
	entry := Entry{ID: index, At: c.At, Actor: c.Actor, Via: c.Via}
	if change.Refusal != "" {
		entry.What, entry.Why = "enrollment refused", change.Refusal
		s.recordBounded(entry)
		return nil
	}
	if change.Create != nil {
		return s.createToken(entry, *change.Create)
	}
	token, known := s.Token(change.Hash)
	if !known {
		return fmt.Errorf("there is no such token: %w", ErrStale)
	}
	switch {
	case change.Revoke:
		if token.Many != nil && !token.Revoked {
			if err := s.revokeCertificatesOf(token, index, c); err != nil {
				return err
			}
		}
		token.Revoked = true
		entry.What, entry.Why = "token revoked", "token "+token.ID()
	case token.Revoked:
		return fmt.Errorf("token %s was revoked: %w", token.ID(), ErrStale)
	case change.Use != nil && token.Host != nil:
		return fmt.Errorf("token %s was used by %s: %w", token.ID(), token.Host.Name, ErrStale)
	case change.Use != nil:
		host := *change.Use
		host.At, host.First = c.At, s.claimFirstServer(token.Product, host)
		token.Host = &host
		s.uncertifyHost(host)
		entry.What = "enrolled " + host.Name
		entry.Why = fmt.Sprintf("%s as %s, with token %s of %s", host.Address, JoinRoles(host.Roles, " and "), token.ID(), token.By)
	case change.Port != 0 && token.awaitsSecondServer():
		host := *token.Host
		host.Port, host.Policy, host.Site = change.Port, change.Policy, change.Site
		host.Settings = change.Settings
		token.Host = &host
	default:
		return fmt.Errorf("token %s has no server that waits for a second one: %w", token.ID(), ErrStale)
	}
	s.replaceToken(token)
	if entry.What != "" {
		entry.Product = token.Product
		s.appendHistory(entry)
	}
	return nil
}

// createToken stores a new enrollment token, and drops long-expired ones. It completes entry and adds it to the history.
func (s *State) createToken(entry Entry, token Token) error {
	kept := slices.DeleteFunc(slices.Clone(s.Tokens),
		func(t Token) bool { return !t.awaitsSecondServer() && entry.At.After(t.Until.Add(TokenRetention)) })
	if len(kept) >= maxTokens {
		return errors.New("there are too many tokens: they are forgotten a week after they expire")
	}
	s.Tokens = append(kept, token)
	entry.What, entry.Product, entry.Until = "token created", token.Product, token.Until
	entry.Why = fmt.Sprintf("token %s for a host as %s", token.ID(), JoinRoles(token.Roles, " and "))
	if token.Many != nil {
		entry.Why = fmt.Sprintf("token %s for many web servers", token.ID())
	}
	s.recordBounded(entry)
	return nil
}

// WouldBeFirst reports whether the host's MySQL server would be the first of a new product. A host that enrolls again under its name and
// address still counts as the first.
func (s *State) WouldBeFirst(product string, host EnrolledHost) bool {
	if s.Products[product] != nil || !slices.Contains(host.Roles, DatabaseHost) {
		return false
	}
	first, taken := s.FirstServer(product)
	return !taken || first.Host.Name == host.Name && first.Host.Address == host.Address
}

// claimFirstServer reports whether the host has a new product's first MySQL server. If so, it takes that status (EnrolledHost.First) from
// any token that the host used earlier.
func (s *State) claimFirstServer(product string, host EnrolledHost) bool {
	first := s.WouldBeFirst(product, host)
	if first {
		s.clearFirstServer(product)
	}
	return first
}

// clearFirstServer clears EnrolledHost.First for the product, so that no enrolled server waits to become its first master.
func (s *State) clearFirstServer(product string) {
	if token, waits := s.FirstServer(product); waits {
		host := *token.Host
		host.First, host.Port = false, 0
		token.Host = &host
		s.replaceToken(token)
	}
}

// replaceToken replaces the stored token that has the same hash. It copies the slice first, so concurrent readers are not affected.
func (s *State) replaceToken(token Token) {
	s.Tokens = slices.Clone(s.Tokens)
	s.Tokens[slices.IndexFunc(s.Tokens, func(t Token) bool { return t.Hash == token.Hash })] = token
}
