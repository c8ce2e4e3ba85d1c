package s3_test

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// matching imitates a store that treats If-Match of a write with quotation marks in one way, and without them in another.
func matching(quoted, bare func(http.Handler) http.Handler) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch etag := r.Header.Get("If-Match"); {
			case etag == "":
				next.ServeHTTP(w, r)
			case strings.HasPrefix(etag, `"`):
				quoted(next).ServeHTTP(w, r)
			default:
				r.Header.Set("If-Match", `"`+etag+`"`)
				bare(next).ServeHTTP(w, r)
			}
		})
	}
}

func compares(next http.Handler) http.Handler { return next }

func ignores(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("If-Match")
		next.ServeHTTP(w, r)
	})
}

var (
	refuses = answer(http.StatusPreconditionFailed, "PreconditionFailed")
	ceph    = matching(refuses, compares)
	r2      = refusing(http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool {
		return r.URL.Query().Has("partNumber") && (r.Header.Get("X-Amz-Checksum-Sha256") != "" || r.Header.Get("Content-Md5") == "")
	})
)

func TestCephStyleStorePassesConformanceSuite(t *testing.T) {
	objecttest.Conform(t, func(t *testing.T) object.Store { return serve(t, keys, ceph) }, objecttest.LargeIfAbsent)
	e, left := examine(t, ceph)
	assert.Empty(t, missing(t, e)["watcher"])
	assert.Equal(t, []string{"prod/config.json"}, left)
}

func TestUnquotedETagNeverOverwritesNewerObject(t *testing.T) {
	for name, dialect := range map[string]func(http.Handler) http.Handler{
		"Ceph": ceph, "bare ETags are ignored": matching(compares, ignores), "no ETag is compared": matching(refuses, ignores),
	} {
		t.Run(name, func(t *testing.T) {
			// A rival writes just after the store has said which ETag the object has.
			var rival atomic.Pointer[func()]
			store := serve(t, keys, func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					dialect(next).ServeHTTP(w, r)
					if write := rival.Load(); write != nil && r.Method == http.MethodHead {
						(*write)()
					}
				})
			})
			old, err := store.Put(t.Context(), "config.json", []byte("old"), object.Always)
			require.NoError(t, err)
			write := func() {
				_, err := store.Put(t.Context(), "config.json", []byte("newer"), object.Always)
				assert.NoError(t, err)
			}
			rival.Store(&write)
			if name == "bare ETags are ignored" {
				write()
			}
			for range 2 {
				_, err = store.Put(t.Context(), "config.json", []byte("stale"), object.IfMatch(old))
				require.ErrorIs(t, err, object.ErrConflict)
			}
			o, err := store.Get(t.Context(), "config.json")
			require.NoError(t, err)
			assert.Equal(t, "newer", string(o.Body))
		})
	}
}

func TestStoreThatIgnoresETagsIsReportedAsUnsafe(t *testing.T) {
	require.ErrorIs(t, selftest.Publishing(t.Context(), serve(t, keys, matching(refuses, ignores)), ""), selftest.ErrUnsafe)
}

func TestUploadToCloudflareR2UsesMD5PartChecksums(t *testing.T) {
	var begun atomic.Int32
	store := serve(t, keys, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && r.URL.Query().Has("uploads") {
				assert.Equal(t, begun.Add(1) == 1, r.Header.Get("X-Amz-Checksum-Algorithm") != "", "only the first asks for SHA-256")
			}
			r2(next).ServeHTTP(w, r)
		})
	})
	body := bytes.Repeat([]byte("seventeen letters"), 1<<20)
	for _, key := range []string{"first", "second"} {
		u, err := store.Upload(t.Context(), key)
		require.NoError(t, err)
		require.NoError(t, u.Write(t.Context(), body))
		require.NoError(t, u.Commit(t.Context(), object.IfAbsent))
		o, err := store.Get(t.Context(), key)
		require.NoError(t, err)
		assert.True(t, bytes.Equal(body, o.Body))
	}
	left, err := store.Unfinished(t.Context(), "")
	require.NoError(t, err)
	assert.Empty(t, left)
}

// saying answers the requests that have this parameter.
func saying(parameter string, status int, body string, then func(http.Handler) http.Handler) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !r.URL.Query().Has(parameter) {
				then(next).ServeHTTP(w, r)
				return
			}
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		})
	}
}

func TestExamineReportsMissingStoreFeaturesThatBackupsNeed(t *testing.T) {
	unknown := func(parameter string) func(http.Handler) http.Handler {
		return refusing(http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool { return r.URL.Query().Has(parameter) })
	}
	e, left := examine(t, r2)
	assert.Empty(t, missing(t, e)["dump"])
	assert.Equal(t, []string{"prod/config.json"}, left)

	e, _ = examine(t, unknown("partNumber"))
	assert.Equal(t, []string{"uploads in parts"}, missing(t, e)["dump"])
	assert.Empty(t, missing(t, e)["watcher"])

	e, _ = examine(t, unknown("list-type"))
	assert.Equal(t, []string{"s3:ListBucket (the request fails)"}, missing(t, e)["dump"])

	e, _ = examine(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("Range")
			next.ServeHTTP(w, r)
		})
	})
	assert.Equal(t, []string{"reads of ranges"}, missing(t, e)["restore"])
}

func TestKMSDenialNamesMissingKMSPermission(t *testing.T) {
	const text = "not authorized to perform: kms:GenerateDataKey on resource: arn:aws:kms:eu-central-1:1:key/k"
	kms := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPut && r.Method != http.MethodPost {
				next.ServeHTTP(w, r)
				return
			}
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>"+text+"</Message></Error>")
		})
	}
	e, _ := examine(t, kms)
	assert.Equal(t, []string{"kms:GenerateDataKey"}, missing(t, e)["watcher"])
	assert.Contains(t, e.Conditions.Why, text)
	assert.ErrorContains(t, selftest.Publishing(t.Context(), serve(t, keys, kms), ""), "the permission kms:GenerateDataKey is missing")
}

func TestIgnoredObjectLockIsNotReportedAsWorking(t *testing.T) {
	listing := "<ListBucketResult><Name>failoverd</Name></ListBucketResult>" // what a store answers that does not know the parameter
	e, _ := examine(t, saying("object-lock", http.StatusOK, listing, compares))
	assert.Equal(t, s3.No, e.Lock.Answer)

	locking := keys
	locking.Lock = s3.Lock{Mode: "compliance", Days: 1}
	assert.ErrorContains(t, selftest.Backups(t.Context(), serve(t, locking, nil), ""), "does not lock it")
}

// versioned imitates a bucket with versions, which the caller may not list. It spares the test the parts.
func versioned(next http.Handler) http.Handler {
	return refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool {
		return r.URL.Query().Has("versions") || r.URL.Query().Has("uploads")
	})(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Amz-Version-Id", "v1")
		next.ServeHTTP(w, r)
	}))
}

func TestExamineNoticesMissingLifecycleRules(t *testing.T) {
	const versions = "<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays></NoncurrentVersionExpiration>"
	const markers = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
	rule := func(status, prefix, actions string) string {
		return "<LifecycleConfiguration><Rule><ID>r</ID><Status>" + status + "</Status><Filter><Prefix>" + prefix + "</Prefix></Filter>" +
			actions + "</Rule></LifecycleConfiguration>"
	}
	for name, c := range map[string]struct {
		status int
		body   string
		want   s3.Answer
		why    string
	}{
		"complete":     {200, rule("Enabled", "", versions+markers), s3.Yes, ""},
		"none":         {404, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>", s3.No, "old versions"},
		"denied":       {403, "<Error><Code>AccessDenied</Code></Error>", s3.Unknown, "s3:GetLifecycleConfiguration"},
		"disabled":     {200, rule("Disabled", "", versions+markers), s3.No, "old versions"},
		"other prefix": {200, rule("Enabled", "test/", versions+markers), s3.No, "old versions"},
		"no markers":   {200, rule("Enabled", "prod/", versions), s3.No, "delete markers"},
		"expiry":       {200, rule("Enabled", "prod/", "<Expiration><Days>30</Days></Expiration>"), s3.No, "deletes backups"},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := examine(t, saying("lifecycle", c.status, c.body, versioned))
			assert.Equal(t, c.want, e.Lifecycle.Answer)
			assert.Contains(t, e.Lifecycle.Why, c.why)
			assert.Empty(t, missing(t, e)["watcher"], "it is a warning")
			if c.want == s3.Yes {
				assert.Empty(t, e.LifecycleRules)
				return
			}
			assert.JSONEq(t, `{"Rules": [{"ID": "failoverd-prod", "Status": "Enabled", "Filter": {"Prefix": "prod/"},
				"NoncurrentVersionExpiration": {"NoncurrentDays": 7}, "Expiration": {"ExpiredObjectDeleteMarker": true}}]}`, e.LifecycleRules)
		})
	}
}
