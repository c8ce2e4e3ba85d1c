package login_test

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/memnet"
)

// browser keeps cookies and follows redirects.
type browser struct {
	*http.Client
	t   *testing.T
	url string
}

func (b browser) get(path string) (int, string) {
	response, err := b.Get(b.url + path)
	require.NoError(b.t, err)
	return read(b.t, response)
}

func (b browser) post(path string, form url.Values) (int, string) {
	response, err := b.PostForm(b.url+path, form)
	require.NoError(b.t, err)
	return read(b.t, response)
}

func read(t *testing.T, response *http.Response) (int, string) {
	t.Helper()
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(body)
}

func openPanel(t *testing.T) (sessions *login.LocalSessions, link string, newBrowser func() browser) {
	t.Helper()
	sessions, link = login.NewLocalSessions(journal.Session{Name: "Ada <ops>", Role: journal.Admin}, login.Forever)
	pages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := login.PersonOf(r.Context())
		if r.URL.Path == "/live/" { // as a page that is open
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, r.URL.Path+" for "+p.Name+" "+string(p.Role))
	})
	server := memnet.NewServer(t, login.New(pages, login.Options{Sessions: sessions.Sessions, Watchers: sessions}))
	return sessions, link, func() browser {
		jar, err := cookiejar.New(nil)
		require.NoError(t, err)
		return browser{&http.Client{Jar: jar}, t, server.URL}
	}
}

func formOf(link string) url.Values {
	return url.Values{"link": {strings.TrimPrefix(link, "/login?link=")}, "next": {"/products/shop"}}
}

func TestLoginLinkWorksForOnlyOneBrowser(t *testing.T) {
	sessions, link, newBrowser := openPanel(t)
	ada, eve := newBrowser(), newBrowser()
	_, text := ada.get("/products/shop")
	assert.Contains(t, text, "failoverd panel", "nobody is let in by default")

	_, text = ada.get(link)
	assert.Contains(t, text, "Open the panel")
	assert.Empty(t, sessions.Sessions(), "looking at a link does not use it up")
	_, text = ada.post("/login", formOf(link))
	assert.Equal(t, "/products/shop for Ada <ops> admin", text)
	_, text = ada.get(link)
	assert.Equal(t, "/ for Ada <ops> admin", text, "the link again, in the same browser")
	_, text = ada.get("/login?link=another")
	assert.Contains(t, text, "Open the panel", "a new link can replace the session")

	status, text := eve.post("/login", formOf(link))
	assert.Equal(t, http.StatusForbidden, status)
	assert.Contains(t, text, "used already")

	_, text = ada.post("/logout", nil)
	assert.Contains(t, text, "need a link")
	assert.Empty(t, sessions.Sessions())
	_, text = ada.get("/")
	assert.Contains(t, text, "need a link")
}

func TestEndedSessionIsRejected(t *testing.T) {
	sessions, link, newBrowser := openPanel(t)
	ada := newBrowser()
	ada.post("/login", formOf(link))
	require.NoError(t, sessions.EndSession(t.Context(), sessions.Sessions()[0].ID()))
	status, text := ada.post("/products/shop/pause", nil)
	assert.Equal(t, http.StatusUnauthorized, status)
	assert.Contains(t, text, "nothing was changed")

	request, err := http.NewRequestWithContext(t.Context(), "GET", ada.url+"/", nil)
	require.NoError(t, err)
	request.Header.Set("HX-Request", "true")
	request.Header.Set("HX-Current-URL", ada.url+"/products/shop")
	response, err := ada.Do(request)
	require.NoError(t, err)
	status, _ = read(t, response)
	assert.Equal(t, http.StatusUnauthorized, status)
	assert.Equal(t, "/login?next=%2Fproducts%2Fshop", response.Header.Get("HX-Redirect"), "an open page goes to the login, and back")
}

func TestEventStreamClosesWhenItsSessionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sessions, link, newBrowser := openPanel(t)
		ada := newBrowser()
		ada.post("/login", formOf(link))
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if response, err := ada.Get(ada.url + "/live/"); err == nil {
				_ = response.Body.Close()
			}
		}()
		select {
		case <-ended:
			t.Fatal("it ended with its session")
		case <-time.After(1300 * time.Millisecond): // the session was looked for once
		}
		require.NoError(t, sessions.EndSession(t.Context(), sessions.Sessions()[0].ID()))
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Fatal("it still listens")
		}
	})
}

func TestFailedLoginsAreRateLimited(t *testing.T) {
	_, link, newBrowser := openPanel(t)
	eve := newBrowser()
	for range 10 {
		status, _ := eve.post("/login", url.Values{"link": {"guess"}})
		assert.Equal(t, http.StatusForbidden, status)
	}
	status, _ := eve.post("/login", formOf(link))
	assert.Equal(t, http.StatusTooManyRequests, status)
}

func TestLoginNeverRedirectsToAnotherSite(t *testing.T) {
	for _, next := range []string{"https://evil.example/", "//evil.example/", `/\evil.example`, "javascript:alert(1)", "\x00"} {
		_, link, newBrowser := openPanel(t)
		form := formOf(link)
		form.Set("next", next)
		_, text := newBrowser().post("/login", form)
		assert.Equal(t, "/ for Ada <ops> admin", text, next)
	}
}

func TestContentSecurityPolicyAllowsOnlySameOrigin(t *testing.T) {
	_, _, newBrowser := openPanel(t)
	response, err := newBrowser().Get(newBrowser().url + "/login")
	require.NoError(t, err)
	defer response.Body.Close()
	policy := response.Header.Get("Content-Security-Policy")
	assert.Contains(t, policy, "default-src 'none'")
	assert.NotContains(t, policy, "unsafe")
	assert.Equal(t, "no-store", response.Header.Get("Cache-Control"))
}

func TestUserMayActOnlyWithinTheirRoleAndProducts(t *testing.T) {
	ann := login.Person{Role: journal.Operator, Products: []string{"shop"}}
	assert.True(t, ann.May(journal.Operator, "shop"))
	assert.True(t, ann.Sees("shop"))
	assert.False(t, ann.May(journal.Admin, "shop"))
	assert.False(t, ann.May(journal.Viewer, "blog"))
	assert.False(t, ann.May(journal.Operator, ""), "what is about all products")
	assert.True(t, login.Person{Role: journal.Admin}.May(journal.Admin, ""))
	assert.False(t, login.Person{}.Sees("shop"))
}
