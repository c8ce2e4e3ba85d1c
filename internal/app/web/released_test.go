package web

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/released"
)

func TestEnrollmentOfTheFifthReleaseIsRecalled(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, released.Fifth.Unpack(dir))
	text, err := os.ReadFile(filepath.Join(dir, "certificates", "web.token"))
	require.NoError(t, err)
	token, err := api.ParseToken(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	m := recall(filepath.Join(dir, "sidecar"), token, hclog.NewNullLogger())
	assert.Len(t, m.Watchers, 3)
	assert.Contains(t, m.PublicKeys, "PUBLIC KEY")
}
