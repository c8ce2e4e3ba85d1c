package login

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

// StaticPath is the URL prefix of the files that need no login: styles, scripts and icons.
const StaticPath = "/static/"

// Watchers opens and ends login sessions. api.Client implements it.
type Watchers interface {
	OpenSession(ctx context.Context, ask api.SessionRequest) (api.PanelSession, error)
	EndSession(ctx context.Context, id string) error
}

// Options configures the login handler that New returns.
type Options struct {
	// Sessions returns the login sessions in this watcher's copy of the journal.
	Sessions func() []journal.Session
	Watchers Watchers
	// Provider is the OpenID Connect provider, or nil if none is configured.
	Provider *Provider
	Logger   hclog.Logger
	// Now is the clock. It defaults to time.Now.
	Now func() time.Time
}

// handler is the HTTP middleware that passes only authenticated requests to next.
type handler struct {
	Options
	next   http.Handler
	failed loginLimiter // limits failed logins per client address
}

// New returns a handler that lets people use next after they logged in. PersonOf(request.Context()) names the person.
// All others get the login page, except for StaticPath.
func New(next http.Handler, o Options) http.Handler {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	h := &handler{Options: o, next: next}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /login", h.serveLoginPage)
	mux.HandleFunc("POST /login", h.redeemLink)
	mux.HandleFunc("POST /logout", h.logout)
	if o.Provider != nil {
		mux.HandleFunc("GET "+providerPath, h.startOIDCLogin)
		mux.HandleFunc("GET "+returnPath, h.handleOIDCCallback)
	}
	mux.Handle(StaticPath, next)
	mux.HandleFunc("/", h.requireLogin)
	return withSecurityHeaders(mux)
}

// withSecurityHeaders adds the security headers to each response. Their content security policy allows only same-origin resources.
func withSecurityHeaders(next http.Handler) http.Handler {
	policy := strings.Join([]string{"default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self'", "connect-src 'self'",
		"font-src 'self'", "manifest-src 'self'", "form-action 'self'", "base-uri 'none'", "frame-ancestors 'none'"}, "; ")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range map[string]string{
			"Content-Security-Policy": policy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer", "X-Frame-Options": "DENY",
		} {
			w.Header().Set(name, value)
		}
		if !strings.HasPrefix(r.URL.Path, StaticPath) {
			w.Header().Set("Cache-Control", "no-store")
		}
		next.ServeHTTP(w, r)
	})
}

// requireLogin passes an authenticated request on to the panel, and answers any other with the login page or a redirect to it.
func (h *handler) requireLogin(w http.ResponseWriter, r *http.Request) {
	person, known := h.authenticate(r)
	if known {
		ctx, done := context.WithCancel(WithPerson(api.WithIssuer(r.Context(), person.IssuedBy), person))
		defer done()
		go h.cancelOnSessionEnd(ctx, done, r)
		h.next.ServeHTTP(w, r.WithContext(ctx))
		return
	}
	switch {
	case r.Header.Get("HX-Request") != "": // the page is open and its session has ended
		page, _ := url.Parse(r.Header.Get("HX-Current-URL")) // without one, the login leads to the first page
		w.Header().Set("HX-Redirect", loginURL(page))
		http.Error(w, "The session has expired.", http.StatusUnauthorized)
	case r.Method == http.MethodGet:
		http.Redirect(w, r, loginURL(r.URL), http.StatusSeeOther)
	case r.Method == http.MethodHead:
		http.Redirect(w, r, loginURL(nil), http.StatusSeeOther)
	default:
		h.Logger.Warn("panel request refused", "why", "no session", "method", r.Method, "path", r.URL.Path, "from", r.RemoteAddr)
		h.renderLoginPage(w, http.StatusUnauthorized,
			loginPageData{Problem: "The session has expired, and nothing was changed.", Kept: saveForm(w, r)})
	}
}

// loginURL returns the URL of the login page that redirects back to page afterwards. page may be nil.
func loginURL(page *url.URL) string {
	if page == nil || page.Path == "" || page.Path == "/" {
		return "/login"
	}
	return "/login?next=" + url.QueryEscape(page.RequestURI())
}

// sessionCheckEvery is how often a long-running request checks that its session still exists.
const sessionCheckEvery = time.Second

// cancelOnSessionEnd cancels a request when its session ends, because a page's event stream stays open for hours.
func (h *handler) cancelOnSessionEnd(ctx context.Context, end context.CancelFunc, r *http.Request) {
	for again := time.NewTicker(sessionCheckEvery); ; {
		select {
		case <-again.C:
			if _, known := h.authenticate(r); !known {
				end()
			}
		case <-ctx.Done():
			again.Stop()
			return
		}
	}
}

// authenticate returns the user that the request's client certificate or session cookie identifies.
func (h *handler) authenticate(r *http.Request) (Person, bool) {
	switch who := pki.Identify(r.TLS); who.Role { // the watcher's API has refused a revoked certificate before
	case pki.RoleOperator, pki.RoleWatcher:
		return Person{Name: who.Name, Role: journal.Admin, Products: who.Products, Way: "certificate"}, true
	case pki.RoleViewer:
		return Person{Name: who.Name, Role: journal.Viewer, Products: who.Products, Way: "certificate"}, true
	}
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return Person{}, false
	}
	hash := api.HashSecret(cookie.Value)
	for _, s := range h.Sessions() {
		if s.Hash == hash && h.Now().Before(s.Until) {
			person := Person{Name: s.Name, Role: s.Role, Products: s.Products, Way: s.Way, Session: s.ID()}
			if s.IssuedBy() != s.Name {
				person.IssuedBy = s.IssuedBy()
			}
			return person, true
		}
	}
	return Person{}, false
}

// cookieName returns the session cookie's name. With TLS it has the prefix __Host-, which binds the cookie to this host and to TLS.
func cookieName(r *http.Request) string {
	if r.TLS == nil {
		return "failoverd"
	}
	return "__Host-failoverd"
}

// setCookie sets the session cookie to value, with the expiry until. An empty value deletes the cookie.
func setCookie(w http.ResponseWriter, r *http.Request, value string, until time.Time) {
	cookie := &http.Cookie{Name: cookieName(r), Value: value, Path: "/", Expires: until, HttpOnly: true, Secure: r.TLS != nil,
		SameSite: http.SameSiteLaxMode}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// redeemLink logs a user in with a one-time link. It needs a POST, because link previews in chat programs would use up a GET.
func (h *handler) redeemLink(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 10<<10)
	if err := r.ParseForm(); err != nil {
		h.renderLoginPage(w, http.StatusBadRequest, loginPageData{Problem: "The form was not understood."})
		return
	}
	if h.failed.isBlocked(r.RemoteAddr, h.Now()) {
		h.refuseLogin(w, r, http.StatusTooManyRequests, "Too many attempts from this address. Wait a minute.", nil)
		return
	}
	h.openSession(w, r, api.SessionRequest{Used: api.HashSecret(r.PostFormValue("link"))}, safeRedirectPath(r.PostFormValue("next")))
}

// openSession opens a session, sets its cookie, and redirects to the page next.
func (h *handler) openSession(w http.ResponseWriter, r *http.Request, ask api.SessionRequest, next string) {
	secret := ask.Used + rand.Text() // see hasNewLoginLink
	ask.Session.Hash = api.HashSecret(secret)
	session, err := h.Watchers.OpenSession(r.Context(), ask)
	var wire *api.Error
	switch {
	case errors.As(err, &wire) && wire.Code == api.Stale:
		h.failed.recordFailure(r.RemoteAddr, h.Now())
		h.refuseLogin(w, r, http.StatusForbidden, "This link was used already, is older than ten minutes, or was revoked.", err)
		return
	case err != nil:
		h.refuseLogin(w, r, http.StatusServiceUnavailable, "No watcher leads at the moment, so nobody can log in. Try again in a few seconds.",
			err)
		return
	}
	h.Logger.Info("panel session opened", "person", session.Name, "role", session.Role, "way", session.Way, "session", session.ID,
		"issuer", session.IssuedBy, "from", r.RemoteAddr)
	if before, known := h.authenticate(r); known && before.Session != "" {
		if err := h.Watchers.EndSession(r.Context(), before.Session); err != nil {
			h.Logger.Warn("replaced panel session stays open", "session", before.Session, "error", err)
		}
	}
	h.awaitSession(r.Context(), ask.Session.Hash)
	setCookie(w, r, secret, session.Until)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// sessionSyncTimeout is how long this watcher waits for a new session to replicate from the leader.
const sessionSyncTimeout = 3 * time.Second

// awaitSession waits until this watcher's journal has the new session, because the browser uses it at once. hash identifies the session.
func (h *handler) awaitSession(ctx context.Context, hash string) {
	ctx, cancel := context.WithTimeout(ctx, sessionSyncTimeout)
	defer cancel()
	for !slices.ContainsFunc(h.Sessions(), func(s journal.Session) bool { return s.Hash == hash }) {
		if !retry.Sleep(ctx, 10*time.Millisecond) {
			return // the next page asks for the login again
		}
	}
}

// refuseLogin shows the login page with the message why. err is only logged.
func (h *handler) refuseLogin(w http.ResponseWriter, r *http.Request, status int, why string, err error) {
	h.Logger.Warn("panel login refused", "from", r.RemoteAddr, "why", why, "error", err)
	h.renderLoginPage(w, status, loginPageData{Problem: why})
}

// safeRedirectPath returns path if it is a path on this host, and "/" otherwise. This prevents open redirects.
func safeRedirectPath(path string) string {
	u, err := url.Parse(path)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") ||
		strings.ContainsAny(path, "\\\r\n") {
		return "/"
	}
	return path
}

func (h *handler) logout(w http.ResponseWriter, r *http.Request) {
	if person, known := h.authenticate(r); known && person.Session != "" {
		if err := h.Watchers.EndSession(r.Context(), person.Session); err != nil {
			h.refuseLogin(w, r, http.StatusServiceUnavailable, "The session could not be ended: "+err.Error(), err)
			return
		}
		h.Logger.Info("panel session ended", "person", person.Name, "session", person.Session)
	}
	setCookie(w, r, "", time.Unix(1, 0))
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}

//go:embed login.html
var loginPageHTML string

var pageTemplate = template.Must(template.New("login").Parse(loginPageHTML))

// loginPageData is the data of the login page's template.
type loginPageData struct {
	Problem, Link, Next string // an error message, a one-time link's secret, and the page to open after login
	// Provider is the label of the OpenID Connect login button, or empty if there is no provider.
	Provider string
	Kept     *savedForm // a form to send again after the login, or nil
}

func (h *handler) serveLoginPage(w http.ResponseWriter, r *http.Request) {
	if person, known := h.authenticate(r); known && (person.Session == "" || !hasNewLoginLink(r)) {
		http.Redirect(w, r, safeRedirectPath(r.URL.Query().Get("next")), http.StatusSeeOther)
		return
	}
	h.renderLoginPage(w, http.StatusOK, loginPageData{Link: r.URL.Query().Get("link"), Next: safeRedirectPath(r.URL.Query().Get("next"))})
}

// hasNewLoginLink reports whether the request has another link than the one that opened the browser's session.
func hasNewLoginLink(r *http.Request) bool {
	link := r.URL.Query().Get("link")
	cookie, err := r.Cookie(cookieName(r))
	return link != "" && (err != nil || !strings.HasPrefix(cookie.Value, api.HashSecret(link)))
}

func (h *handler) renderLoginPage(w http.ResponseWriter, status int, c loginPageData) {
	if h.Provider != nil {
		c.Provider = h.Provider.Label
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = pageTemplate.Execute(w, c) // a browser that went away asks again
}

// loginLimiter counts failed logins by client address, to limit their rate.
type loginLimiter struct {
	mu     sync.Mutex
	counts map[string]int
	began  time.Time // the start of the current one-minute window
}

// maxFailuresPerMinute is how many failed logins block a client address for the rest of the minute.
const maxFailuresPerMinute = 10

// resetIfExpired clears the counters when their one-minute window has passed.
func (f *loginLimiter) resetIfExpired(now time.Time) {
	if now.Sub(f.began).Abs() >= time.Minute {
		f.counts, f.began = map[string]int{}, now
	}
}

func (f *loginLimiter) recordFailure(addr string, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.resetIfExpired(now)
	f.counts[hostOf(addr)]++
}

// isBlocked reports whether the host of addr has used up its failed logins for the current minute.
func (f *loginLimiter) isBlocked(addr string, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.resetIfExpired(now)
	return f.counts[hostOf(addr)] >= maxFailuresPerMinute
}

func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return host
}
