package server_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/server"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/verify"
)

// site is a watcher with TLS, its CA, and the products shop and wiki.
type site struct {
	*apitest.Backend
	t         *testing.T
	dir, addr string
	feed      *publish.Feed
	members   *members

	copying  sync.Mutex
	state    *journal.State
	outdated <-chan struct{} // the next change closes it
}

// members are the other watchers as a test describes them.
type members struct {
	shown map[string]pki.Identity
}

func (m *members) Certificates() map[string]pki.Identity { return m.shown }

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{Backend: apitest.New(), t: t, dir: t.TempDir(), feed: publish.NewFeed(), members: &members{}}
	s.AddShop("shop")
	s.AddShop("wiki")
	require.NoError(t, pki.CreateCA(s.path("ca.crt"), s.path("ca.key")))
	s.caller(pki.RoleWatcher, "w1")
	serverTLS, _, err := pki.LoadTLS(s.path("ca.crt"), s.path("w1.crt"), s.path("w1.key"))
	require.NoError(t, err)
	service := control.New(s, control.Config{Clock: requests.WallClock(time.Now), Cluster: s, Doctor: s, Feed: s.feed,
		Verifier: &verify.Service{},
		Hosts:    hosts.Config{Members: s.members}})
	s.addr = serveTLS(t, serverTLS, apitest.NewHandler(s, apitest.Options{Feed: s.feed, Control: service,
		Certificates: &server.Certificates{}}))
	return s
}

// State is read-only, as a watcher's is. Each request asks for it, so it is copied only after a change.
func (s *site) State() *journal.State {
	s.copying.Lock()
	defer s.copying.Unlock()
	if next := s.Changed(); next != s.outdated {
		s.state, s.outdated = s.Backend.State(), next
	}
	return s.state
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// caller is the owner of a certificate.
type caller struct {
	*api.Client
	pki.Certificate
	site *site
	http *http.Client
}

// caller issues a certificate with a new key.
func (s *site) caller(role, name string, products ...string) caller {
	s.t.Helper()
	require.NoError(s.t, pki.Issue(s.path("ca.crt"), s.path("ca.key"), s.path(name+".crt"), s.path(name+".key"),
		pki.Request{Role: role, Name: name, Products: products, Hosts: []string{"127.0.0.1", memnet.Host}, Replace: true}))
	return s.load(name)
}

// load returns the owner of a pair as its files are now.
func (s *site) load(name string) caller {
	s.t.Helper()
	_, config, err := pki.LoadTLS(s.path("ca.crt"), s.path(name+".crt"), s.path(name+".key"))
	require.NoError(s.t, err)
	pair, err := config.GetClientCertificate(nil)
	require.NoError(s.t, err)
	config.GetClientCertificate, config.Certificates = nil, []tls.Certificate{*pair}
	c := caller{site: s, http: &http.Client{Transport: &http.Transport{TLSClientConfig: config, DialContext: dial.Dialer{}.DialContext}}}
	c.Certificate, err = pki.Inspect(s.path(name + ".crt"))
	require.NoError(s.t, err)
	if s.addr != "" {
		c.Client, err = api.NewClient([]string{s.addr}, config)
		require.NoError(s.t, err)
	}
	return c
}

// open sends a request such as "GET /v1/status".
func (c caller) open(ctx context.Context, line, body string) (*http.Response, error) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(ctx, method, "https://"+c.site.addr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	return c.http.Do(r)
}

// ask returns the status and the body of the answer; of a stream, its beginning.
func (c caller) ask(line, body string) (int, string) {
	c.site.t.Helper()
	response, err := c.open(c.site.t.Context(), line, body)
	require.NoError(c.site.t, err)
	defer response.Body.Close()
	if response.Header.Get("Content-Type") == "text/event-stream" {
		text := make([]byte, 1<<20)
		n, _ := response.Body.Read(text)
		return response.StatusCode, string(text[:n])
	}
	text, err := io.ReadAll(response.Body)
	require.NoError(c.site.t, err)
	return response.StatusCode, string(text)
}

// everyRoute returns the patterns of the JSON routes and of the others.
func everyRoute() []string {
	return append(server.Patterns(), "GET /metrics", "GET /v1/events", "GET /v1/openapi.json", "GET /v1/config?product={product}")
}

// requestOf fills the placeholders of a pattern.
func requestOf(pattern, product string) string {
	return strings.NewReplacer("{product}", product, "{server}", "db1", "{id}", "1", "{version}", "1").Replace(pattern)
}

// A route that is added later is in this test without a change here, and must be closed until this test says otherwise.
func TestEveryRouteEnforcesRoleAndProductScope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		viewerChanges := []string{"POST /v1/panel/links", "DELETE /v1/panel/sessions/{id}"} // its own sessions
		sendPasswords := []string{"POST /v1/products/{product}/servers", "POST /v1/products/{product}/unverify"}
		s := newSite(t)
		guard, follower := s.caller(pki.RoleGuard, "db1", "shop"), s.caller(pki.RoleFollower, "web1", "shop")
		for _, role := range pki.Roles {
			var bound, revoked caller
			free := s.caller(role, "free-"+role)
			if role != pki.RoleWatcher {
				bound = s.caller(role, "bound-"+role, "shop")
			}
			revoked = s.caller(role, "revoked-"+role)
			s.Must(journal.Command{Revoke: &journal.Revocation{Role: role, Name: revoked.Name, Keys: []string{revoked.Key}}})
			for _, pattern := range everyRoute() {
				passes := func(c caller, product string) bool {
					status, _ := c.ask(requestOf(pattern, product), "[") // a body that changes nothing
					return status != http.StatusForbidden
				}
				about := pattern + " as " + role
				assert.False(t, passes(revoked, "shop"), "revoked: %s", about)
				if pattern == "POST /v1/enroll" || pattern == "POST /v1/enroll/ca" || pattern == "POST "+api.WebEnrollPath {
					continue // no certificate gives a right there: the token does
				}
				mayAll := passes(free, "shop")
				if role == pki.RoleViewer && !strings.HasPrefix(pattern, "GET ") {
					assert.Equal(t, slices.Contains(viewerChanges, pattern), mayAll, about)
				}
				switch {
				case role == pki.RoleWatcher:
				case strings.Contains(pattern, "{product}"):
					assert.False(t, passes(bound, "wiki"), "another product: %s", about)
					assert.Equal(t, mayAll && !slices.Contains(sendPasswords, pattern), passes(bound, "shop"), "its product: %s", about)
				case !mayAll:
					assert.False(t, passes(bound, "shop"), about)
				case !pki.IsPersonRole(role):
					assert.True(t, passes(bound, "shop"), "enrolled machines are bound; see narrowed: %s", about)
				case !strings.HasPrefix(pattern, "GET ") && !slices.Contains(viewerChanges, pattern) && passes(bound, "shop"):
					assert.True(t, passes(guard, "shop") || passes(follower, "shop"), "a change for all products: %s", about)
				}
			}
		}
	})
}

func TestProductBoundCertificateSeesNoOtherProduct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		all := s.caller(pki.RoleOperator, "ada")
		key, err := publish.GenerateKey()
		require.NoError(t, err)
		product := publish.Product{Epoch: 1, State: "healthy", Readers: []publish.Server{}}
		head, err := key.Seal(publish.Document{APIVersion: publish.APIVersion, Zones: []string{}, Version: 1, GeneratedAt: time.Now(),
			Products: map[string]publish.Product{"shop": product, "wiki": product}})
		require.NoError(t, err)
		s.feed.SignWith(key)
		s.feed.Set(head)
		s.Documents = []*publish.Head{head}
		for _, product := range []string{"wiki", "shop"} { // wiki has plan 1
			status, text := all.ask("POST /v1/products/"+product+"/switchover", `{}`)
			require.Equal(t, http.StatusOK, status, text)
		}
		for name, report := range map[string]string{"wiki-web": `"products":["wiki"]`, "both": `"targets":["wiki.php"]`} {
			status, text := s.caller(pki.RoleFollower, name).ask("POST /v1/followers", `{"id":"x","epochs":{"shop":1,"wiki":1},`+report+`}`)
			require.Equal(t, http.StatusOK, status, text)
		}
		_, err = all.PanelLink(t.Context(), api.LinkRequest{Products: []string{"wiki"}})
		require.NoError(t, err)

		telling := 0
		bound := s.caller(pki.RoleOperator, "bob", "shop")
		for _, pattern := range append(everyRoute(), "GET /v1/config", "GET /v1/events?after=0", "GET /v1/status?product=shop&product=",
			"GET /v1/config?product=shop") {
			if !strings.HasPrefix(pattern, "GET ") {
				continue
			}
			_, text := bound.ask(requestOf(pattern, "shop"), "")
			assert.NotContains(t, text, "wiki", pattern)
			_, unbound := all.ask(requestOf(pattern, "shop"), "")
			if strings.Contains(unbound, "wiki") {
				telling++
			}
		}
		assert.GreaterOrEqual(t, telling, 12, "the routes have something to hide")
		for _, line := range []string{"GET /v1/status", "GET /v1/health", "GET /v1/history", "GET /v1/plans/2", "GET /v1/inventory",
			"GET /metrics", "GET /v1/events",
			"GET /v1/followers", "GET /v1/config?product=shop", "GET /v1/config/versions/1", "GET /v1/discovery/prometheus"} {
			status, text := bound.ask(line, "")
			assert.Equal(t, http.StatusOK, status, line)
			assert.Contains(t, text, "shop", line)
		}
		s.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "wiki", UUIDs: map[string]string{"db1": "other"}}})
		for _, role := range []string{pki.RoleGuard, pki.RoleDump, pki.RoleFollower, pki.RoleViewer, pki.RoleOperator} {
			host := s.caller(role, "db1", "shop") // wiki has a server of that name too
			for _, pattern := range append(everyRoute(), "GET /v1/config", "GET /v1/events?after=0") {
				for _, body := range []string{`{}`, `{"uuid":"other"}`} {
					_, text := host.ask(requestOf(pattern, "shop"), body)
					assert.NotContains(t, text, "wiki", "%s as %s", pattern, role)
				}
			}
		}
	})
}

func TestHistoryNamesUserBehindWatcherCertificate(t *testing.T) {
	s := newSite(t)
	for role, want := range map[string]string{pki.RoleWatcher: "alice@db2", pki.RoleOperator: "db2"} {
		c := s.caller(role, "db2")
		c.Actor, c.Via = "alice@elsewhere", api.ViaCLI
		_, err := c.SetBrake(t.Context(), api.BrakeRequest{Mode: journal.BrakeOn, Reason: role})
		require.NoError(t, err)
		assert.Equal(t, want, s.State().Brake.Actor)
	}
}

func TestProductBoundMachinesActOnlyForTheirProduct(t *testing.T) {
	s := newSite(t)
	s.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "shop", UUIDs: map[string]string{"db1": "of-shop"}}})
	s.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "wiki", UUIDs: map[string]string{"db1": "of-wiki"}}})
	guard := s.caller(pki.RoleGuard, "db1", "shop")
	for _, route := range []string{"POST /v1/guard", "POST /v1/rewind", "POST /v1/hand-over", "POST /v1/leave"} {
		status, text := guard.ask(route, `{"uuid":"of-wiki"}`)
		assert.Equal(t, http.StatusForbidden, status, text)
	}
	status, text := guard.ask("POST /v1/guard", `{"uuid":"of-shop","confirm":true}`)
	assert.Equal(t, http.StatusOK, status, text)

	web := s.caller(pki.RoleFollower, "web1", "shop")
	_, text = web.ask("GET /v1/config", "")
	assert.Contains(t, text, "products: [shop]")
	web.ask("POST /v1/followers", `{"id":"x","epochs":{"shop":1,"wiki":9}}`)
	followers, err := s.caller(pki.RoleOperator, "ada").Followers(t.Context(), "")
	require.NoError(t, err)
	assert.Equal(t, "[shop] map[shop:1]", fmt.Sprint(followers.Followers[0].Products, followers.Followers[0].Epochs))
}

func TestPanelLoginLinkGrantsNoMoreRightsThanItsIssuerHas(t *testing.T) {
	s := newSite(t)
	viewer, watcher := s.caller(pki.RoleViewer, "vic", "shop"), s.load("w1")
	for _, ask := range []api.LinkRequest{{Role: journal.Operator}, {Products: []string{"wiki"}}, {Name: "two\nlines"}} {
		_, err := viewer.PanelLink(t.Context(), ask)
		assert.Error(t, err, ask)
	}
	own, other := openSession(t, viewer, watcher, ""), openSession(t, s.caller(pki.RoleOperator, "ada"), watcher, "")
	assert.Equal(t, []any{journal.Viewer, []string{"shop"}, "vic"}, []any{own.Role, own.Products, own.IssuedBy})
	listed, err := viewer.Sessions(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []api.PanelSession{own}, listed)
	assert.ErrorIs(t, viewer.EndSession(t.Context(), other.ID), api.ErrNotFound)
	assert.NoError(t, viewer.EndSession(t.Context(), own.ID))
}

// openSession has the issuer make a link for a name, and the watcher use it.
func openSession(t *testing.T, issuer, watcher caller, name string) api.PanelSession {
	t.Helper()
	link, err := issuer.PanelLink(t.Context(), api.LinkRequest{Name: name})
	require.NoError(t, err)
	hash := api.HashSecret(strings.TrimPrefix(link.Path, "/login?link="))
	session, err := watcher.OpenSession(t.Context(), api.SessionRequest{Used: hash, Session: journal.Session{Hash: hash}})
	require.NoError(t, err)
	return session
}
