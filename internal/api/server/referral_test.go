package server_test

import (
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/server"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestDeposedLeaderDoesNotServeStatusAsLeader(t *testing.T) {
	b, url := serve(t)
	b.ConfirmError = api.ErrNoQuorum
	_, err := newClient(t, url).Status(t.Context(), false)
	require.ErrorIs(t, err, api.ErrNoQuorum)
	_, err = newClient(t, url).Status(t.Context(), true)
	require.NoError(t, err, "its own view can still be asked for")
}

func TestUnknownAPIRouteReturnsJSONNotPanelPage(t *testing.T) {
	b := apitest.New()
	serverTLS, clients := certificates(t)
	addr := serveTLS(t, serverTLS, server.NewHandler(server.Config{Control: apitest.NewService(b, apitest.Options{}), Node: b, Journal: b,
		Members: b, Now: b.Now, Panel: http.RedirectHandler("/login", http.StatusSeeOther)}))
	for role, config := range clients {
		for _, path := range []string{"/v1/stauts", "/v1/products/shop/swichover", "/v1/leader"} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addr+path, nil)
			require.NoError(t, err)
			response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
			require.NoError(t, err)
			body, err := io.ReadAll(response.Body)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			assert.Equal(t, http.StatusNotFound, response.StatusCode, "%s %s", role, path)
			assert.ErrorIs(t, api.ReadError(response, body), api.ErrNotFound)
		}
	}
}
