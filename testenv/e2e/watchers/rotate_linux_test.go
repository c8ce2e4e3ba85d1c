package watchers

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// TestSigningKeyIsRotatedWithoutDowntime goes through "Change the key of the published config" of the manual, with
// three watchers, and a web server that knows the old key alone until its turn comes. Under "make test-long"
// the web server runs the last release.
func TestSigningKeyIsRotatedWithoutDowntime(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a dozen elections")
	}
	if !isApart(t) {
		return
	}
	current := e2e.RaceProgram(t)
	s := succeed(t, released.First, current, current, current)
	copyFile := func(to string, from ...string) {
		t.Helper()
		var content []byte
		for _, name := range from {
			part, err := os.ReadFile(s.in(name))
			require.NoError(t, err)
			content = append(content, part...)
		}
		require.NoError(t, os.WriteFile(s.in(to), content, 0o600))
	}
	rename := func(from, to string) { require.NoError(t, os.Rename(s.in(from), s.in(to))) }
	copyFile("web.pub", "publish.pub")
	s.cli("tls", "cert", "--dir", s.in(""), "--role", "follower", "--name", "web1")
	require.NoError(t, os.WriteFile(s.in("out.tmpl"), []byte("{{.Version}}"), 0o600))
	require.NoError(t, os.WriteFile(s.in("follow.yaml"), []byte(fmt.Sprintf(`store: file://%[1]s/store
endpoints: ["https://127.30.0.11:25480", "https://127.30.0.12:25480", "https://127.30.0.13:25480"]
publicKeys: [%[1]s/web.pub]
tls: {ca: %[1]s/ca.crt, cert: %[1]s/web1.crt, key: %[1]s/web1.key}
cacheDir: %[1]s/cache
targets: [{template: %[1]s/out.tmpl, path: %[1]s/out.txt}]
`, s.in(""))), 0o600))
	old := ""
	if testenv.IsLong() {
		old = e2e.ReleasedProgram(t, released.Last)
	}
	web, err := testenv.StartProgram("web1", s.in("web1.log"), cmp.Or(old, current), "follow", "--config", s.in("follow.yaml"))
	require.NoError(t, err)
	trust := func(file string) { copyFile("web.pub", file) }
	t.Cleanup(func() {
		web.Kill()
		if t.Failed() {
			t.Logf("web1:\n%s", web.Output())
		}
	})
	follows := func(key string) {
		t.Helper()
		require.Eventually(t, func() bool {
			head := s.status().Head
			shown, _ := os.ReadFile(s.in("out.txt"))
			return head.KeyID == key && head.StoredVersion == head.Version && string(shown) == fmt.Sprint(head.Version)
		}, e2e.Timeout, 50*time.Millisecond, "the web server has no config signed with %s", key)
	}
	restart := func(change func(config string) string) {
		t.Helper()
		for i, w := range s.watchers {
			config, err := os.ReadFile(s.in(w.Name + ".yaml"))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(s.in(w.Name+".yaml"), []byte(change(string(config))), 0o600))
			w.Kill() // a stop waits for the web server's long poll
			require.NoError(t, w.Start())
			require.Eventually(t, func() bool {
				_, said, _ := s.try("watchers", "--local", "--endpoints", fmt.Sprintf("127.30.0.%d:25480", 11+i))
				return strings.Contains(said, "leader")
			}, e2e.Timeout, 50*time.Millisecond, "%s is not back", w.Name)
		}
	}
	signing := func(now string) func(string) string {
		return func(config string) string {
			return regexp.MustCompile(`(?m)^signing:.*`).ReplaceAllString(config, "signing: "+now)
		}
	}
	first := s.status().Head.KeyID
	follows(first)

	made := regexp.MustCompile(`key ([0-9a-f]+)`).FindStringSubmatch(s.cli("key", "generate", "--dir", s.in("new")))
	require.Len(t, made, 2)
	fresh := made[1]
	copyFile("both.pub", "publish.pub", "new/publish.pub")
	restart(signing("{key: publish.key, trust: [both.pub]}"))
	follows(first)
	trust("both.pub")

	rename("publish.key", "old.key")
	rename("new/publish.key", "publish.key")
	restart(func(config string) string { return config })
	follows(fresh)

	trust("new/publish.pub")
	restart(signing("{key: publish.key}"))
	follows(fresh)
	assert.NotContains(t, web.Output(), "config refused")
	for _, w := range s.watchers {
		assert.NotContains(t, w.Output(), "document refused", w.Name)
	}

	// A document with the old key is not accepted any more.
	pem, err := os.ReadFile(s.in("old.key"))
	require.NoError(t, err)
	key, err := publish.ParsePrivateKey(pem)
	require.NoError(t, err)
	stored := filepath.Join(s.in("store"), publish.HeadKey)
	body, err := os.ReadFile(stored)
	require.NoError(t, err)
	document, err := publish.Decode(body)
	require.NoError(t, err)
	document.Version += 100
	forged, err := key.Seal(*document)
	require.NoError(t, err)
	for _, w := range s.watchers { // a web server that hears one of them polls the store rarely
		w.Kill()
	}
	require.NoError(t, os.WriteFile(stored, forged.Bytes, 0o600))
	require.Eventually(t, func() bool { return strings.Contains(web.Output(), "config refused") }, e2e.Timeout, 50*time.Millisecond)
	shown, err := os.ReadFile(s.in("out.txt"))
	require.NoError(t, err)
	assert.NotEqual(t, fmt.Sprint(document.Version), string(shown))
}
