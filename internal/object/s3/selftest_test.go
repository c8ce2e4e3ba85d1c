package s3_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestSelfTestPassesAndCleansUp(t *testing.T) {
	for name, store := range map[string]object.Store{
		"memory": objecttest.NewMemory(), "directory": openDir(t, t.TempDir()), "bucket": serve(t, keys, nil),
	} {
		require.NoError(t, selftest.Publishing(t.Context(), store, "global/"), name)
		require.NoError(t, selftest.Backups(t.Context(), store, "global/"), name)
		entries, err := store.List(t.Context(), "")
		require.NoError(t, err)
		assert.Empty(t, entries, name)
	}
}

// careless is a store that ignores some conditions.
type careless struct {
	*objecttest.Memory
	forget func(object.Condition) bool
}

func (c careless) Put(ctx context.Context, key string, body []byte, cond object.Condition) (string, error) {
	if c.forget(cond) {
		cond = object.Always
	}
	return c.Memory.Put(ctx, key, body, cond)
}

func TestSelfTestDescribesEachStoreFault(t *testing.T) {
	for want, forget := range map[string]func(object.Condition) bool{
		"a create (If-None-Match: *) overwrote an existing object":          object.Condition.Absent,
		"a replace (If-Match) with an old ETag overwrote newer content":     matches,
		"a leader that lost its office could send clients back":             matches,
		"two watchers could each publish a first config, and history could": object.Condition.Absent,
	} {
		err := selftest.Publishing(t.Context(), careless{objecttest.NewMemory(), forget}, "")
		require.ErrorIs(t, err, selftest.ErrUnsafe)
		assert.ErrorContains(t, err, want)
	}
	stripped := serve(t, keys, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("If-Match")
			next.ServeHTTP(w, r)
		})
	})
	require.ErrorIs(t, selftest.Publishing(t.Context(), stripped, ""), selftest.ErrUnsafe)
}

func matches(cond object.Condition) bool {
	_, asked := cond.Match()
	return asked
}

// racy checks the condition and writes in two steps.
type racy struct {
	*objecttest.Memory
	checked *sync.WaitGroup
}

func (r racy) Put(ctx context.Context, key string, body []byte, cond object.Condition) (string, error) {
	if string(body[:1]) != "r" {
		return r.Memory.Put(ctx, key, body, cond)
	}
	etag, _ := cond.Match()
	if o, err := r.Get(ctx, key); err != nil || o.ETag != etag {
		return "", object.ErrConflict
	}
	r.checked.Done()
	r.checked.Wait()
	return r.Memory.Put(ctx, key, body, object.Always)
}

func TestSelfTestDetectsNonAtomicConditionalWrites(t *testing.T) {
	const racers = 4
	r := racy{objecttest.NewMemory(), &sync.WaitGroup{}}
	r.checked.Add(racers)
	err := selftest.Publishing(t.Context(), r, "")
	require.ErrorIs(t, err, selftest.ErrUnsafe)
	assert.ErrorContains(t, err, "concurrent replaces of one version succeeded")
}

func TestSelfTestDistinguishesUnavailableFromUnsafe(t *testing.T) {
	store := objecttest.NewMemory()
	store.Inject(func(context.Context, objecttest.Call) objecttest.Fault {
		return objecttest.Fault{Err: object.ErrUnavailable}
	})
	err := selftest.Publishing(t.Context(), store, "")
	require.ErrorIs(t, err, object.ErrUnavailable)
	assert.NotErrorIs(t, err, selftest.ErrUnsafe)
}

// refusing answers the requests that it is about with an error, and passes on the others.
func refusing(status int, code string, about func(*http.Request) bool) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if about(r) {
				answer(status, code)(nil).ServeHTTP(w, r)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

func TestSelfTestNamesTheMissingPermission(t *testing.T) {
	has := func(method, name string) func(*http.Request) bool {
		return func(r *http.Request) bool { return r.Method == method && (name == "" || r.URL.Query().Has(name)) }
	}
	for permission, about := range map[string]func(*http.Request) bool{
		"s3:PutObject": has(http.MethodPut, ""),
		"s3:GetObject": func(r *http.Request) bool {
			return r.Method == http.MethodGet && strings.Contains(r.URL.Path, "selftest-")
		},
		"s3:ListBucket":                 func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "-missing") },
		"s3:ListBucket ":                has(http.MethodGet, "list-type"),
		"s3:DeleteObject":               func(r *http.Request) bool { return r.Method == http.MethodDelete && !r.URL.Query().Has("uploadId") },
		"s3:ListBucketMultipartUploads": has(http.MethodGet, "uploads"),
		"s3:AbortMultipartUpload":       has(http.MethodDelete, "uploadId"),
	} {
		store := serve(t, keys, refusing(http.StatusForbidden, "AccessDenied", about))
		err := selftest.Backups(t.Context(), store, "")
		assert.ErrorContains(t, err, "the permission "+strings.TrimSpace(permission)+" is missing")
	}
}

// Backblaze B2 answers 501 to a condition.
func TestSelfTestDetectsMissingConditionalWrites(t *testing.T) {
	store := serve(t, keys, refusing(http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool {
		return r.Header.Get("If-None-Match") != "" || r.Header.Get("If-Match") != ""
	}))
	err := selftest.Publishing(t.Context(), store, "")
	require.ErrorContains(t, err, "this store cannot be used")
	assert.NotErrorIs(t, err, selftest.ErrUnsafe, "a watcher starts all the same")
}
