package watchers

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Bob has a certificate, and has opened a session in Alice's name. Then he leaves. So does a watcher.
func TestRevokedCertificateIsRefusedEverywhere(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Webs: -1})
	file := func(name string) string { return filepath.Join(s.Dir, name) }
	issue := func(r pki.Request) *tls.Config {
		require.NoError(t, pki.Issue(file("ca.pem"), file("ca.key"), file(r.Name+".pem"), file(r.Name+".key"), r))
		_, client, err := pki.LoadTLS(file("ca.pem"), file(r.Name+".pem"), file(r.Name+".key"))
		require.NoError(t, err)
		return client
	}
	command := func(want int, args ...string) string {
		code, out, errs := e2e.Command(t, s, args...)
		require.Equal(t, want, code, errs)
		return out + errs
	}
	bobs := issue(pki.Request{Role: pki.RoleOperator, Name: "bob", Products: []string{s.Product}})
	client := "{endpoints: ['" + s.Watchers[0].API + "'], ca: ca.pem, cert: bob.pem, key: bob.key}"
	require.NoError(t, os.WriteFile(file("bob.yaml"), []byte(client), 0o600))
	asBob := e2e.CLI{Env: []string{"FAILOVERD_CLIENT=" + file("bob.yaml")}}
	code, link, errs := asBob.Run(t, "panel", "--name", "alice")
	require.Zero(t, code, errs)

	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	withCertificate := &http.Client{Transport: &http.Transport{TLSClientConfig: bobs}, CheckRedirect: stay}
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: bobs.RootCAs}}, CheckRedirect: stay, Jar: jar}
	_, secret, _ := strings.Cut(strings.TrimSpace(link), "link=")
	login, err := browser.PostForm(s.Watchers[0].API+"/login", url.Values{"link": {secret}})
	require.NoError(t, err)
	login.Body.Close()
	assert.Contains(t, command(e2e.ExitDone, "panel", "--sessions"), "alice, admin of shop, by link from bob")

	var open []io.Closer
	ended := make(chan struct{}, 100)
	keepOpen := func(stream io.ReadCloser) {
		open = append(open, stream)
		t.Cleanup(func() { stream.Close() })
		go func() {
			_, _ = io.Copy(io.Discard, stream)
			ended <- struct{}{}
		}()
	}
	answers := func(client *http.Client, address string, want int) {
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			response, err := client.Get(address)
			require.NoError(t, err)
			response.Body.Close()
			assert.Equal(t, want, response.StatusCode)
		}, time.Minute, 20*time.Millisecond, address)
	}
	formerWatcher := issue(pki.Request{Role: pki.RoleWatcher, Name: "w0", Hosts: []string{"localhost"}})
	for _, w := range s.Watchers {
		address, err := url.Parse(w.API)
		require.NoError(t, err)
		jar.SetCookies(address, login.Cookies())
		answers(browser, w.API+"/", http.StatusOK)
		for _, path := range []string{"/v1/events", "/live/"} {
			for _, client := range []*http.Client{withCertificate, browser} {
				if client == browser && path != "/live/" {
					continue
				}
				response, err := client.Get(w.API + path)
				require.NoError(t, err)
				require.Equal(t, http.StatusOK, response.StatusCode, path)
				keepOpen(response.Body)
			}
		}
		raft, err := tls.Dial("tcp", w.Raft, formerWatcher)
		require.NoError(t, err)
		keepOpen(raft)
	}

	viewer := &http.Client{Transport: &http.Transport{TLSClientConfig: issue(pki.Request{Role: pki.RoleViewer, Name: "vic"})}}
	stranger := &http.Client{Transport: &http.Transport{TLSClientConfig: issue(pki.Request{Role: pki.RoleOperator, Name: "eve",
		Products: []string{"wiki"}})}}
	page := s.Watchers[0].API + "/products/" + s.Product
	answers(viewer, page, http.StatusOK)
	answers(stranger, page, http.StatusNotFound)
	for _, client := range []*http.Client{viewer, stranger} {
		response, err := client.PostForm(page+"/pause", url.Values{"reason": {"x"}})
		require.NoError(t, err)
		response.Body.Close()
		assert.Contains(t, []int{http.StatusForbidden, http.StatusNotFound}, response.StatusCode)
	}

	for _, w := range []string{"w1", "w2", "w3"} {
		assert.Contains(t, command(e2e.ExitRefused, "tls", "revoke", file(w+".pem"), "--yes"), "watchers remove "+w)
	}
	require.Empty(t, ended)
	command(e2e.ExitDone, "tls", "revoke", file("w0.pem"), "--yes")
	assert.Contains(t, command(e2e.ExitDone, "tls", "revoke", "--role", "operator", "--name", "bob", "--reason", "left", "--yes"), "of alice")
	revoked := time.Now()
	for range open {
		select {
		case <-ended:
		case <-time.After(time.Until(revoked.Add(10 * time.Second))):
			t.Fatal("a connection stays open")
		}
	}
	t.Logf("%d open connections ended within %s", len(open), time.Since(revoked))

	status, err := s.Client.Status(t.Context(), false)
	require.NoError(t, err)
	follower := slices.IndexFunc(s.Watchers, func(w *stage.Watcher) bool { return w.API != status.Leader.API })
	answers(withCertificate, s.Watchers[follower].API+"/v1/status", http.StatusForbidden)
	assert.Contains(t, command(e2e.ExitDone, "history"), "refuse revoked operator bob", "a watcher that does not lead has it recorded")
	for _, w := range s.Watchers {
		answers(withCertificate, w.API+"/v1/status", http.StatusForbidden)
		answers(withCertificate, w.API+"/", http.StatusForbidden)
		answers(browser, w.API+"/", http.StatusSeeOther)
		raft, err := tls.Dial("tcp", w.Raft, formerWatcher)
		require.NoError(t, err)
		require.NoError(t, raft.SetDeadline(time.Now().Add(5*time.Second)))
		_, err = io.ReadAll(raft)
		assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, "a new Raft connection is closed")
		raft.Close()
	}
	code, _, errs = asBob.Run(t, "status")
	assert.NotZero(t, code)
	assert.Contains(t, errs, "was revoked on")
	assert.Regexp(t, `operator bob +all until then .* left`, command(e2e.ExitDone, "tls", "revoked"))
	e2e.AwaitHealthy(t, s)
}
