package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Role is what a person may do in the web panel. Each role has all rights of the lower ones.
type Role string

// The panel roles.
const (
	// Viewer may only read.
	Viewer Role = "viewer"
	// Operator may make requests that lose no data, such as switchover, maintenance and pause.
	Operator Role = "operator"
	// Admin may make all requests.
	Admin Role = "admin"
)

// Roles lists all panel roles, the least privileged first.
var Roles = []Role{Viewer, Operator, Admin}

// Includes reports whether the role has all permissions of the other role.
func (r Role) Includes(other Role) bool {
	return slices.Contains(Roles, other) && slices.Index(Roles, r) >= slices.Index(Roles, other)
}

// Session is one browser's login to the panel. The browser has a secret, and the journal stores its hash.
type Session struct {
	Hash string `json:"hash"`
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Products lists the products that the session may access. Empty means all.
	Products []string `json:"products,omitempty"`
	// Way is how the user logged in: link, certificate or the name of a single sign-on provider.
	Way   string    `json:"way"`
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Issuer is the certificate that requested the login link. The session ends when it expires or is revoked. Issuer is nil for single
	// sign-on, without TLS, and before 0.3.0.
	Issuer *Credential `json:"issuer,omitempty"`
}

// WayLink is the Session.Way of a session that was opened with a login link.
const WayLink = "link"

// IssuedBy returns the name in the certificate that requested the session's login link, or "".
func (s Session) IssuedBy() string {
	if s.Issuer == nil {
		return ""
	}
	return s.Issuer.Name
}

// ID returns an identifier of the session that does not reveal its secret.
func (s Session) ID() string { return s.Hash[:min(12, len(s.Hash))] }

// Link is a one-time login link that opens a panel session.
type Link struct {
	Hash  string    `json:"hash"`
	Until time.Time `json:"until"`
	// Session is the session that the link opens. It has no hash and no end yet.
	Session Session `json:"session"`
	// For is how long that session lasts.
	For time.Duration `json:"for"`
}

// SessionChange changes who may use the panel. Exactly one of Link, Session and End is set.
type SessionChange struct {
	Link    *Link    `json:"link,omitempty"`
	Session *Session `json:"session,omitempty"`
	// Used is the hash of the login link that opens the session. It is empty if the user logged in another way.
	Used string `json:"used,omitempty"`
	// End is the ID of the session that ends.
	End string `json:"end,omitempty"`
}

// maxSessions limits the login links, and the panel sessions. The oldest are dropped first.
const maxSessions = 1000

// applySessionChange stores a login link, or opens or ends a web panel session. It also drops the expired links and sessions.
func (s *State) applySessionChange(index uint64, c Command) error {
	over := func(until time.Time) bool { return !c.At.Before(until) }
	links := slices.DeleteFunc(slices.Clone(s.Links), func(l Link) bool { return over(l.Until) })
	sessions := slices.DeleteFunc(slices.Clone(s.Sessions), func(one Session) bool { return over(one.Until) })
	v := c.SessionChange
	switch {
	case v.Link != nil:
		if issuer := v.Link.Session.Issuer; issuer != nil {
			if s.IsRevoked(*issuer) {
				return fmt.Errorf("the certificate of %s was revoked meanwhile: %w", issuer.Name, ErrStale)
			}
			s.recordBounded(Entry{ID: index, At: c.At, What: WhatLink, To: v.Link.Session.Name, Actor: issuer.Name, Via: c.Via,
				Why: fmt.Sprintf("%s of %s, for %s", v.Link.Session.Role, cmp.Or(strings.Join(v.Link.Session.Products, ", "), "all products"),
					v.Link.For)})
		}
		links = append(links, *v.Link)
	case v.Session != nil:
		session := *v.Session
		if v.Used != "" {
			at := slices.IndexFunc(links, func(l Link) bool { return l.Hash == v.Used })
			if at < 0 {
				return fmt.Errorf("the link was used already, or is too old: %w", ErrStale)
			}
			hash := session.Hash
			session = links[at].Session
			session.Hash, session.Since, session.Until = hash, c.At, c.At.Add(links[at].For)
			if session.Issuer != nil && session.Issuer.Expires.Before(session.Until) {
				session.Until = session.Issuer.Expires
			}
			links = slices.Delete(links, at, at+1)
		}
		sessions = append(sessions, session)
	case v.End != "":
		left := slices.DeleteFunc(slices.Clone(sessions), func(one Session) bool { return one.ID() == v.End })
		if len(left) == len(sessions) {
			return fmt.Errorf("there is no session %s: it ended already", v.End)
		}
		sessions = left
	default:
		return fmt.Errorf("a visit without a link, a session or an end")
	}
	s.Links, s.Sessions = links[max(0, len(links)-maxSessions):], sessions[max(0, len(sessions)-maxSessions):]
	return nil
}

// setIssuedBy copies c.IssuedBy (who issued the actor's panel session) to the history entries that c, at this Raft log index, has just
// made. A plan's entry gets the name when the plan ends.
func (s *State) setIssuedBy(index uint64, c Command) {
	if c.Accept != nil {
		s.Products[c.Accept.Product].IssuedBy = c.IssuedBy
	}
	for i := len(s.History) - 1; i >= 0 && s.History[i].ID == index; i-- {
		e, issuer := &s.History[i], c.IssuedBy
		if p := s.Products[e.Product]; p != nil && e.Plan != 0 {
			issuer = p.IssuedBy
		}
		if issuer != "" {
			e.IssuedBy = issuer
		}
	}
}
