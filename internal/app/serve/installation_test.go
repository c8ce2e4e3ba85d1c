package serve

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
)

func TestInstallationGivesItsOwnCAAndKnowsIfMySQLHasAnother(t *testing.T) {
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	require.NoError(t, pki.CreateCA(path("ca.crt"), path("ca.key")))
	require.NoError(t, pki.CreateIssuer(path("ca.crt"), path("ca.key"), path("issuer.crt"), path("issuer.key")))
	ca, err := os.ReadFile(path("ca.crt"))
	require.NoError(t, err)
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	p := &Service{key: key, cfg: config.Config{TLS: config.TLS{CA: path("ca.crt")}}}
	p.cfg.Enroll.Issuer.Cert, p.cfg.Enroll.Issuer.Key = path("issuer.crt"), path("issuer.key")
	require.NoError(t, os.WriteFile(path("mysql-ca.crt"), ca, 0o600))
	for mysqlCA, other := range map[string]bool{"": false, path("ca.crt"): false, path("mysql-ca.crt"): true} {
		p.cfg.MySQL.CA = mysqlCA
		got, err := p.readInstallation()
		require.NoError(t, err)
		assert.Equal(t, ca, got.CA())
		assert.Equal(t, other, got.VerifiesWithOtherCA(), mysqlCA)
	}
}
