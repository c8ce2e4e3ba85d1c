package enroll

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/pki"
)

func TestCertificateIsReplacedOnlyByOneThatFitsItsKey(t *testing.T) {
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	read := func(name string) string {
		content, err := os.ReadFile(path(name))
		require.NoError(t, err)
		return string(content)
	}
	require.NoError(t, pki.CreateCA(path("ca.crt"), path("ca.key")))
	for _, name := range []string{"own", "other"} {
		require.NoError(t, pki.Issue(path("ca.crt"), path("ca.key"), path(name+".crt"), path(name+".key"),
			pki.Request{Role: pki.RoleOperator, Name: name}))
	}
	require.NoError(t, os.WriteFile(path("host.crt"), []byte("the old one"), 0o644))

	for _, wrong := range []string{read("other.crt"), "no certificate"} {
		assert.Error(t, replaceCertificate(path("ca.crt"), path("host.crt"), path("own.key"), wrong))
		assert.Equal(t, "the old one", read("host.crt"))
	}
	require.NoError(t, replaceCertificate(path("ca.crt"), path("host.crt"), path("own.key"), read("own.crt")))
	assert.Equal(t, read("own.crt"), read("host.crt"))
	assert.NoFileExists(t, path("host.crt.new"))
}
