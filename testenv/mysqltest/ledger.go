package mysqltest

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// LedgerServer starts one writable server, db1, with an empty shop.ledger. It returns the application's connections to it too.
func LedgerServer(t *testing.T) (*testenv.Server, *sql.DB) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a real MySQL server")
	}
	c, err := testenv.NewChain(t.Context(), testenv.Options{Servers: testenv.DefaultServers()[:1], Bare: true, Relaxed: true})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	server := c.Servers[0]
	require.NoError(t, server.Exec(t.Context(), "SET GLOBAL read_only = OFF"))
	require.NoError(t, server.Exec(t.Context(), ledger.CreateTable))
	db, err := c.Open("web", server.Name, testenv.Accounts.App, testenv.Database)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, db.Close()) })
	return server, db
}
