package stage

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestStageScriptReportsALostRow(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	file, err := os.Create(filepath.Join(t.TempDir(), "ledger.jsonl"))
	require.NoError(t, err)
	defer file.Close()
	writer := ledger.Writer{File: file}
	for range 2 {
		_, err := writer.Send(t.Context(), db, ledger.Write{Client: "web1"})
		require.NoError(t, err)
	}
	s := &Stage{Chain: &testenv.Chain{Servers: []*testenv.Server{server}}, Webs: []*Web{{Ledger: file.Name()}}}
	judge := func() Result {
		r := Result{To: server.Name}
		require.NoError(t, s.judgeWrites(t.Context(), &r, time.Now()))
		return r
	}
	assert.Equal(t, Result{To: "db1", WritesAcked: 2}, judge())

	require.NoError(t, server.Exec(t.Context(), "DELETE FROM shop.ledger LIMIT 1"))
	assert.Equal(t, Result{To: "db1", WritesAcked: 2, WritesLost: 1, Broken: []string{"1 acknowledged writes are lost"}}, judge())
}
