package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
)

func TestEveryReleasedRouteStillExists(t *testing.T) {
	_, url := serve(t)
	routes, err := released.Lines("routes.txt")
	require.NoError(t, err)
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		path = strings.NewReplacer("{product}", "shop", "{server}", "db1", "{id}", "1", "{version}", "1").Replace(path)
		req, err := http.NewRequestWithContext(t.Context(), method, url+path, nil)
		require.NoError(t, err)
		answer, err := http.DefaultClient.Do(req)
		require.NoError(t, err, route)
		if answer.StatusCode != http.StatusOK { // the body of a stream never ends
			text, err := io.ReadAll(answer.Body)
			require.NoError(t, err, route)
			assert.NotContains(t, string(text), "there is no "+method+" ", route)
		}
		require.NoError(t, answer.Body.Close())
	}
}
