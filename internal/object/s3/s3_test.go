package s3_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

var keys = s3.Options{AccessKeyID: "key", SecretAccessKey: "secret"}

// serve starts an S3 server in this process, behind wrap, and opens a store on it.
func serve(t *testing.T, options s3.Options, wrap func(http.Handler) http.Handler) object.Store {
	t.Helper()
	backend := s3mem.New()
	require.NoError(t, backend.CreateBucket("bucket"))
	handler := gofakes3.New(backend).Server()
	if wrap != nil {
		handler = wrap(handler)
	}
	server := memnet.NewServer(t, handler)
	store, err := storeurl.Open(t.Context(), bucketURL(server.URL), options)
	require.NoError(t, err)
	return store
}

func bucketURL(endpoint string) string {
	return "s3://bucket/some/prefix?" + url.Values{
		"region": {"eu-central-1"}, "endpoint": {endpoint}, "pathStyle": {"true"},
	}.Encode()
}

func openDir(t *testing.T, path string) object.Store {
	t.Helper()
	store, err := storeurl.Open(t.Context(), "file://"+path, s3.Options{})
	require.NoError(t, err)
	return store
}

func TestBucketPassesConformanceSuite(t *testing.T) {
	objecttest.Conform(t, func(t *testing.T) object.Store { return serve(t, keys, nil) }, objecttest.LargeIfAbsent)

	backend := s3mem.New()
	require.NoError(t, backend.CreateBucket("bucket"))
	server := memnet.NewServer(t, gofakes3.New(backend).Server())
	throttle := answer(http.StatusServiceUnavailable, "SlowDown")(nil).ServeHTTP
	objecttest.ConformUnderFaults(t, server.Listener.Addr().String(), throttle, func(t *testing.T, addr string) object.Store {
		store, err := storeurl.Open(t.Context(), strings.Replace(bucketURL("http://"+addr), "some", addr, 1), keys)
		require.NoError(t, err)
		return store
	})
}

// answer makes every request get this status and S3 error code.
func answer(status int, code string) func(http.Handler) http.Handler {
	return func(http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // else the client may see a reset in place of the answer, and tries only once here
			w.Header().Set("Content-Type", "application/xml")
			w.WriteHeader(status)
			if status != http.StatusNotModified {
				fmt.Fprintf(w, "<Error><Code>%s</Code><Message>said the test</Message></Error>", code)
			}
		})
	}
}

func TestS3ResponsesMapToSentinelErrors(t *testing.T) {
	options := keys
	options.Attempts = 1
	for name, c := range map[string]struct {
		status int
		code   string
		put    error // nil: any error but a sentinel
		get    error
	}{
		"412":                  {412, "PreconditionFailed", object.ErrConflict, object.ErrConflict},
		"409 from AWS":         {409, "ConditionalRequestConflict", object.ErrConflict, object.ErrConflict},
		"409 of another kind":  {409, "OperationAborted", nil, nil},
		"404 to an If-Match":   {404, "NoSuchKey", object.ErrConflict, object.ErrNotFound},
		"no such bucket":       {404, "NoSuchBucket", nil, nil},
		"404 of a proxy":       {404, "", object.ErrUnavailable, object.ErrUnavailable},
		"denied":               {403, "AccessDenied", nil, nil},
		"internal error":       {500, "InternalError", object.ErrUnavailable, object.ErrUnavailable},
		"slow down":            {503, "SlowDown", object.ErrUnavailable, object.ErrUnavailable},
		"too many requests":    {429, "TooManyRequests", object.ErrUnavailable, object.ErrUnavailable},
		"a slow upload":        {400, "RequestTimeout", object.ErrUnavailable, object.ErrUnavailable},
		"unknown header (501)": {501, "NotImplemented", nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			store := serve(t, options, answer(c.status, c.code))
			_, err := store.Put(t.Context(), "key", []byte("x"), object.IfMatch(`"e"`))
			assertSentinel(t, c.put, err)
			_, err = store.Get(t.Context(), "key")
			assertSentinel(t, c.get, err)
			assert.NotContains(t, err.Error(), "secret")
		})
	}
}

// What stands before a store that starts says 404 too. That nothing is there, only S3 can say.
func TestHTTP404WithoutS3CodeDoesNotMeanNotFound(t *testing.T) {
	options := keys
	options.Attempts = 1
	for _, body := range []string{"", "404 page not found\n", "<html><body><h1>Not Found</h1></body></html>",
		"<!DOCTYPE html>\n<html><head><meta charset=utf-8><title>404", `{"error":"no route"}`} {
		store := serve(t, options, func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusNotFound)
				fmt.Fprint(w, body)
			})
		})
		_, err := store.Get(t.Context(), "key")
		assertSentinel(t, object.ErrUnavailable, err)
		_, err = store.GetRange(t.Context(), "key", 0, 1)
		assertSentinel(t, object.ErrUnavailable, err)
		assertSentinel(t, object.ErrUnavailable, store.Delete(t.Context(), "key"))
		_, err = store.Put(t.Context(), "key", []byte("x"), object.IfMatch(`"e"`))
		assertSentinel(t, object.ErrUnavailable, err)
	}
}

// The log has a line when the answer changes, and each request has a number.
func TestRepeatedS3ErrorHasIdenticalText(t *testing.T) {
	var asked atomic.Int32
	store := serve(t, keys, func(http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Amz-Request-Id", fmt.Sprint("request-", asked.Add(1)))
			answer(http.StatusForbidden, "AccessDenied")(nil).ServeHTTP(w, r)
		})
	})
	_, first := store.Get(t.Context(), "key")
	_, second := store.Get(t.Context(), "key")
	assert.EqualError(t, first, "get key: 403 AccessDenied: said the test")
	assert.EqualError(t, second, first.Error())
}

func assertSentinel(t *testing.T, want, err error) {
	t.Helper()
	require.Error(t, err)
	for _, sentinel := range []error{object.ErrConflict, object.ErrNotFound, object.ErrNotModified, object.ErrUnavailable} {
		if sentinel == want {
			assert.ErrorIs(t, err, sentinel)
		} else {
			assert.NotErrorIs(t, err, sentinel)
		}
	}
}

func TestBucketLimitsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		store := serve(t, keys, func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				asked.Add(1)
				w.WriteHeader(http.StatusInternalServerError)
			})
		})
		_, err := store.Get(t.Context(), "key")
		require.ErrorIs(t, err, object.ErrUnavailable)
		assert.EqualValues(t, 3, asked.Load())
	})
}

func TestBucketRetriesAfterOneFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		store := serve(t, keys, func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if asked.Add(1) == 1 {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				next.ServeHTTP(w, r)
			})
		})
		_, err := store.Put(t.Context(), "key", []byte("x"), object.IfAbsent)
		require.NoError(t, err)
	})
}

func TestBucketReturnsErrUnavailableWithoutResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := make(chan struct{})
		defer close(hang)
		options := keys
		options.Timeout = 50 * time.Millisecond
		store := serve(t, options, func(http.Handler) http.Handler {
			return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				select {
				case <-hang:
				case <-r.Context().Done():
				}
			})
		})
		start := time.Now()
		_, err := store.Put(t.Context(), "key", []byte("x"), object.Always)
		require.ErrorIs(t, err, object.ErrUnavailable)
		assert.Less(t, time.Since(start), 5*time.Second)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.EqualError(t, err, "put key: object store unavailable: no answer in time")

		server := memnet.NewServer(t, http.NotFoundHandler())
		server.Close()
		store, err = storeurl.Open(t.Context(), bucketURL(server.URL), keys)
		require.NoError(t, err)
		_, err = store.Get(t.Context(), "key")
		require.ErrorIs(t, err, object.ErrUnavailable, "nobody listens")
		assert.EqualError(t, err, "get key: object store unavailable: "+server.Listener.Addr().String()+": connection refused")
	})
}

func TestBucketReportsMissingCredentials(t *testing.T) {
	for _, name := range []string{"ACCESS_KEY_ID", "ACCESS_KEY", "PROFILE", "DEFAULT_PROFILE", "WEB_IDENTITY_TOKEN_FILE",
		"CONTAINER_CREDENTIALS_RELATIVE_URI", "CONTAINER_CREDENTIALS_FULL_URI"} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true") // no request leaves this machine
	_, err := serve(t, s3.Options{}, nil).Get(t.Context(), "key")
	assert.EqualError(t, err, "get key: no AWS credentials were found: not in AWS_ACCESS_KEY_ID, in ~/.aws, or as the role of an EC2 instance")
}

func TestOpenRefusesBadURLs(t *testing.T) {
	for rawURL, want := range map[string]string{
		"":                                "neither s3 nor file",
		"http://bucket":                   "neither s3 nor file",
		"s3:///prefix":                    "names no bucket",
		"s3://key:hunter2@bucket/x":       "credentials do not belong",
		"s3://bucket?regoin=x":            `"regoin" is unknown`,
		"s3://bucket?region=a&region=b":   `"region" is unknown or repeated`,
		"s3://bucket?pathStyle=maybe":     `"maybe" is neither`,
		"s3://bucket?endpoint=minio:9000": "endpoint is not",
		"s3://bucket/a//b":                "prefix",
		"file://relative":                 "file:///absolute/dir",
		"file:///dir?x=y":                 "file:///absolute/dir",
		"s3://bucket#x":                   "fragment",
		"s3://hunter2:\x7f@bucket":        "cannot be parsed",
	} {
		_, err := storeurl.Open(t.Context(), rawURL, s3.Options{})
		if assert.ErrorContains(t, err, want, rawURL) {
			assert.NotContains(t, err.Error(), "hunter2")
		}
	}
}

func TestOptionsHideCredentials(t *testing.T) {
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		assert.NotContains(t, fmt.Sprintf(verb, keys), "secret")
	}
}

// A snapshot of hours is not lost because the store was away for a minute.
func TestUploadSurvivesStoreOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options := keys
		options.Attempts = 1
		var asked, parts, completed atomic.Int32
		store := serve(t, options, func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked.Add(1)
				fails := false
				switch {
				case r.Method == http.MethodPut && r.URL.Query().Get("partNumber") == "2":
					fails = parts.Add(1) == 1
				case r.Method == http.MethodPost && r.URL.Query().Has("uploadId"):
					fails = completed.Add(1) == 1
				}
				if fails {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				next.ServeHTTP(w, r)
			})
		})
		body := make([]byte, 20<<20)
		u, err := store.Upload(t.Context(), "key")
		require.NoError(t, err)
		require.NoError(t, u.Write(t.Context(), body))
		require.NoError(t, u.Commit(t.Context(), object.IfAbsent))
		o, err := store.Get(t.Context(), "key")
		require.NoError(t, err)
		assert.Len(t, o.Body, len(body))
		assert.EqualValues(t, 2, parts.Load())
		assert.EqualValues(t, 2, completed.Load())
	})
}

func TestUploadWithLostPartIsNotCommitted(t *testing.T) {
	options := keys
	options.Attempts, options.Persist = 1, -1
	store := serve(t, options, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("partNumber") == "1" {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			next.ServeHTTP(w, r)
		})
	})
	u, err := store.Upload(t.Context(), "key")
	require.NoError(t, err)
	err = u.Write(t.Context(), make([]byte, 20<<20))
	require.ErrorIs(t, errors.Join(err, u.Commit(t.Context(), object.IfAbsent)), object.ErrUnavailable)
	require.ErrorIs(t, u.Commit(t.Context(), object.IfAbsent), object.ErrUnavailable, "once more")
	require.NoError(t, u.Abort(t.Context()))
	_, err = store.Get(t.Context(), "key")
	require.ErrorIs(t, err, object.ErrNotFound)
}

// The connection breaks in the midst of a body, which the SDK leaves to its caller.
func TestBucketRetriesTruncatedResponseBody(t *testing.T) {
	var asked atomic.Int32
	store := serve(t, keys, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && asked.Add(1) == 1 {
				w.Header().Set("Content-Length", "1000")
				_, _ = w.Write(make([]byte, 500))
				panic(http.ErrAbortHandler) // net/http's way to cut the connection
			}
			next.ServeHTTP(w, r)
		})
	})
	_, err := store.Put(t.Context(), "key", []byte("0123456789"), object.Always)
	require.NoError(t, err)
	body, err := store.GetRange(t.Context(), "key", 2, 3)
	require.NoError(t, err)
	assert.Equal(t, "234", string(body))
	assert.EqualValues(t, 2, asked.Load())
}

func TestUploadFailsIfObjectIsMissingAfterCompletion(t *testing.T) {
	store := serve(t, keys, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
				fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
				return
			}
			next.ServeHTTP(w, r)
		})
	})
	u, err := store.Upload(t.Context(), "key")
	require.NoError(t, err)
	require.NoError(t, u.Write(t.Context(), make([]byte, 17<<20)))
	assert.ErrorContains(t, u.Commit(t.Context(), object.Condition{}), "does not have the object")
}
