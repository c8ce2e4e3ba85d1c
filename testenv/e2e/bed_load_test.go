package e2e

import (
	"database/sql"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestAckedWriteCheckReportsALostRow(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	l := &Load{Pools: map[*testenv.Server]*sql.DB{server: db}}
	require.NoError(t, errors.Join(l.Insert(t.Context(), server), l.Insert(t.Context(), server)))
	require.NoError(t, HasAll(server, l.Acked())(t.Context()))
	require.NoError(t, server.Exec(t.Context(), "DELETE FROM shop.ledger LIMIT 1"))
	require.EqualError(t, HasAll(server, l.Acked())(t.Context()), "db1 lacks 1 of 2 acknowledged writes")
}
