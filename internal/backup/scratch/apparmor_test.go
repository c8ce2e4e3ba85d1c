package scratch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAppArmorHintNamesProfileThatConfinesMysqld(t *testing.T) {
	dir := t.TempDir()
	assert.Empty(t, appArmorHint(dir, "/usr/sbin/mysqld", "/srv/drill"))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "usr.sbin.mysqld"), nil, 0o600))
	said := appArmorHint(dir, "/usr/sbin/mysqld", "/srv/drill/failoverd-drill-123/server")
	assert.Contains(t, said, `"/srv/drill/** rwk,"`)
	assert.Contains(t, said, "local/usr.sbin.mysqld")
	assert.Empty(t, appArmorHint(dir, "/usr/sbin/mysqld", "/var/lib/mysql/drill"), "the profile allows that")
	assert.Empty(t, appArmorHint(dir, "/opt/mysql/bin/mysqld", "/srv/drill"))
}
