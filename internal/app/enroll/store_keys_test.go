package enroll

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestServiceIsReloadedOnlyWhileItLacksAChangedKey(t *testing.T) {
	secrets, credentials, runtime := t.TempDir(), t.TempDir(), t.TempDir()
	for _, step := range []struct {
		when, dir, name, content string
		reload                   bool
	}{
		{"the host has an IAM role", credentials, "s3-secret-key", "old", false},
		{"nothing has changed", secrets, "s3-secret-key", "old", false},
		{"the key is another service's", secrets, "aws-secret-key", "new", false},
		{"the key has changed", secrets, "s3-secret-key", "new", true},
		{"it was passed on", runtime, "s3-secret-key", "new", false},
		{"it was changed back", secrets, "s3-secret-key", "old", true},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(step.dir, step.name), []byte(step.content), 0o600))
		assert.Equal(t, step.reload, hasChangedKeys(secrets, credentials, runtime), step.when)
	}
	assert.False(t, hasChangedKeys(secrets, credentials, filepath.Join(runtime, "none")), "an earlier unit cannot be reloaded")
}
