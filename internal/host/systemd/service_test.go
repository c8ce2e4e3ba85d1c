package systemd

import (
	"context"
	"fmt"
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
	assert.Equal(t, []string{"--quiet", "--wait", "--collect", "--unit=try.service", "--setenv=FAILOVERD_TRIAL_OF=web",
		"--property=StandardOutput=file:/d/1", "--property=StandardError=file:/d/2",
		"--property=User=failoverd", "--property=LoadCredential=aws:/etc/aws", "--property=Environment=KEYS=/run/credentials/try.service/aws",
		"--property=ReadWritePaths=/etc/shop", "--property=RuntimeDirectoryPreserve=yes",
		"--", "failoverd", "follow", "--config", "/etc/other.yaml", "--noop"}, s.systemdRunArgs("try.service", "/d", []string{"--noop"}))
}

func TestEnvironmentFileIsParsedAsSystemdDoes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "guard.env")
	require.NoError(t, os.WriteFile(path, []byte("# A=comment\nA = w1:7480,\\\nw2:7480\r\n\nB=\"/a b\"\nC='c'\nD=\n"), 0o600))
	env, err := ReadEnvironmentFile(path)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"A": "w1:7480,w2:7480", "B": "/a b", "C": "c", "D": ""}, env)
}

func TestInterruptedTrialStopsOnlyItsTransientUnit(t *testing.T) {
	dir := t.TempDir()
	outputParent = dir
	t.Setenv("PATH", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "systemd-run"), []byte("#!/bin/sh\nexit 3\n"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\necho \"$@\" >>\"$0.calls\"\n"), 0o755))
	web, calls := Service{Name: "web"}, filepath.Join(dir, "systemctl.calls")

	code, err := web.Try(t.Context(), nil, nil, nil)
	require.NoError(t, err)
	assert.Equal(t, 3, code)
	assert.NoFileExists(t, calls, "a trial that has ended needs no stop")

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = web.Try(interrupted, nil, nil, nil)
	assert.ErrorIs(t, err, context.Canceled)
	called, err := os.ReadFile(calls)
	require.NoError(t, err)
	assert.Equal(t, fmt.Sprintf("stop --no-block web-check-%d.service\n", os.Getpid()), string(called))
}
