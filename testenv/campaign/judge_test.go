package campaign

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestCampaignRunReportsALostRow(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	l, err := newLoad(t.Context(), server, 1)
	require.NoError(t, err)
	var ids []string
	for range 3 {
		id, err := l.inserts.Send(t.Context(), db, ledger.Write{Client: "web1"})
		require.NoError(t, err)
		ids = append(ids, id)
	}
	_, err = l.deletions.Send(t.Context(), db, ledger.Write{ID: ids[0]})
	require.NoError(t, err)
	r := &run{load: l, scene: &Scene{Stage: &stage.Stage{Chain: &testenv.Chain{Servers: []*testenv.Server{server}}}}}
	require.NoError(t, r.judgeRows(t.Context(), server, nil))
	assert.Empty(t, r.record.Broken, "a row that a client deleted is not lost")

	require.NoError(t, server.Exec(t.Context(), "DELETE FROM shop."+l.ledgerTable()+" WHERE id = ?", ids[1]))
	require.NoError(t, r.judgeRows(t.Context(), server, nil))
	assert.Equal(t, []string{"1 acknowledged writes are lost: [" + ids[1] + "]"}, r.record.Broken)
}
