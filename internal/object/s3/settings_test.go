package s3_test

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

func TestStoreWithPrivateCAIsReachedOnlyWithThatCA(t *testing.T) {
	server := httptest.NewUnstartedServer(answer(http.StatusNotFound, "NoSuchKey")(nil))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	path := filepath.Join(t.TempDir(), "our & their ca.pem")
	url := s3.WithCA(bucketURL(server.URL), path)
	get := func(url string, ca []byte) error {
		store, err := storeurl.Open(t.Context(), url, s3.Options{AccessKeyID: "key", SecretAccessKey: "secret", Attempts: 1, CA: ca})
		if err == nil {
			_, err = store.Get(t.Context(), "key")
		}
		return err
	}
	assert.ErrorContains(t, get(bucketURL(server.URL), nil), "add ca=")
	assert.ErrorContains(t, get(url, nil), path+": no such file")
	assert.ErrorIs(t, get(url, ca), object.ErrNotFound, "the file is not written yet")

	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("secret")})
	require.NoError(t, os.WriteFile(path, key, 0o600))
	assert.ErrorContains(t, get(url, nil), "has no certificate")
	require.NoError(t, os.WriteFile(path, append(key, ca...), 0o600))
	assert.ErrorIs(t, get(url, nil), object.ErrNotFound)
	passedOn, err := s3.ReadCA(url)
	require.NoError(t, err)
	assert.Equal(t, string(ca), string(passedOn), "other hosts get no private key")
}

func TestEveryWriteAsksForServerSideEncryption(t *testing.T) {
	service, err := s3mock.NewFake(t.Context())
	require.NoError(t, err)
	t.Cleanup(service.Close)
	var copied atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		begins := r.Method == http.MethodPut && !query.Has("partNumber") || r.Method == http.MethodPost && query.Has("uploads")
		asks := r.Header.Get("X-Amz-Server-Side-Encryption") == "aws:kms" &&
			r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") == "alias/backups"
		switch {
		case begins != asks, query.Has("versionId"): // S3 refuses the header in other requests; the version is locked
			answer(http.StatusForbidden, "AccessDenied")(nil).ServeHTTP(w, r)
		case r.Header.Get("X-Amz-Copy-Source") != "":
			copied.Store(true)
			_, _ = io.WriteString(w, "<CopyObjectResult></CopyObjectResult>")
		default:
			service.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	open := func(settings string) object.Store {
		store, err := storeurl.Open(t.Context(), "s3://"+service.Bucket+"?pathStyle=true&endpoint="+server.URL+settings, keys)
		require.NoError(t, err)
		return store
	}
	assert.ErrorContains(t, selftest.Publishing(t.Context(), open(""), ""), "sse and kmsKey")
	assert.NoError(t, selftest.Backups(t.Context(), open("&kmsKey=alias/backups"), ""))
	assert.NoError(t, open("&sse=aws:kms&kmsKey=alias/backups").(object.Undeleter).Undelete(t.Context(),
		object.Deleted{Key: "key", First: "1", Over: []string{"2"}}))
	assert.True(t, copied.Load())
}

func TestWrongStoreSettingsAreNamed(t *testing.T) {
	for query, want := range map[string]string{
		"sse=aes":                       `sse "aes" is none of`,
		"sse=":                          `sse "" is none of`,
		"sse=AES256&kmsKey=k":           "kmsKey needs sse=aws:kms",
		"kmsKey=":                       "is not the ARN",
		"kmsKey=a%0Ab":                  "is not the ARN",
		"ca=ca.crt":                     "not the absolute path",
		"ca=/ca.crt&endpoint=http://s3": "needs an endpoint with https",
	} {
		_, err := storeurl.Open(t.Context(), "s3://bucket?"+query, keys)
		assert.ErrorContains(t, err, want)
	}
}

func TestURLKeepsItsSpellingWhenSettingsAreRemoved(t *testing.T) {
	const plain = "s3://b/p?region=r&endpoint=https://s3:9000"
	const full = "s3://b/p?sse=aws:kms&region=r&ca=/srv/ca.pem&endpoint=https://s3:9000&kmsKey=k"
	assert.Equal(t, "s3://b/p?sse=aws:kms&region=r&endpoint=https://s3:9000&kmsKey=k", s3.WithCA(full, ""))
	assert.Equal(t, plain+"&ca=/etc/ca.crt", s3.WithCA(plain, "/etc/ca.crt"))
	assert.Equal(t, "s3://b", s3.WithCA("s3://b?ca=/srv/ca.pem", ""))
	assert.Equal(t, "file:///srv", s3.WithCA("file:///srv", ""))
	assert.True(t, object.SameStore(plain, full))
}

func TestPolicyNamesThePartitionAndTheKMSKey(t *testing.T) {
	policy := func(name, query, partition string) string {
		role, err := s3.FindRole(name)
		require.NoError(t, err)
		text, err := storeurl.Policy(role, "s3://b?"+query, false, partition)
		if err != nil {
			return err.Error()
		}
		return text
	}
	for query, want := range map[string]string{"region=us-gov-west-1": "aws-us-gov", "region=cn-north-1": "aws-cn", "region=us-east-1": "aws",
		"region=us-isob-east-1": "aws-iso-b", "region=cn-north-1&endpoint=https://minio": "aws",
		"region=us-gov-west-1&endpoint=https://s3-fips.us-gov-west-1.amazonaws.com": "aws-us-gov"} {
		assert.Contains(t, policy("dump", query, ""), `"arn:`+want+`:s3:::b/*"`, query)
	}
	assert.Contains(t, policy("dump", "", "aws-cn"), `"arn:aws-cn:s3:::b"`)
	assert.Contains(t, policy("dump", "", "china"), "not an AWS partition")
	const key = "arn:aws:kms:eu-central-1:1:key/k"
	assert.Contains(t, policy("dump", "kmsKey="+key, ""), `["kms:Decrypt","kms:GenerateDataKey"],"Resource":"`+key)
	assert.Contains(t, policy("follower", "kmsKey="+key, ""), `["kms:Decrypt"],"Resource":"`+key)
}
