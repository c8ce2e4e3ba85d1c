package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPersistedExpiryMovesToTheStaticVariables(t *testing.T) {
	const (
		expiry = `"binlog_expire_logs_seconds":{"Value":"99","Metadata":{"Timestamp":1799533305334071}}`
		older  = `"binlog_expire_logs_seconds":{"Value":"5"}`
		other  = `"wait_timeout":{"Value":"7"}`
		static = `"back_log":{"Value":"8"}`
	)
	for name, c := range map[string]struct{ was, want string }{
		"alone": {`{"Version":2,"mysql_dynamic_variables":{` + expiry + `}}`, `{"Version":2,"mysql_static_variables":{` + expiry + `}}`},
		"over an older one": {
			`{"Version":2,"mysql_dynamic_variables":{` + expiry + "," + other + `},"mysql_static_variables":{` + older + "," + static + `}}`,
			`{"Version":2,"mysql_dynamic_variables":{` + other + `},"mysql_static_variables":{` + expiry + "," + static + `}}`},
		"before 8.0.29": {`{"Version":1,"mysql_server":{` + expiry + "," + other + `}}`,
			`{"Version":1,"mysql_server":{` + other + `,"mysql_server_static_options":{` + expiry + `}}}`},
		"no expiry":    {was: `{"Version": 2, "mysql_dynamic_variables": {` + other + `}}`},
		"half written": {was: `{"Version":2,"mysql_dynamic_variables":{` + expiry},
	} {
		dir := t.TempDir()
		require.NoError(t, AdvanceExpiry(dir), "there need be no file")
		path := filepath.Join(dir, PersistedFile)
		require.NoError(t, os.WriteFile(path, []byte(c.was), 0o600))
		assert.Equal(t, c.want != "", ExpiryIsLate(dir), name)
		require.NoError(t, AdvanceExpiry(dir), name)
		assert.False(t, ExpiryIsLate(dir), name)
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		if c.want == "" {
			assert.Equal(t, c.was, string(text), name)
		} else {
			assert.JSONEq(t, c.want, string(text), name)
		}
		files, _ := os.ReadDir(dir)
		assert.Len(t, files, 1, name)
	}
}
