package s3_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

// examine asks what a fake S3 can do, as whoever the handler takes the caller for.
func examine(t *testing.T, refuse func(http.Handler) http.Handler) (e s3.Examination, left []string) {
	t.Helper()
	service, err := s3mock.NewFake(t.Context())
	require.NoError(t, err)
	t.Cleanup(service.Close)
	require.NoError(t, service.Put("prod/config.json", []byte("{}")))
	var handler http.Handler = service
	if refuse != nil {
		handler = refuse(service)
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	e = storeurl.Examine(t.Context(), "s3://"+service.Bucket+"/prod?region=us-east-1&pathStyle=true&endpoint="+server.URL,
		s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey, Attempts: 1})
	left, err = service.Keys()
	require.NoError(t, err)
	return e, left
}

func missing(t *testing.T, e s3.Examination) map[string][]string {
	t.Helper()
	out := map[string][]string{}
	for _, role := range s3.Roles {
		if lacks := e.Missing(role, false); len(lacks) > 0 {
			out[role.Name] = lacks
		}
	}
	return out
}

func TestExamineFindsNothingMissingWithFullAccess(t *testing.T) {
	e, left := examine(t, nil)
	require.NoError(t, e.Unusable)
	for name, f := range map[string]s3.Finding{"conditions": e.Conditions, "list": e.List, "delete": e.Delete} {
		assert.Equal(t, s3.Finding{Answer: s3.Yes}, f, name)
	}
	assert.Equal(t, map[string][]string{"undelete": {"an S3 bucket with versions"}}, missing(t, e))
	assert.Equal(t, []string{"prod/config.json"}, left)
}

func TestExamineListsMissingPermissionsPerRole(t *testing.T) {
	denied := func(about func(*http.Request) bool) func(http.Handler) http.Handler {
		return refusing(http.StatusForbidden, "AccessDenied", about)
	}
	e, _ := examine(t, denied(func(r *http.Request) bool {
		return r.Method != http.MethodGet || r.URL.Query().Has("list-type") || r.URL.Query().Has("uploads") || r.URL.Query().Has("versions")
	}))
	lacks := missing(t, e)
	assert.Empty(t, lacks["follower"], "it reads one object")
	assert.Equal(t, []string{"s3:PutObject", "s3:DeleteObject", "s3:ListBucket"}, lacks["watcher"])
	assert.Equal(t, []string{"s3:ListBucket"}, lacks["restore"])

	e, left := examine(t, denied(func(r *http.Request) bool { return r.Method == http.MethodDelete && !r.URL.Query().Has("uploadId") }))
	assert.Equal(t, []string{"s3:DeleteObject"}, missing(t, e)["watcher"])
	assert.Empty(t, missing(t, e)["restore"])
	assert.True(t, slices.ContainsFunc(left, func(key string) bool { return strings.HasPrefix(key, "prod/selftest/") }),
		"it stays where it may not be removed")

	e, _ = examine(t, denied(func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/config.json") }))
	assert.Equal(t, []string{"s3:GetObject (or nothing is published yet)"}, missing(t, e)["follower"])
	assert.Empty(t, missing(t, e)["watcher"])

	e, _ = examine(t, refusing(http.StatusForbidden, "InvalidAccessKeyId", func(*http.Request) bool { return true }))
	assert.ErrorContains(t, e.Unusable, "InvalidAccessKeyId")
}

func TestExamineDetectsMissingConditionalWrites(t *testing.T) {
	e, left := examine(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("If-Match")
			next.ServeHTTP(w, r)
		})
	})
	assert.Equal(t, s3.No, e.Conditions.Answer)
	assert.Equal(t, []string{"conditional writes"}, missing(t, e)["watcher"])
	assert.Empty(t, missing(t, e)["restore"])
	assert.Equal(t, []string{"prod/config.json"}, left)
}

func TestExamineSupportsDirectoryStore(t *testing.T) {
	dir := t.TempDir()
	e := storeurl.Examine(t.Context(), "file://"+dir, s3.Options{})
	require.NoError(t, e.Unusable)
	assert.Equal(t, map[string][]string{"undelete": {"an S3 bucket with versions"}}, missing(t, e))
	away := filepath.Join(dir, "typo")
	e = storeurl.Examine(t.Context(), "file://"+away, s3.Options{})
	require.Error(t, e.Unusable)
	assert.NoDirExists(t, away, "a check makes none")
}
