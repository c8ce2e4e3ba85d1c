package web

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// site is one watcher with real TLS, and the files of a follower.
type site struct {
	*apitest.Backend
	*pki.Issuer
	t       *testing.T
	dir     string
	server  *httptest.Server
	service *control.Service
	feed    *publish.Feed
	key     publish.PrivateKey
	// away makes the watcher drop every request. With brief, its certificates last a minute.
	away, brief atomic.Bool
	signed      atomic.Int32
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }
func (s *site) CA() []byte              { return must(os.ReadFile(s.path("ca.crt"))) }
func (*site) VerifiesWithOtherCA() bool { return false }
func (s *site) Settings() api.Settings {
	return api.Settings{PublicKeys: string(must(s.key.Public().PEM()))}
}

func (s *site) Sign(public crypto.PublicKey, request pki.Request) ([]byte, error) {
	if s.signed.Add(1); s.brief.Load() {
		request.Validity = time.Minute
	}
	return s.Issuer.Sign(public, request)
}

func newSite(t *testing.T) *site {
	t.Parallel()
	s := &site{Backend: apitest.New(), t: t, dir: t.TempDir(), feed: publish.NewFeed(), key: must(publish.GenerateKey())}
	s.Clock = time.Now()
	require.NoError(t, pki.CreateCA(s.path("ca.crt"), s.path("ca.key")))
	require.NoError(t, pki.CreateIssuer(s.path("ca.crt"), s.path("ca.key"), s.path("issuer.crt"), s.path("issuer.key")))
	require.NoError(t, pki.Issue(s.path("ca.crt"), s.path("ca.key"), s.path("w.crt"), s.path("w.key"),
		pki.Request{Role: pki.RoleWatcher, Name: "w1", Hosts: []string{"127.0.0.1"}}))
	s.Issuer = must(pki.LoadIssuer(s.path("ca.crt"), s.path("issuer.crt"), s.path("issuer.key")))
	s.service = control.New(s.Backend, control.Config{Clock: requests.WallClock(s.Now), Cluster: s.Backend, Feed: s.feed,
		Hosts: hosts.Config{Installation: s}})
	handler := apitest.NewHandler(s.Backend, apitest.Options{Now: s.Now, Control: s.service, Feed: s.feed})
	s.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.away.Load() {
			panic(http.ErrAbortHandler)
		}
		handler.ServeHTTP(w, r)
	}))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.CA())
	s.server.TLS = &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots,
		Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(s.path("w.crt"), s.path("w.key")))}}
	s.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.Members = s.Members[:1]
	s.Members[0].API = "https://" + s.server.Listener.Addr().String()
	s.server.StartTLS()
	t.Cleanup(s.server.Close)
	s.publish(1)
	return s
}

func (s *site) publish(epoch uint64) {
	product := publish.Product{Epoch: epoch, State: "healthy", Writer: &publish.Server{Host: "db1", Port: 3306}}
	s.feed.Set(must(publish.Render(s.feed.Head(), publish.Input{Products: map[string]publish.Product{"shop": product}}, s.key, s.Now())))
}

// newToken puts a new token into the follower's file.
func (s *site) newToken() api.TokenInfo {
	info := must(s.service.Hosts.CreateToken(s.t.Context(), requests.Caller{Actor: "ada"},
		api.TokenRequest{Roles: []journal.HostRole{journal.WebHost}, Product: "shop", Many: true}))
	require.NoError(s.t, os.WriteFile(s.path("token"), []byte(info.Token+"\n"), 0o600))
	return info
}

func (s *site) revoke(token api.TokenInfo) {
	require.NoError(s.t, s.service.Hosts.RevokeToken(s.t.Context(), requests.Caller{Actor: "ada"}, token.ID))
}

// running is a follower. stop ends it, and wait lets it end by itself.
type running struct {
	t          *testing.T
	epoch      atomic.Uint64
	stop, wait func() error
}

func (s *site) options(stateDir string) Options {
	return Options{Config: follow.Config{Token: config.Secret{File: s.path("token")}, CacheDir: s.path(stateDir), Poll: 20 * time.Millisecond}}
}

func (s *site) follow(stateDir string) *running {
	r, o := &running{t: s.t}, s.options(stateDir)
	o.Config.OnChange = func(d *publish.Document) { r.epoch.Store(d.Products["shop"].Epoch) }
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = Run(ctx, o, hclog.NewNullLogger())
	}()
	r.wait = func() error { <-done; return err }
	r.stop = func() error { cancel(); return r.wait() }
	s.t.Cleanup(func() { _ = r.stop() })
	return r
}

func (r *running) awaitEpoch(epoch uint64) {
	r.t.Helper()
	require.Eventually(r.t, func() bool { return r.epoch.Load() == epoch }, time.Minute, 5*time.Millisecond)
}

func TestFollowerRestartsWithoutTheWatchersAndCatchesUpWhenTheyReturn(t *testing.T) {
	s := newSite(t)
	token := s.newToken()
	first := s.follow("state")
	first.awaitEpoch(1)
	require.NoError(t, first.stop())
	assert.NotContains(t, string(must(os.ReadFile(s.path("state/"+memoryFile)))), must(api.ParseToken(token.Token)).Secret)

	s.away.Store(true)
	s.publish(2)
	second := s.follow("state")
	second.awaitEpoch(1)
	s.away.Store(false)
	second.awaitEpoch(2)
}

func TestFollowerStopsWhenItsTokenIsRevokedAndDoesNotStartFromItsCache(t *testing.T) {
	s := newSite(t)
	token := s.newToken()
	f := s.follow("state")
	f.awaitEpoch(1)
	s.revoke(token)
	assert.ErrorContains(t, f.wait(), "was revoked")

	s.away.Store(true)
	o := s.options("state")
	o.Once, o.Config.OnChange = true, func(*publish.Document) { t.Error("the cached config was used") }
	assert.ErrorIs(t, Run(t.Context(), o, hclog.NewNullLogger()), api.ErrUnreachable)
}

func TestFollowerThatStartedAloneStopsWhenTheWatchersRefuseItsToken(t *testing.T) {
	s := newSite(t)
	s.newToken()
	f := s.follow("state")
	f.awaitEpoch(1)
	require.NoError(t, f.stop())
	s.away.Store(true)
	s.Pass(366 * 24 * time.Hour)
	f = s.follow("state")
	f.awaitEpoch(1)
	s.away.Store(false)
	assert.ErrorContains(t, f.wait(), "expired at")
}

func TestFollowerTakesANewTokenFromItsFileAndNeedsNoDirectory(t *testing.T) {
	s := newSite(t)
	old := s.newToken()
	f := s.follow("token/no-directory")
	f.awaitEpoch(1)
	s.newToken()
	s.revoke(old)
	require.Eventually(t, func() bool { return s.signed.Load() > 1 }, time.Minute, 5*time.Millisecond)
	s.publish(2)
	f.awaitEpoch(2)
	assert.NoError(t, f.stop())
}

func TestFollowerKeepsItsLatestTokenWhileTheFileHasNone(t *testing.T) {
	s := newSite(t)
	s.newToken()
	o := s.options("state")
	e := &enrollment{Options: o, first: must(o.readToken()), logger: hclog.NewNullLogger()}
	s.newToken()
	latest := e.presentToken()
	require.NotEqual(t, e.first.Secret, latest.Secret)
	e.Options = Options{}
	assert.Equal(t, latest, e.presentToken())
}

func TestFollowerRenewsACertificateThatIsAboutToEnd(t *testing.T) {
	s := newSite(t)
	s.newToken()
	s.brief.Store(true)
	s.follow("state")
	require.Eventually(t, func() bool { return s.signed.Load() > 1 }, time.Minute, 5*time.Millisecond)
}

func TestCertificateOfAWebTokenIsNotRenewedAsAHostsAndListsNoHost(t *testing.T) {
	s := newSite(t)
	s.newToken()
	o := s.options("state")
	e := &enrollment{Options: o, first: must(o.readToken()), logger: hclog.NewNullLogger()}
	require.NoError(t, e.start(t.Context(), false))
	before := s.State()
	_, err := must(api.NewClient(e.Watchers(), e.TLS())).Refresh(t.Context(), api.HostReport{})
	assert.ErrorContains(t, err, "only that token renews it")
	assert.Equal(t, before, s.State())
}

func TestFollowerRefusesAnotherProductThanItsTokens(t *testing.T) {
	s := newSite(t)
	s.newToken()
	o := s.options("state")
	o.Config.Products = []string{"wiki"}
	assert.ErrorContains(t, Run(t.Context(), o, hclog.NewNullLogger()), "the token is for shop")
}
