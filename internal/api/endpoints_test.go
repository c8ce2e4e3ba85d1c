package api_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

func TestClientReloadsItsEndpointsFile(t *testing.T) {
	watcher := func(id string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte(`{"watcher":"` + id + `"}`))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	path := filepath.Join(t.TempDir(), "watchers")
	_, err := api.NewClient([]string{path}, nil)
	assert.ErrorContains(t, err, path)
	require.NoError(t, os.WriteFile(path, []byte("# none\n"), 0o644))
	_, err = api.NewClient([]string{path}, nil)
	assert.ErrorContains(t, err, "has no watcher's address")

	require.NoError(t, os.WriteFile(path, []byte("\ufeff# the watchers\r\n\r\n"+watcher("w1")+"\r\n"), 0o644))
	client, err := api.NewClient([]string{path}, nil)
	require.NoError(t, err)
	answeredBy := func() string {
		status, err := client.Status(t.Context(), false)
		require.NoError(t, err)
		return status.Watcher
	}
	assert.Equal(t, "w1", answeredBy())
	require.NoError(t, os.WriteFile(path, []byte(watcher("w4")), 0o644))
	assert.Equal(t, "w4", answeredBy())
	require.NoError(t, os.Remove(path))
	assert.Equal(t, "w1", answeredBy(), "without the file, those of the start are asked")
}
