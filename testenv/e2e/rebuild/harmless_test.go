package rebuild

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Log rotation on all servers, and a MEMORY table after a restart: closed servers write transactions of their own, and
// no server leaves rotation for them.
func TestHarmlessErrantTransactionsCauseNoQuarantine(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Policy: []string{"rebuild: never"}}) // no clone may bring a server back
	ctx := t.Context()
	history := e2e.HistoryFromNow(t, s)
	master, slave := s.Master(ctx), s.Chain.At(testenv.Slave)
	require.NoError(t, master.ExecAll(ctx, "CREATE TABLE shop.sessions (id INT PRIMARY KEY) ENGINE = MEMORY",
		"INSERT INTO shop.sessions VALUES (1)"))
	all := e2e.Executed(t, master)
	require.NoError(t, s.Await(ctx, "the table at the slave", func(api.Product) bool { return e2e.Executed(t, slave).Contains(all) }))
	slave.Kill()
	require.NoError(t, slave.Start(ctx))
	for _, server := range s.Chain.Servers {
		if server == master {
			continue
		}
		require.NoError(t, server.ExecAll(ctx, "FLUSH PRIVILEGES", "flush /* by logrotate */ slow logs"))
	}
	var rows int
	require.NoError(t, slave.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM shop.sessions").Scan(&rows))
	for _, server := range s.Chain.Servers {
		var uuid string
		require.NoError(t, server.DB().QueryRowContext(ctx, "SELECT @@server_uuid").Scan(&uuid))
		own := e2e.Executed(t, server).OfServer(uuid)
		require.NoError(t, s.Await(ctx, "the GTIDs of "+server.Name+" at the master", func(api.Product) bool {
			return e2e.Executed(t, master).Contains(own)
		}))
		if server != master {
			assert.GreaterOrEqual(t, own.Minus(all).Count(), int64(2))
		}
	}
	e2e.AwaitHealthy(t, s)
	entries := history()
	quarantine := func(e journal.Entry) bool { return e.What == string(promote.Quarantine) }
	assert.False(t, slices.ContainsFunc(entries, quarantine), "%+v", entries)
	e2e.AssertNothingLost(t, s)
	require.NoError(t, master.Exec(ctx, "DROP TABLE shop.sessions"))
}

// A filter empties both a FLUSH and a row that a replica got from another server. Only the FLUSH is in its origin's log.
func TestRowThatABinlogFilterHidesIsNotHarmless(t *testing.T) {
	b := e2e.On(t, e2e.Borrow(t, stage.Options{}))
	checkFilteredRowNeedsConsent(t, b.Stage, "INSERT INTO shop.hidden VALUES (1)")

	b.Insist("server", "rebuild", b.Product, b.Chain.At(testenv.Slave).Name, "--yes", "--accept-data-loss")
	b.Do(b.Chain.At(testenv.Candidate).Renew)
	b.SQL(b.MasterNow(), "DROP TABLE shop.hidden")
}

func TestFilteredRowAfterALoggedChangeNeedsConsent(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{})
	e2e.Spend(s) // as the last test of this shape, it leaves two servers with the row
	checkFilteredRowNeedsConsent(t, s, "CREATE DATABASE other", "INSERT INTO shop.hidden VALUES (1)")
}

// checkFilteredRowNeedsConsent leaves the errant statements only at a replica that logs nothing but the schema "other".
func checkFilteredRowNeedsConsent(t *testing.T, s *stage.Stage, errant ...string) {
	ctx := t.Context()
	history := e2e.HistoryFromNow(t, s)
	master, candidate, slave := s.Master(ctx), s.Chain.At(testenv.Candidate), s.Chain.At(testenv.Slave)
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.hidden (id INT PRIMARY KEY)"))
	slave.Kill()
	require.NoError(t, slave.Configure("binlog_do_db=other"))
	require.NoError(t, slave.Start(ctx))
	awaitAt := func(at, from *testenv.Server) {
		all := e2e.Executed(t, from)
		require.NoError(t, s.Await(ctx, at.Name+" to catch up", func(api.Product) bool { return e2e.Executed(t, at).Contains(all) }))
	}
	quarantined := func(p api.Product) bool {
		return slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing == topology.Quarantined })
	}
	awaitAt(slave, master)
	require.NoError(t, candidate.Exec(ctx, "FLUSH PRIVILEGES"))
	awaitAt(master, candidate)
	for _, entry := range history() {
		require.NotEqual(t, string(promote.Quarantine), entry.What, "a FLUSH is harmless")
	}

	setMode := func(mode string) {
		e2e.Succeed(t, s, "mode", s.Product, mode)
	}
	setMode("observe") // the row's origin must die unread
	require.NoError(t, candidate.Exec(ctx, "SET GLOBAL super_read_only = OFF"))
	require.NoError(t, candidate.ExecAll(ctx, errant...))
	awaitAt(slave, candidate)
	withRow := e2e.Executed(t, candidate)
	candidate.Kill()
	setMode("auto")
	burned := func() bool { return e2e.Executed(t, master).Contains(withRow) }
	require.NoError(t, s.Await(ctx, "a verdict on the row", func(p api.Product) bool { return quarantined(p) || burned() }))
	assert.False(t, burned(), "an empty transaction at the master hides the difference")
	code, out, errs := e2e.Command(t, s, "server", "rebuild", s.Product, slave.Name, "--yes")
	assert.Equal(t, e2e.ExitRefused, code, out)
	assert.Contains(t, e2e.Unwrapped(errs), "may lack their rows")

	slave.Kill()
	require.NoError(t, slave.Configure())
	require.NoError(t, slave.Start(ctx))
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		_, _, errs := e2e.Command(t, s, "server", "rebuild", s.Product, slave.Name, "--dry-run")
		assert.Contains(c, e2e.Unwrapped(errs), "its binary log had a filter")
	}, e2e.Timeout, 200*time.Millisecond, "removing the filter does not bring the row into the log")
}
