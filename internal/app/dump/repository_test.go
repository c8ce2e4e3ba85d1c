package dump

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/memnet"
)

// The store itself says what it cannot lock, so that a lock that was asked for is never
// silently left out.
func TestObjectLockSettingIsPassedToTheStore(t *testing.T) {
	at := config.DumpStore{Name: "here", URL: "file://" + t.TempDir()}
	_, err := openStores(t.Context(), []config.DumpStore{at}, 0)
	require.NoError(t, err)
	at.ObjectLock = config.ObjectLock{Mode: "compliance", Days: 7}
	_, err = openStores(t.Context(), []config.DumpStore{at}, 0)
	assert.ErrorContains(t, err, "no object lock outside S3")
}

// recordingBucket opens a locked store whose requests go to serve.
func recordingBucket(t *testing.T, serve http.HandlerFunc) object.Store {
	server := memnet.NewServer(t, serve)
	t.Setenv("AWS_ACCESS_KEY_ID", "a")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "b")
	stores, err := openStores(t.Context(), []config.DumpStore{{URL: "s3://bucket?region=x&pathStyle=true&endpoint=" + server.URL,
		ObjectLock: config.ObjectLock{Mode: "compliance", Days: 30}}}, config.DefaultCopyEvery)
	require.NoError(t, err)
	return stores[0].Store
}

func TestSharedDataIsLockedForAsLongAsItsLastSnapshot(t *testing.T) {
	locks := make(chan string, 1)
	store := recordingBucket(t, func(_ http.ResponseWriter, r *http.Request) {
		locks <- r.Header.Get("X-Amz-Object-Lock-Retain-Until-Date")
	})
	for key, days := range map[string]int{"data/id/p0-000001": 37, "data/id/schema": 37, "data/id/f0-000001": 30, "snapshots/id.json": 30} {
		_, err := store.Put(t.Context(), snapshot.Prefix("shop")+key, []byte("x"), object.Always)
		require.NoError(t, err)
		until, err := time.Parse(time.RFC3339, <-locks)
		require.NoError(t, err)
		assert.WithinDuration(t, time.Now().AddDate(0, 0, days), until, 2*time.Hour, key)
	}
}

func TestReadOfRowsOutlastsAnOutageThatFailsOtherReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		store := recordingBucket(t, func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) <= 6 { // the attempts of two calls
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			_, _ = w.Write([]byte("x"))
		})
		_, err := store.Get(t.Context(), "rows")
		require.ErrorIs(t, err, object.ErrUnavailable)
		rows := snapshot.Ref{Key: "rows", Bytes: 1, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("x")))}
		assert.NoError(t, snapshot.ReadPieces(t.Context(), store, []snapshot.Ref{rows}, func(_ int, _ []byte, err error) error { return err }))
	})
}
