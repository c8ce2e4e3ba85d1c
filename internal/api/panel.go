package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// LinkRequest asks for a one-time login link for the panel.
type LinkRequest struct {
	// Name is the person whom the link is for, the caller when empty.
	Name string `json:"name,omitempty"`
	// Role is what that person may do, and Products limits the session to these products. Each defaults to the most that the caller may grant.
	Role     journal.Role `json:"role,omitempty"`
	Products []string     `json:"products,omitempty"`
	// For is how long the session lasts, such as "12h".
	For string `json:"for,omitempty"`
}

// LinkReply is a one-time login link for the panel.
type LinkReply struct {
	// URL points to the leader. Path is the same link without the address, and works at any watcher.
	URL  string `json:"url"`
	Path string `json:"path"`
	// Until is when an unused link expires.
	Until time.Time `json:"until"`
}

// SessionRequest asks to open a panel session for an authenticated browser. Only watchers send it.
type SessionRequest struct {
	Session journal.Session `json:"session"`
	// Used is the hash of the login link that was used. The link determines the user.
	Used string `json:"used,omitempty"`
}

// PanelSession is one login session in the panel.
type PanelSession struct {
	ID       string       `json:"id"`
	Name     string       `json:"name"`
	Role     journal.Role `json:"role"`
	Products []string     `json:"products"` // empty for all
	Way      string       `json:"way"`      // how the user logged in, such as by link or single sign-on
	Since    time.Time    `json:"since"`
	Until    time.Time    `json:"until"`
	// IssuedBy is the name in the certificate that asked for the link, empty when none did.
	IssuedBy string `json:"issuedBy,omitempty"`
}

// IssuerHeader names who issued the session of the panel user in ActorHeader. It is trusted only when ActorHeader is trusted.
const IssuerHeader = "X-Failoverd-Issuer"

// issuerKey is the context key of the value for IssuerHeader.
type issuerKey struct{}

// WithIssuer returns a context whose requests tell the watchers who issued the panel user's session.
func WithIssuer(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, issuerKey{}, name)
}

// HashSecret returns the SHA-256 hash of the secret of a login link or a panel session. The journal stores only this hash.
func HashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// SessionOf converts a panel session from its form in the journal to its form in the API, which omits the secret's hash.
func SessionOf(s journal.Session) PanelSession {
	return PanelSession{ID: s.ID(), Name: s.Name, Role: s.Role, Products: append([]string{}, s.Products...), Way: s.Way, Since: s.Since,
		Until: s.Until, IssuedBy: s.IssuedBy()}
}

// PanelLink returns a one-time login link for the panel.
func (c *Client) PanelLink(ctx context.Context, ask LinkRequest) (LinkReply, error) {
	return call[LinkReply](ctx, c, "/v1/panel/links", ask, true)
}

// OpenSession records a browser's panel session, and uses up the one-time login link if ask.Used names one. Only watchers may call it.
func (c *Client) OpenSession(ctx context.Context, ask SessionRequest) (PanelSession, error) {
	return call[PanelSession](ctx, c, "/v1/panel/sessions", ask, true)
}

// Sessions lists the login sessions of the panel.
func (c *Client) Sessions(ctx context.Context) ([]PanelSession, error) {
	return get[[]PanelSession](ctx, c, "/v1/panel/sessions", nil)
}

// EndSession logs out the panel session with this ID, at every watcher.
func (c *Client) EndSession(ctx context.Context, id string) error {
	return c.delete(ctx, "/v1/panel/sessions/"+id)
}
