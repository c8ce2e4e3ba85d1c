package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// Only the routes that answer at once are asked: the others wait for the original to speak up.
func TestCopyOfAHostGetsNoOrdersOfItsGuard(t *testing.T) {
	s := newSite(t)
	guard := s.caller(pki.RoleGuard, "db1", "shop")
	ask := func(path, machine string) (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+s.addr+path, strings.NewReader("{}"))
		require.NoError(t, err)
		r.Header.Set(api.MachineHeader, machine)
		response, err := guard.http.Do(r)
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return response.StatusCode, string(body)
	}
	for _, path := range []string{"/v1/guard", "/v1/guard/restart"} {
		_, text := ask(path, "boot=a "+apitest.Shop("shop").Servers[0].Host)
		assert.NotContains(t, text, `"stranger"`)
		status, text := ask(path, "boot=b 192.0.2.9")
		assert.Equal(t, http.StatusConflict, status)
		assert.Contains(t, text, `"stranger"`)
	}
}
