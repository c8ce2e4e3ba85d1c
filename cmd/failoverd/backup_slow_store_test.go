package main

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/released"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

func TestBackupCommandsSkipFrozenStore(t *testing.T) {
	service, err := s3mock.NewFake(t.Context())
	require.NoError(t, err)
	defer service.Close()
	service.Delay(time.Hour)
	t.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)
	dir := t.TempDir()
	require.NoError(t, released.Third.Unpack(dir))
	frozen, working := "s3://"+service.Bucket+"/shop", "file://"+filepath.Join(dir, "copies", "store")
	store, err := storeurl.Open(t.Context(), working, s3.Options{})
	require.NoError(t, err)
	require.NoError(t, snapshot.WritePolicy(t.Context(), store, "shop", snapshot.Policy{Retention: &snapshot.Retention{All: time.Second}}))
	stores := fmt.Sprintf(" shop --store %s?region=%s&endpoint=%s&pathStyle=true --store %s", frozen, service.Region, service.Endpoint,
		working)

	code, out, errs := newShell(t).run("backup prune" + stores)
	assert.Equal(t, cli.ExitFailed, code)
	assert.Contains(t, errs, "warning: store "+frozen+" is left out")
	assert.Contains(t, errs, "no backup expires", "the frozen store's policy may keep more")
	assert.Contains(t, out, "store "+working+": removed 0 snapshots")
}
