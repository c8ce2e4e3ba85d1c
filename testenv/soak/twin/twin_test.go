package twin

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

func start(t *testing.T) *Twin {
	tw, err := New(t.Context(), Options())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, tw.Close()) })
	require.NoError(t, tw.Run(t.Context(), LoadZones...))
	return tw
}

func TestTwinNamesEachKindOfDifferenceAndNoOther(t *testing.T) {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	ctx, tw, other := t.Context(), start(t), start(t)
	differences := func() []string {
		found, err := tw.Differences(ctx, Asked{Server: other.server}, Data, Times, Settings)
		require.NoError(t, err)
		return found
	}
	a, b, abandoned := ledger.Write{ID: "a", Client: Buyer}, ledger.Write{ID: "b", Client: "web"}, ledger.Write{ID: "c", Client: Buyer}
	require.NoError(t, tw.Receive(ctx, ledger.Writes{a, abandoned}))
	require.NoError(t, tw.Receive(ctx, ledger.Writes{a, b}))
	require.NoError(t, other.Receive(ctx, ledger.Writes{b, a}))
	require.NoError(t, other.Run(ctx, "CREATE TABLE shop.own (id INT)", "CREATE TABLE shop.own (id INT)"))
	require.Empty(t, differences(), "the order of writes, their times and further tables do not count")

	app := testenv.Accounts.App
	for _, c := range []struct {
		question, change string
		back             []string
	}{
		{"invoices", "DELETE FROM shop.invoices WHERE id = 7", []string{Invoices}},
		{"order_lines", "UPDATE shop.order_lines SET cents = 500 WHERE n = 2", []string{"UPDATE shop.order_lines SET cents = 499 WHERE n = 2"}},
		{"SHOW CREATE TABLE shop.archive", "DROP INDEX k ON shop.archive", []string{"CREATE INDEX k ON shop.archive (k)"}},
		{"routines", "CREATE PROCEDURE shop.p () DO 1", []string{"DROP PROCEDURE shop.p"}},
		{"triggers", "CREATE TRIGGER shop.t AFTER DELETE ON shop.orders FOR EACH ROW DO 1", []string{"DROP TRIGGER shop.t"}},
		{"the grants of app", "ALTER USER app IDENTIFIED BY 'other'", []string{"ALTER USER app IDENTIFIED BY '" + app.Password + "'"}},
		{"the grants of app", "REVOKE DELETE ON shop.* FROM app", []string{"GRANT DELETE ON shop.* TO app"}},
		{"CONVERT_TZ", "DELETE FROM mysql.time_zone_name", LoadZones},
		{"SELECT 2 / 3", "SET GLOBAL div_precision_increment = 6", []string{"SET GLOBAL div_precision_increment = DEFAULT"}},
	} {
		require.NoError(t, other.Run(ctx, c.change))
		found := differences()
		require.Len(t, found, 1, c.change)
		assert.Contains(t, found[0], c.question)
		require.NoError(t, other.Run(ctx, c.back...))
	}
	require.NoError(t, tw.Configure(ctx, []string{"default_time_zone=+09:00"}))
	assert.Len(t, differences(), 2, "the two questions about local times")
}
