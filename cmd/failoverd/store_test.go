package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/cli/setup"
	"github.com/failoverd/failoverd/testenv/s3"
)

func TestStoreCheckPrintsMissingLifecycleRule(t *testing.T) {
	service, err := s3.NewFake(t.Context())
	require.NoError(t, err)
	t.Cleanup(service.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)
	endpoint, err := url.Parse(service.Endpoint)
	require.NoError(t, err)
	versioned := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case query.Has("lifecycle"):
			http.Error(w, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>", http.StatusNotFound)
		case query.Has("versions"): // the version of an object tells then
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		default:
			w.Header().Set("X-Amz-Version-Id", "v1")
			httputil.NewSingleHostReverseProxy(endpoint).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(versioned.Close)

	code, out, errs := newShell(t).run(fmt.Sprintf("store check s3://%s/prod?region=us-east-1&pathStyle=true&endpoint=%s", service.Bucket,
		versioned.URL))
	assert.Zero(t, code, out+errs)
	assert.Contains(t, out, "lifecycle rules     no: old versions are kept for ever")
	assert.Contains(t, out, "put-bucket-lifecycle-configuration")
	assert.Contains(t, out, `"NoncurrentVersionExpiration"`)
}

func TestStoreCheckReportsFeaturesAndPermissions(t *testing.T) {
	service, err := s3.NewFake(t.Context())
	require.NoError(t, err)
	t.Cleanup(service.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)
	url := fmt.Sprintf("s3://%s/prod?region=us-east-1&pathStyle=true&endpoint=%s", service.Bucket, service.Endpoint)
	s := newShell(t)

	code, out, errs := s.run("store check " + url)
	assert.Zero(t, code, out+errs)
	assert.Contains(t, out, "conditional writes  yes\n")
	assert.Contains(t, out, "  watcher   yes\n")
	code, out, errs = s.run("store check --role undelete " + url)
	assert.Equal(t, cli.ExitFailed, code, out+errs)
	assert.Contains(t, out, "  undelete  no        an S3 bucket with versions\n")
	code, out, errs = s.run("store check --role web " + url)
	assert.Equal(t, cli.ExitUsage, code, out+errs)

	dir := t.TempDir()
	config := filepath.Join(dir, "follow.yaml")
	text := fmt.Sprintf("store: %q\nstores: [{name: dir, url: \"file://%s\"}]\npublicKeys: [publish.pub]\n", url, filepath.Join(dir, "away"))
	require.NoError(t, os.WriteFile(config, []byte(text), 0o600))
	code, out, _ = s.run("store check -o json --config " + config)
	assert.Equal(t, cli.ExitFailed, code, "one of them is not there")
	var all []setup.StoreCheckOutput
	require.NoError(t, json.Unmarshal([]byte(out), &all), out)
	require.Len(t, all, 2)
	assert.Equal(t, "store", all[0].Name)
	assert.Empty(t, all[0].Missing["follower"])
	assert.Contains(t, all[1].Unusable, "no such file")
	keys, err := service.Keys()
	require.NoError(t, err)
	assert.Empty(t, keys, "it removed what it wrote")
}

func TestStoreCheckFailsForARuleThatDeletesBackups(t *testing.T) {
	service, err := s3.NewFake(t.Context())
	require.NoError(t, err)
	t.Cleanup(service.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)
	expiring := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("lifecycle") {
			service.ServeHTTP(w, r)
			return
		}
		fmt.Fprint(w, "<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Expiration><Days>7</Days></Expiration></Rule>"+
			"</LifecycleConfiguration>")
	}))
	t.Cleanup(expiring.Close)

	code, out, errs := newShell(t).run(fmt.Sprintf("store check s3://%s/prod?pathStyle=true&endpoint=%s", service.Bucket, expiring.URL))
	assert.Equal(t, cli.ExitFailed, code, out+errs)
	assert.Contains(t, out, `the rule "old" deletes backups`)
	assert.Contains(t, out, "  dump      no")
}
