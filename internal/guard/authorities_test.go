package guard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestGuardWritesAndReportsOnlyTheFilesOfCAs(t *testing.T) {
	dir, name := t.TempDir(), topology.AuthorityFile("[fd00::1]:3306")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "server-key.pem"), []byte("key"), 0o600))
	require.NoError(t, storeAuthorities(dir, map[string][]byte{name: []byte("a CA")}))
	for _, other := range []string{"server-key.pem", "failoverd-ca-/../server-key.pem"} {
		assert.ErrorContains(t, storeAuthorities(dir, map[string][]byte{other: nil}), "is not the name of a CA's file")
	}
	assert.Equal(t, map[string]string{name: api.AuthorityDigest([]byte("a CA"))}, digestAuthorities(dir))
}
