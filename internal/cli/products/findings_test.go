package products

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
)

func TestDoctorPrintsEachFindingOnceWithItsServers(t *testing.T) {
	finding := func(level, product, server, check, found, fix string) api.Finding {
		sent, err := json.Marshal(api.Finding{Level: level, Product: product, Server: server, Check: check, Found: found,
			Text: found + ": it matters", Fix: fix})
		require.NoError(t, err)
		var received api.Finding // as it comes from a watcher
		require.NoError(t, json.Unmarshal(sent, &received))
		return received
	}
	var out strings.Builder
	c := Commands{&cli.Kit{}}
	c.Out = &out
	c.printDoctorReport([]api.Finding{
		finding(api.LevelWarn, "shop", "db1", "sync-binlog", "sync_binlog = 0", "SET PERSIST sync_binlog = 1"),
		finding(api.LevelError, "shop", "db1", "errant", "a:1", "rebuild db1"),
		finding(api.LevelWarn, "shop", "db2", "sync-binlog", "sync_binlog = 0", "SET PERSIST sync_binlog = 1"),
		finding(api.LevelError, "shop", "db2", "errant", "b:1", "rebuild db2"),
		finding(api.LevelOK, "shop", "db3", "errant", "none", ""),
		finding(api.LevelWarn, "wiki", "db1", "sync-binlog", "sync_binlog = 9", "SET PERSIST sync_binlog = 1"),
	}, false)
	assert.Equal(t, `error shop db1, db2  errant
      at db1: a:1
      at db2: b:1
      why: it matters
      repair at db1: rebuild db1
      repair at db2: rebuild db2
warn  2 products  sync-binlog
      at: shop db1, db2; wiki db1
      at shop db1, db2: sync_binlog = 0
      at wiki db1: sync_binlog = 9
      why: it matters
      repair: SET PERSIST sync_binlog = 1
4 servers: 1 error, 1 warning; 1 check passed
`, out.String())
}
