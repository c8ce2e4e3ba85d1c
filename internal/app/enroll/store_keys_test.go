package enroll

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestServiceIsReloadedOnlyWhileItLacksAChangedKey(t *testing.T) {
	for service, files := range storeKeyFiles {
		secrets, runtime := t.TempDir(), t.TempDir()
		pattern := filepath.Join(secrets, files)
		key := strings.Replace(pattern, "*", "secret", 1)
		text, err := os.ReadFile("../../../deploy/" + string(service) + ".service")
		require.NoError(t, err)
		script := regexp.MustCompile(`(?m)^ExecReload=\+/bin/sh -c '([^']*)'$`).FindStringSubmatch(string(text))[1]
		script = strings.NewReplacer("$$", "$", "\\\n", " ", etcPath("secrets"), secrets, "/run/"+string(service), runtime).Replace(script)
		reload := func() {
			out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		age := func(path string, by time.Duration) {
			require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-by)))
		}

		reload()
		assert.False(t, hasChangedKeys(pattern, runtime), "the host has an IAM role")
		require.NoError(t, os.WriteFile(key, []byte("old"), 0o600))
		age(key, 2*time.Hour)
		age(secrets, 2*time.Hour)
		age(runtime, time.Hour)
		assert.False(t, hasChangedKeys(pattern, runtime), "the service began with this key")
		for _, value := range []string{"new", "old"} {
			require.NoError(t, os.WriteFile(key, []byte(value), 0o600))
			assert.True(t, hasChangedKeys(pattern, runtime), value)
			assert.False(t, hasChangedKeys(pattern, filepath.Join(runtime, "none")), "the service does not run")
			reload()
			assert.False(t, hasChangedKeys(pattern, runtime), "it was passed on")
		}
		copied, err := os.Stat(filepath.Join(runtime, filepath.Base(key)))
		require.NoError(t, err)
		assert.NotZero(t, copied.Mode()&0o004, "the copy is root's, in a directory that only the service can enter")
	}
}

func TestConfigCheckHasNoKeyThatTheServiceLacks(t *testing.T) {
	if os.Getenv("IS_THE_CHECK") != "" {
		assert.Empty(t, os.Getenv("AZURE_STORAGE_KEY")+os.Getenv("GOOGLE_APPLICATION_CREDENTIALS"))
		return
	}
	for _, name := range []string{"IS_THE_CHECK", "AZURE_STORAGE_KEY", "GOOGLE_APPLICATION_CREDENTIALS"} {
		t.Setenv(name, "set")
	}
	assert.NoError(t, runConfigCheck(t.Context(), "-test.run=^"+t.Name()+"$"))
	assert.ErrorContains(t, runConfigCheck(t.Context(), "-no-such-flag"), "/etc/failoverd/azblob.env")
}
