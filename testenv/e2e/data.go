package e2e

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Ledgers returns the writes that each web server has tried so far, with their outcomes.
func Ledgers(t *testing.T, s *stage.Stage) []ledger.Writes {
	t.Helper()
	var out []ledger.Writes
	for _, w := range s.Webs {
		writes, err := ledger.ReadFile(w.Ledger)
		require.NoError(t, err)
		out = append(out, writes)
	}
	return out
}

// AssertNothingLost checks that the master has every acknowledged write and none that was refused, and what it has inherited.
func AssertNothingLost(t *testing.T, s *stage.Stage) {
	t.Helper()
	all := Ledgers(t, s)
	master := s.Master(t.Context())
	j, err := ledger.JudgeServer(t.Context(), master, all...)
	require.NoError(t, err)
	AssertInherited(t, s, master)
	assert.Empty(t, j.Lost, "acknowledged writes that are not there")
	assert.Empty(t, j.Phantom, "refused writes that are there")
	t.Logf("%d acknowledged, %d failed, %d unknown", j.Acked, j.Failed, j.Unknown)
}

// ExecWithoutBinlog runs a statement that is not replicated. On a read-only server it lifts super_read_only meanwhile.
func ExecWithoutBinlog(ctx context.Context, server *testenv.Server, readOnly bool, statement string) error {
	if readOnly {
		return Session(ctx, server, "SET GLOBAL super_read_only=0", "SET sql_log_bin=0", statement, "SET GLOBAL super_read_only=1")
	}
	return Session(ctx, server, "SET sql_log_bin=0", statement)
}

// Executed returns the server's gtid_executed.
func Executed(t *testing.T, server *testenv.Server) gtidset.Set {
	t.Helper()
	text, err := server.Executed(t.Context())
	require.NoError(t, err)
	set, err := gtidset.Parse(text)
	require.NoError(t, err)
	return set
}

// AssertSameData checks that all servers have the same transactions and rows. It blocks writes meanwhile.
func AssertSameData(t *testing.T, s *stage.Stage) {
	t.Helper()
	ctx := t.Context()
	master := s.Master(ctx)
	conn, err := master.DB().Conn(ctx)
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.ExecContext(ctx, "FLUSH TABLES WITH READ LOCK")
	require.NoError(t, err)
	all := Executed(t, master)
	for _, server := range s.Chain.Servers {
		var late int
		require.NoError(t, server.DB().QueryRowContext(ctx, "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 20)", all.String()).Scan(&late))
		require.Zero(t, late, server.Name)
		assert.Equal(t, all.String(), Executed(t, server).String(), server.Name)
		assert.NoError(t, ledger.SameData(ctx, master, server, "shop.ledger"))
		AssertInherited(t, s, server)
	}
	_, err = conn.ExecContext(ctx, "UNLOCK TABLES")
	require.NoError(t, err)
}
