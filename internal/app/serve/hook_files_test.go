package serve

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWatcherNameInAHookArgumentIsNoDifference(t *testing.T) {
	cfg := fullConfig(t)
	at := func(id, argument string) map[string]string {
		cfg.ID, cfg.Hooks[0].Command[1] = id, argument
		return describeSettings(cfg, "", hookFiles{}, "db", "db-2", "w3").Digests
	}
	assert.Equal(t, at("db", "db"), at("db-2", "db-2"))
	assert.Equal(t, at("db", "--from=db.example"), at("w3", "--from=w3.example"))
	assert.Equal(t, at("db", "hook_db_1.log"), at("w3", "hook_w3_1.log"))
	assert.Equal(t, at("db", "w3"), at("w3", "w3"))
	assert.NotEqual(t, at("db", "--from=db"), at("w3", "--to=w3"))
	assert.NotEqual(t, at("db", "db0"), at("w3", "w30"))
}

func TestScriptIsReadOnlyWhenItHasChanged(t *testing.T) {
	files, path, then := hookFiles{}, filepath.Join(t.TempDir(), "hook"), time.Now().Add(-time.Hour)
	after := func(content string, at time.Time) string {
		require.NoError(t, os.WriteFile(path, []byte("#!"+content), 0o700))
		require.NoError(t, os.Chtimes(path, at, at))
		return files.script(path).interpreter
	}
	assert.Equal(t, "a", after("a", then))
	assert.Equal(t, "a", after("b", then), "it looks the same, and is not read")
	assert.Equal(t, "cc", after("cc", then), "another size")
	require.NoError(t, os.Rename(path, path+".old"))
	assert.Equal(t, "dd", after("dd", then), "another file")
	assert.Equal(t, "ee", after("ee", then.Add(time.Second)), "another time")
}
