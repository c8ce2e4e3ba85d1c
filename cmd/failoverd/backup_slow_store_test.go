package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/test/released"
)

func TestBackupCommandsSkipFrozenStore(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	synctest.Test(t, func(t *testing.T) {
		service := memnet.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
		dir := t.TempDir()
		require.NoError(t, released.Third.Unpack(dir))
		const frozen = "s3://bucket/shop"
		working := "file://" + filepath.Join(dir, "copies", "store")
		store, err := storeurl.Open(t.Context(), working, s3.Options{})
		require.NoError(t, err)
		require.NoError(t, snapshot.WritePolicy(t.Context(), store, "shop", snapshot.Policy{Retention: &snapshot.Retention{All: time.Second}}))
		stores := fmt.Sprintf(" shop --store %s?region=us-east-1&endpoint=%s&pathStyle=true --store %s", frozen, service.URL, working)

		code, out, errs := newShell(t).run("backup prune" + stores)
		assert.Equal(t, cli.ExitFailed, code)
		assert.Contains(t, errs, "warning: store "+frozen+" is left out")
		assert.Contains(t, errs, "no backup expires", "the frozen store's policy may keep more")
		assert.Contains(t, out, "store "+working+": removed 0 snapshots")
	})
}
