package s3_test

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/selftest"
)

// turningAwayRacers refuses each write of the self test's race, except those of the racer with the body winner.
func turningAwayRacers(status int, code, winner string) func(http.Handler) http.Handler {
	return refusing(status, code, func(r *http.Request) bool {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		return bytes.HasPrefix(body, []byte("racer")) && string(body) != winner
	})
}

func TestSelfTestCountsAnOverlappingOrThrottledWriteAsLost(t *testing.T) {
	once := keys
	once.Attempts = 1
	assert.NoError(t, selftest.Publishing(t.Context(), serve(t, once, turningAwayRacers(409, "ConcurrentModification", "racer 2")), ""),
		"Ceph")
	assert.NoError(t, selftest.Publishing(t.Context(), serve(t, once, turningAwayRacers(429, "TooManyRequests", "racer 2")), ""), "R2")
	assert.ErrorIs(t, selftest.Publishing(t.Context(), serve(t, once, turningAwayRacers(429, "TooManyRequests", "")), ""),
		object.ErrUnavailable,
		"a race without writers proves nothing")
}

func TestThrottledWriteIsRepeatedAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var first sync.Once
		var written time.Time
		store := serve(t, keys, refusing(http.StatusTooManyRequests, "TooManyRequests", func(*http.Request) (tooSoon bool) {
			tooSoon = true
			first.Do(func() { written, tooSoon = time.Now(), false })
			return tooSoon && time.Since(written) < time.Second
		}))
		for range 2 {
			_, err := store.Put(t.Context(), "key", []byte("x"), object.Always)
			require.NoError(t, err)
		}
	})
}

func TestOverlappingCreateIsNeverTakenForAnExistingObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, code := range []string{"ConditionalRequestConflict", "ConcurrentModification"} {
			var asked atomic.Int32
			store := serve(t, keys, refusing(http.StatusConflict, code, func(*http.Request) bool { return asked.Add(1) == 1 }))
			_, err := store.Put(t.Context(), "key", []byte("x"), object.IfAbsent)
			require.NoError(t, err, "it is repeated")
			_, err = store.Get(t.Context(), "key")
			require.NoError(t, err)

			once := keys
			once.Attempts, once.Persist = 1, -1
			store = serve(t, once, refusing(http.StatusConflict, code, func(r *http.Request) bool { return r.Header.Get("If-None-Match") != "" }))
			for _, size := range []int{1, 9 << 20} {
				u, err := store.Upload(t.Context(), "key")
				require.NoError(t, err)
				require.NoError(t, u.Write(t.Context(), make([]byte, size)))
				assertSentinel(t, object.ErrUnavailable, u.Commit(t.Context(), object.IfAbsent))
			}
		}
	})
}

func TestMultipartUploadIsNotCompletedAgainAfterAmazonsConflict(t *testing.T) {
	var asked atomic.Int32
	store := serve(t, keys, refusing(http.StatusConflict, "ConditionalRequestConflict", func(r *http.Request) bool {
		return r.Header.Get("If-None-Match") != "" && asked.Add(1) == 1
	}))
	upload := func() error {
		u, err := store.Upload(t.Context(), "key")
		require.NoError(t, err)
		require.NoError(t, u.Write(t.Context(), make([]byte, 9<<20)))
		defer func() { assert.NoError(t, u.Abort(t.Context())) }()
		return u.Commit(t.Context(), object.IfAbsent)
	}
	assertSentinel(t, object.ErrUnavailable, upload())
	assert.EqualValues(t, 1, asked.Load())
	assert.NoError(t, upload(), "a new upload")
}
