package server_test

import (
	"io"
	"net/http"
	"net/http/httptrace"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api/server"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// A web server's certificate is shown here every day, so this is the place that can warn before it expires.
func TestCertificatesAreReportedBeforeTheyExpire(t *testing.T) {
	serverTLS, clients := certificates(t)
	now := time.Now()
	addr := serveTLS(t, serverTLS, apitest.NewHandler(apitest.New(),
		apitest.Options{Feed: publish.NewFeed(), Certificates: &server.Certificates{}, Now: func() time.Time { return now }}))
	ask := func(role, path string) string {
		client := http.Client{Transport: &http.Transport{TLSClientConfig: clients[role], DisableKeepAlives: true}}
		response, err := client.Get("https://" + addr + path)
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(body)
	}
	ask("follower", "/v1/config")
	assert.NotContains(t, ask("operator", "/v1/status"), "expiring", "they are new")
	assert.Contains(t, ask("operator", "/metrics"), `failoverd_certificate_expiry_seconds{name="the-follower",role="follower"} 3.15`)
	now = now.Add(340 * 24 * time.Hour)
	assert.NotContains(t, ask("operator", "/v1/status"), `"name":"the-follower"`, "it may show a renewed one elsewhere")
	ask("follower", "/v1/config")
	status := ask("operator", "/v1/status")
	assert.Contains(t, status, `"name":"the-follower"`)
	assert.Contains(t, status, `"name":"the-operator"`)
	assert.NotContains(t, status, `"name":"the-dump"`, "it was never here")
	now = now.Add(24*24*time.Hour + 12*time.Hour)
	ask("follower", "/v1/config")
	now = now.Add(30 * 24 * time.Hour)
	assert.Contains(t, ask("operator", "/v1/status"), `"name":"the-follower"`, "it was used until its end")
}

// A web server's connection may last for months, and it shows the certificate that it began with.
func TestWatcherSoonSeesRenewedClientCertificate(t *testing.T) {
	serverTLS, clients := certificates(t)
	now := time.Now()
	addr := serveTLS(t, serverTLS, apitest.NewHandler(apitest.New(),
		apitest.Options{Feed: publish.NewFeed(), Certificates: &server.Certificates{}, Now: func() time.Time { return now }}))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: clients["follower"]}}
	connections := map[string]bool{}
	ask := func(later time.Duration) int {
		now = now.Add(later)
		trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { connections[got.Conn.LocalAddr().String()] = true }}
		request, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), http.MethodGet,
			"https://"+addr+"/v1/config", nil)
		require.NoError(t, err)
		response, err := client.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		return len(connections)
	}
	ask(0)
	assert.Equal(t, 1, ask(time.Minute), "a young connection is used again")
	assert.Equal(t, 1, ask(10*time.Minute))
	assert.Equal(t, 2, ask(366*24*time.Hour), "an old one ended, and the next shows the certificate anew")
	assert.Equal(t, 2, ask(0), "after a certificate's end there would be no next one")
}
