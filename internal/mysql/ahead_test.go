package mysql

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestQueriesThatWereSentAheadEachGetTheirOwnAnswer(t *testing.T) {
	a, ctx := chain(t).Server("a"), t.Context()
	g := visit(ctx, Config{Addr: a.Addr(), Account: credentials.Probe}, examines)
	defer g.leave()
	lines := func(query string) []string {
		t.Helper()
		lines, err := g.lines(ctx, "test", query)
		require.NoError(t, err)
		return lines
	}
	const count, none, two, denied, last = "SELECT @n := COALESCE(@n, 0) + 1", "SELECT 1 FROM DUAL WHERE 0", "SELECT 'a' UNION ALL SELECT 'b'", "SELECT 1 FROM mysql.db", "SELECT 'z'"
	g.session.expect(two, none, count, denied, last)
	assert.Equal(t, []string{"a", "b"}, lines(two))
	assert.Equal(t, []string{"1"}, lines("SELECT @n"), "it was sent with the first")
	assert.Equal(t, []string{"1"}, lines(count), "and not again")
	assert.Equal(t, []string{"2"}, lines(count), "an answer is given once")
	assert.Empty(t, lines(none))
	_, err := g.lines(ctx, "test", denied)
	assert.EqualValues(t, errTableDenied, serverNumber(err))
	assert.Equal(t, []string{"z"}, lines(last))

	other := visit(ctx, Config{Addr: a.Addr(), Account: credentials.Probe}, stays)
	defer other.leave()
	_, err = other.lines(ctx, "test", last+";"+last)
	assert.EqualValues(t, errSyntax, serverNumber(err), "other sessions take one statement at a time")
}
