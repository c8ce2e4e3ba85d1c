package load

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

func TestLockAllowsOneRestorePerServer(t *testing.T) {
	_, target := loadtest.Servers(t)
	cfg := mysql.Config{Addr: target.Addr(), Account: loadtest.Loader}
	for range 2 {
		release, err := Lock(t.Context(), cfg)
		require.NoError(t, err)
		assert.Equal(t, []string{"0"}, loadtest.Words(t, target, "SELECT GET_LOCK('failoverd_restore', 0)"), "no other gets it")
		release()
	}
}
