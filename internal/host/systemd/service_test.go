package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTransientUnitGetsSettingsOfServiceAndDropIns(t *testing.T) {
	s, err := parseUnit("web", []byte(`# /usr/lib/systemd/system/web.service
[Unit]
After=network.target
[Service]
Type=notify
ExecStart=failoverd follow
Restart=always
User=failoverd
LoadCredential=aws:/etc/aws
Environment=KEYS=/run/credentials/%n/aws

# /etc/systemd/system/web.service.d/override.conf
[Service]
ExecStart=
ExecStart=failoverd follow \
  --config /etc/other.yaml
ReadWritePaths=/etc/shop
`))
	require.NoError(t, err)
	assert.Equal(t, []string{"--quiet", "--pipe", "--wait", "--collect", "--unit=try.service", "--setenv=FAILOVERD_TRIAL_OF=web",
		"--property=User=failoverd", "--property=LoadCredential=aws:/etc/aws", "--property=Environment=KEYS=/run/credentials/try.service/aws",
		"--property=ReadWritePaths=/etc/shop", "--property=RuntimeDirectoryPreserve=yes",
		"--", "failoverd", "follow", "--config", "/etc/other.yaml", "--noop"}, s.systemdRunArgs("try.service", []string{"--noop"}))
}

func TestEnvironmentFileIsParsedAsSystemdDoes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "guard.env")
	require.NoError(t, os.WriteFile(path, []byte("# A=comment\nA = w1:7480,\\\nw2:7480\r\n\nB=\"/a b\"\nC='c'\nD=\n"), 0o600))
	env, err := ReadEnvironmentFile(path)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"A": "w1:7480,w2:7480", "B": "/a b", "C": "c", "D": ""}, env)
}
