package soak

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestSoakRoundReportsALostRow(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	l := &load{pools: map[string]*sql.DB{server.Name: db}}
	for range 2 {
		require.NoError(t, l.insert(t.Context(), web, server.Name, patient))
	}
	r := &round{deployment: &deployment{load: l, eras: []*era{{}}, observer: &observer{claims: claims{{at: second(0), protected: true}}}}}
	require.NoError(t, r.checkLedgerAt(t.Context(), server))
	assert.Empty(t, r.Findings)

	require.NoError(t, server.Exec(t.Context(), "DELETE FROM shop.ledger LIMIT 1"))
	require.NoError(t, r.checkLedgerAt(t.Context(), server))
	require.Len(t, r.Findings, 1)
	assert.Contains(t, r.Findings[0].Text, "1 writes are lost that were acknowledged while status said protected")
}
