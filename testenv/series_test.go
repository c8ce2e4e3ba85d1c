package testenv

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCachedMySQLIsKeptWhenItCannotBeInspected(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("FAILOVERD_CACHE", cache)
	t.Setenv("PATH", t.TempDir()) // nothing can be fetched
	root := filepath.Join(cache, "conda-8.4")
	mysqld := filepath.Join(root, "bin", "mysqld")
	require.NoError(t, os.MkdirAll(filepath.Dir(mysqld), 0o755))
	require.NoError(t, os.WriteFile(mysqld, []byte("#!/bin/sh\nexit 1\n"), 0o755))
	_, err := FindSeries(t.Context(), "8.4", nil)
	assert.ErrorContains(t, err, "remove "+root)
	assert.FileExists(t, mysqld)
}
