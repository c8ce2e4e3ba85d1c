package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDumpConfigAtRelativePathGetsAbsolutePaths(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	require.NoError(t, os.WriteFile("dump.yaml", []byte(`product: shop
server: {name: db4, addr: "127.0.0.1:3306"}
mysql: {user: dump, password: {file: password}, ca: mysql-ca.pem}
stores: [{name: one, url: "file:///srv/backups"}]
base: {dir: base, mysqld: ./mysqld}
drill: {dir: drill, mysqld: mysqld}
`), 0o600))
	c, err := LoadDump("dump.yaml")
	require.NoError(t, err)
	for name, path := range map[string]string{"mysql-ca.pem": c.MySQL.CA, "password": c.MySQL.Password.File, "base": c.Base.Dir,
		"drill": c.Drill.Dir, "mysqld": c.Base.Mysqld} {
		assert.Equal(t, filepath.Join(dir, name), path)
	}
	assert.Equal(t, "mysqld", c.Drill.Mysqld, "a name without a slash is a program on PATH")
}
