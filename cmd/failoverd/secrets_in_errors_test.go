package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
)

// planted is in each secret. It has the length and the letters of a token's.
const planted = "PLANTEDSECRETABCDEFGHIJKLM"

// shapedSecrets can be told from other text, wherever they are put.
var shapedSecrets = []string{
	api.Token{Roles: []journal.HostRole{journal.WebHost}, Endpoints: []string{"w1:7480", "w2:7480"}, Pin: api.Pin(nil),
		Secret: planted}.Text(),
	"AGE-SECRET-KEY-1" + planted,
	"-----BEGIN PRIVATE KEY-----\nAAAA" + planted + "\n-----END PRIVATE KEY-----",
	"mysql://root:" + planted + "@",
	"AccountKey=" + planted,
}

// assertNotRepeated runs a command that must fail. SECRET stands for the secret in its line and in env.
func assertNotRepeated(t *testing.T, s *shell, line, secret string, env ...string) {
	t.Helper()
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "SECRET", secret)
	}
	lookUp := func(name string) string {
		if len(env) > 0 && name == env[0] {
			return secret
		}
		return s.env[name]
	}
	var out bytes.Buffer
	code := run(t.Context(), cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out, Env: lookUp, Now: s.backend.Now,
		RetryFor: time.Millisecond, Stretch: stretch()}, args)
	assert.NotZero(t, code, line)
	assert.NotContains(t, strings.ToUpper(out.String()), planted[:12], "%s %s", env, line)
}

func TestNoErrorRepeatsASecretThatIsInTheWrongPlace(t *testing.T) {
	s := newShell(t)
	for _, secret := range shapedSecrets {
		for _, line := range []string{"SECRET", "status SECRET", "status shop SECRET", "check SECRET", "check state SECRET", "token SECRET",
			"status --output SECRET", "history shop -n SECRET", "server rebuild shop SECRET", "apply -f SECRET", "mode shop SECRET"} {
			assertNotRepeated(t, s, line, secret)
		}
	}
}

func TestNoErrorRepeatsASecretInPlaceOfItsFile(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	s := newShell(t)
	for _, secret := range append([]string{planted, "a/" + planted + "=", "/" + planted}, shapedSecrets...) {
		for _, line := range []string{"status --cert SECRET --key SECRET", "status --ca SECRET", "serve --config SECRET", "status -pSECRET",
			"follow --config SECRET", "backup ls shop -c SECRET", "notify add x --url-file SECRET", "notify add x --url-file - SECRET"} {
			assertNotRepeated(t, s, line, secret)
		}
		assertNotRepeated(t, s, "status", secret, "FAILOVERD_CA")
		for _, source := range []string{"file", "env", "credential"} {
			path := filepath.Join(t.TempDir(), "dump.yaml")
			text := "product: shop\nserver: {name: db4, addr: '127.0.0.1:1'}\nstores: [{name: main, url: 'file://" + filepath.Dir(path) + "'}]\n" +
				"mysql: {user: dump, password: {" + source + ": '" + secret + "'}}\n"
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			assertNotRepeated(t, s, "backup run -c "+path, secret)
		}
	}
}
