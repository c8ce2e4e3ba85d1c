package conn_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestMain(m *testing.M) { os.Exit(mysqltest.Servers.Run(m)) }

//test:series
func TestPipelinedQueriesEachGetTheirOwnResult(t *testing.T) {
	a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	g := conn.Open(ctx, conn.Login{Addr: a.Addr(), Account: mysqltest.Accounts.Probe}, conn.ForReading)
	defer g.Close()
	lines := func(query string) []string {
		t.Helper()
		lines, err := g.Lines(ctx, "test", query)
		require.NoError(t, err)
		return lines
	}
	const count, none, two, denied, last = "SELECT @n := COALESCE(@n, 0) + 1", "SELECT 1 FROM DUAL WHERE 0", "SELECT 'a' UNION ALL SELECT 'b'",
		"SELECT 1 FROM mysql.db", "SELECT 'z'"
	g.Expect(two, none, count, denied, last)
	assert.Equal(t, []string{"a", "b"}, lines(two))
	assert.Equal(t, []string{"1"}, lines("SELECT @n"), "it was sent with the first")
	assert.Equal(t, []string{"1"}, lines(count), "and not again")
	assert.Equal(t, []string{"2"}, lines(count), "an answer is given once")
	assert.Empty(t, lines(none))
	_, err := g.Lines(ctx, "test", denied)
	assert.EqualValues(t, conn.CodeTableDenied, conn.ErrorNumber(err))
	assert.Equal(t, []string{"z"}, lines(last))

	other := conn.Open(ctx, conn.Login{Addr: a.Addr(), Account: mysqltest.Accounts.Probe}, conn.ForAnything)
	defer other.Close()
	_, err = other.Lines(ctx, "test", last+";"+last)
	assert.EqualValues(t, conn.CodeSyntax, conn.ErrorNumber(err), "other sessions take one statement at a time")
}
