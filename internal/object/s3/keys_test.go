package s3_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
)

// doorman lets in the requests that are signed with a valid access key, and remembers the last one.
type doorman struct {
	valid sync.Map
	mu    sync.Mutex
	last  string
}

func (d *doorman) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := regexp.MustCompile(`Credential=([^/]*)/`).FindStringSubmatch(r.Header.Get("Authorization"))[1]
		if _, valid := d.valid.Load(key); !valid {
			answer(http.StatusForbidden, "InvalidAccessKeyId")(nil).ServeHTTP(w, r)
			return
		}
		d.mu.Lock()
		d.last = key
		d.mu.Unlock()
		next.ServeHTTP(w, r)
	})
}

// assertWorksWith writes and reads an object, and sees which key the store accepted.
func (d *doorman) assertWorksWith(t *testing.T, store object.Store, key, when string) {
	t.Helper()
	body := bytes.Repeat([]byte(when), 10_000)
	_, err := store.Put(t.Context(), "key", body, object.Always)
	require.NoError(t, err, when)
	o, err := store.Get(t.Context(), "key")
	require.NoError(t, err, when)
	assert.True(t, bytes.Equal(body, o.Body), when)
	d.mu.Lock()
	defer d.mu.Unlock()
	assert.Equal(t, key, d.last, when)
}

func TestChangedKeysAreUsedOnceTheStoreAcceptsThem(t *testing.T) {
	var door doorman
	door.valid.Store("key", true)
	door.valid.Store("new", true)
	var access string
	var unreadable error
	options := keys
	options.ReadKeys = func() (string, string, error) { return access, "secret", unreadable }
	store := serve(t, options, door.wrap)
	for _, step := range []struct {
		when, file string
		err        error
		want       string
	}{
		{"nothing has changed", "key", nil, "key"},
		{"the file is empty", "", nil, "key"},
		{"the file is missing", "new", errors.New("no such file"), "key"},
		{"the file is half written", "ne", nil, "key"},
		{"the file has two lines", "new\nold", nil, "key"},
		{"the file is complete", "new", nil, "new"},
		{"the next change is half done", "thi", nil, "new"},
	} {
		access, unreadable = step.file, step.err
		door.assertWorksWith(t, store, step.want, step.when)
	}

	door.valid.Delete("new")
	_, err := store.Get(t.Context(), "key")
	require.ErrorContains(t, err, "says how to change the keys")
	access = "third"
	_, err = store.Get(t.Context(), "key")
	require.Error(t, err, "the store does not know it yet")
	door.valid.Store("third", true)
	door.assertWorksWith(t, store, "third", "the store has learnt the key")
}

func TestNewSecretUnderTheSameKeyIDIsUsed(t *testing.T) {
	var secret atomic.Value
	secret.Store("secret")
	options := keys
	options.ReadKeys = func() (string, string, error) { return "key", secret.Load().(string), nil }
	store := serve(t, options, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isSignedWith(r, secret.Load().(string)) {
				next.ServeHTTP(w, r)
			} else {
				answer(http.StatusForbidden, "SignatureDoesNotMatch")(nil).ServeHTTP(w, r)
			}
		})
	})
	for _, now := range []string{"secret", "another"} {
		secret.Store(now)
		_, err := store.Get(t.Context(), "a key/that needs escaping")
		require.ErrorIs(t, err, object.ErrNotFound, now)
	}
}

// isSignedWith signs a request without a body again, and compares.
func isSignedWith(r *http.Request, secret string) bool {
	got := r.Header.Get("Authorization")
	parts := regexp.MustCompile(`Credential=([^/]*)/[^/]*/([^/]*)/.*SignedHeaders=([^,]*)`).FindStringSubmatch(got)
	again := &http.Request{Method: r.Method, URL: r.URL, Host: r.Host, Header: http.Header{}}
	for name := range strings.SplitSeq(parts[3], ";") {
		if name != "host" {
			again.Header.Set(name, r.Header.Get(name))
		}
	}
	at, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	err := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true }).SignHTTP(r.Context(),
		aws.Credentials{AccessKeyID: parts[1], SecretAccessKey: secret}, again, r.Header.Get("X-Amz-Content-Sha256"), "s3", parts[2], at)
	return err == nil && again.Header.Get("Authorization") == got
}

func TestChangedSharedCredentialsFileIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "aws")
	for _, name := range []string{"ACCESS_KEY_ID", "ACCESS_KEY", "PROFILE", "DEFAULT_PROFILE", "WEB_IDENTITY_TOKEN_FILE"} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", path)
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	write := func(text string) { require.NoError(t, os.WriteFile(path, []byte(text), 0o600)) }
	const profile = "[default]\naws_access_key_id = %s\naws_secret_access_key = secret\n"
	var door doorman
	for _, key := range []string{"old", "new", "environment"} {
		door.valid.Store(key, true)
	}
	write(fmt.Sprintf(profile, "old"))
	store := serve(t, s3.Options{}, door.wrap)
	door.assertWorksWith(t, store, "old", "at the start")
	write("[default]\naws_access_key_id = new\naws_sec")
	door.assertWorksWith(t, store, "old", "the file is half written")
	write(fmt.Sprintf(profile, "new"))
	door.assertWorksWith(t, store, "new", "the file is complete")

	t.Setenv("AWS_ACCESS_KEY_ID", "environment")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	door.assertWorksWith(t, serve(t, s3.Options{}, door.wrap), "environment", "the environment comes before the file")
}
