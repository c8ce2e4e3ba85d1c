package hosts

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

const (
	// linkTTL is how long an unused login link is valid. defaultSessionLength applies unless the link sets another.
	linkTTL              = 10 * time.Minute
	defaultSessionLength = 12 * time.Hour
	// maxSessionLength is the longest session that a link can grant.
	maxSessionLength = 30 * 24 * time.Hour
)

// CreateLink returns a link that logs one person in to the web panel, once.
func (s *Service) CreateLink(ctx context.Context, by requests.Caller, ask api.LinkRequest) (api.LinkReply, error) {
	session, lasts, err := SessionForLink(by, ask, s.watcher.State().Names())
	if err != nil {
		return api.LinkReply{}, err
	}
	secret, until := rand.Text(), s.clock.Now().Add(linkTTL).UTC().Truncate(time.Second)
	link := journal.Link{Hash: api.HashSecret(secret), Until: until, For: lasts, Session: session}
	if err := s.runner.Commit(ctx, by, journal.Command{SessionChange: &journal.SessionChange{Link: &link}}); err != nil {
		return api.LinkReply{}, err
	}
	_, own := s.cluster.Leader()
	path := "/login?link=" + secret
	return api.LinkReply{URL: strings.TrimSuffix(own, "/") + path, Path: path, Until: until}, nil
}

// SessionForLink returns the panel session that a login link from this caller would open, and its duration. It refuses more rights than
// the caller's certificate has, and a product that is not in products.
func SessionForLink(by requests.Caller, ask api.LinkRequest, products []string) (session journal.Session, lasts time.Duration, err error) {
	most := journal.Admin
	if by.Identity.Role == pki.RoleViewer {
		most = journal.Viewer
	}
	session = journal.Session{Name: cmp.Or(strings.TrimSpace(ask.Name), by.Actor), Role: cmp.Or(ask.Role, most), Products: ask.Products,
		Way: journal.WayLink, Issuer: by.Credential()}
	if len(ask.Products) == 0 {
		session.Products = by.Identity.Products
	}
	lasts, err = time.ParseDuration(cmp.Or(ask.For, defaultSessionLength.String()))
	switch {
	case err != nil || lasts <= 0 || lasts > maxSessionLength:
		return session, 0, api.BadRequestf("for: %q is not a duration such as 8h, of at most %d days", ask.For, maxSessionLength/(24*time.Hour))
	case ask.Name != "" && !isValidName(session.Name):
		return session, 0, api.BadRequestf("name: %q is not a name of one line and at most 255 bytes", printable.Reason(ask.Name))
	case !slices.Contains(journal.Roles, session.Role):
		return session, 0, api.BadRequestf("role %q is not viewer, operator or admin", session.Role)
	case !most.Includes(session.Role):
		return session, 0, api.Errorf(api.Forbidden, "a viewer's certificate cannot give the role %s", session.Role).
			WithHelp("leave --role out")
	}
	for _, product := range ask.Products {
		if !by.Sees(product) {
			return session, 0, api.Errorf(api.Forbidden, "the certificate of %q is not for %q", by.Actor, product).WithHelp("leave --product out")
		}
		if !slices.Contains(products, product) {
			return session, 0, requests.NoProductError(product, by.VisibleProducts(products))
		}
	}
	return session, lasts, nil
}

// LiveSessions returns the panel sessions that have not expired, and whose issuing certificates are still trusted.
func (s *Service) LiveSessions() []journal.Session {
	return slices.DeleteFunc(slices.Clone(s.watcher.State().Sessions), func(session journal.Session) bool {
		return !s.clock.Now().Before(session.Until) || !s.IsTrusted(session.Issuer)
	})
}

// Sessions returns the live panel sessions that the caller may list and end.
func (s *Service) Sessions(by requests.Caller) []api.PanelSession {
	out := []api.PanelSession{}
	for _, session := range s.LiveSessions() {
		if canManageSession(by, session) {
			out = append(out, api.SessionOf(session))
		}
	}
	return out
}

// canManageSession reports whether the caller may list and end a panel session. Viewers, and operators who are limited to some products,
// manage only the sessions that they issued.
func canManageSession(c requests.Caller, session journal.Session) bool {
	return c.Identity.Role != pki.RoleViewer && !c.IsProductScoped() || session.Issuer != nil && session.Issuer.Key == c.Identity.Key
}

// OpenSession records a logged-in browser's panel session in the journal. If ask.Used names a one-time login link, it uses the link up.
func (s *Service) OpenSession(ctx context.Context, by requests.Caller, ask api.SessionRequest) (api.PanelSession, error) {
	if ask.Session.Hash == "" {
		return api.PanelSession{}, api.BadRequestf("session: the hash is missing")
	}
	for _, link := range s.watcher.State().Links {
		if link.Hash == ask.Used && !s.IsTrusted(link.Session.Issuer) {
			return api.PanelSession{}, api.Errorf(api.Stale, "the certificate that issued the link is no longer trusted")
		}
	}
	if ask.Used == "" {
		ask.Session.Since = s.clock.Now()
	}
	if err := s.runner.Commit(ctx, by, journal.Command{SessionChange: &journal.SessionChange{Session: &ask.Session,
		Used: ask.Used}}); err != nil {
		return api.PanelSession{}, err
	}
	for _, session := range s.watcher.State().Sessions {
		if session.Hash == ask.Session.Hash {
			return api.SessionOf(session), nil
		}
	}
	return api.PanelSession{}, api.Errorf(api.Refused, "the session expired at once")
}

// EndSession logs a panel session out at every watcher.
func (s *Service) EndSession(ctx context.Context, by requests.Caller, id string) error {
	if !slices.ContainsFunc(s.watcher.State().Sessions,
		func(one journal.Session) bool { return one.ID() == id && canManageSession(by, one) }) {
		return api.Errorf(api.NotFound, "there is no session %s", id).WithHelp("\"failoverd panel --sessions\" lists them")
	}
	return s.runner.Commit(ctx, by, journal.Command{SessionChange: &journal.SessionChange{End: id}})
}
