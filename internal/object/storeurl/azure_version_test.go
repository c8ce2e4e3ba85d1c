package storeurl

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
)

func TestEveryRequestToAzureNamesAVersionThatAllAccountsAccept(t *testing.T) {
	for name, credential := range map[string]string{"an identity": "AZURE_STORAGE_KEY=", "a key": "AZURE_STORAGE_KEY=a2V5",
		"a SAS": "AZURE_STORAGE_SAS_TOKEN=sig=abc"} {
		t.Run(name, func(t *testing.T) {
			variable, value, _ := strings.Cut(credential, "=")
			t.Setenv(variable, value)
			var mu sync.Mutex
			var kinds []string
			store := storeAt(t, azureURL, func(w http.ResponseWriter, r *http.Request) {
				kind := strings.TrimSpace(r.Method + " " + r.URL.Query().Get("comp"))
				assert.Equal(t, []string{"2026-02-06"}, r.Header.Values("X-Ms-Version"), kind)
				mu.Lock()
				defer mu.Unlock()
				kinds = append(kinds, kind)
				_, _ = io.Copy(io.Discard, r.Body)
				w.Header().Set("ETag", `"1"`)
				switch kind {
				case "GET":
					fmt.Fprint(w, "x")
				case "GET list":
					fmt.Fprint(w, "<EnumerationResults><Blobs/></EnumerationResults>")
				case "DELETE":
					w.WriteHeader(http.StatusAccepted)
				default:
					w.WriteHeader(http.StatusCreated)
				}
			})
			ctx := t.Context()
			_, err := store.Get(ctx, "key")
			require.NoError(t, err)
			_, err = store.GetRange(ctx, "key", 0, 1)
			require.NoError(t, err)
			_, err = store.Put(ctx, "key", []byte("x"), object.IfAbsent)
			require.NoError(t, err)
			_, err = object.ListAfter(ctx, store, "", "key", 1)
			require.NoError(t, err)
			require.NoError(t, store.Delete(ctx, "key"))
			upload, err := store.Upload(ctx, "large")
			require.NoError(t, err)
			require.NoError(t, upload.Write(ctx, make([]byte, object.PartBytes+1)))
			require.NoError(t, upload.Commit(ctx, object.IfAbsent))

			mu.Lock()
			defer mu.Unlock()
			assert.Equal(t, []string{"GET", "GET", "PUT", "GET list", "DELETE", "PUT block", "PUT block", "PUT blocklist"}, kinds)
		})
	}
}
