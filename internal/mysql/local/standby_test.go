package local

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
)

func TestLoadedCopyKeepsItsDataDirectoryAndNeedsNoPluginOfTheVendor(t *testing.T) {
	here := variables.Profile{Variables: map[string]string{"innodb_page_size": "16384", "time_zone": "SYSTEM", "sql_mode": ""}}
	peer := variables.Profile{Plugins: map[string]string{"vendor": "vendor.so"},
		Variables: map[string]string{"innodb_page_size": "8192", "time_zone": "UTC", "sql_mode": "ANSI", "vendor_mode": "ON"}}
	none := func(string) bool { return false }
	got, notes, err := WithoutClone(peer, here, none)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"time_zone": "+00:00", "sql_mode": "ANSI"}, got.Variables)
	assert.Empty(t, got.Plugins)
	assert.Len(t, notes, 1)
	peer.Variables["lower_case_table_names"] = "1"
	_, _, err = WithoutClone(peer, here, none)
	assert.Error(t, err)
}

func TestEventsDoNotRunWhileAReadOnlyServerIsChanged(t *testing.T) {
	mysqld, s := unprepared(t)
	ctx := t.Context()
	require.NoError(t, mysqld.ExecAll(ctx, "SET GLOBAL read_only = OFF", "CREATE TABLE shop.ticks (id SERIAL)",
		"CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND STARTS NOW() + INTERVAL 1 SECOND DO INSERT INTO shop.ticks VALUES ()",
		"SET GLOBAL super_read_only = ON"))
	state := func() (text string) {
		require.NoError(t, mysqld.DB().QueryRowContext(ctx,
			"SELECT CONCAT_WS(' ', COUNT(*), @@super_read_only, @@event_scheduler) FROM shop.ticks").Scan(&text))
		return text
	}
	before := state()

	require.NoError(t, s.ExecUnlogged(ctx, []string{"DO SLEEP(2.5)"}))

	assert.Equal(t, before, state())
	assert.Contains(t, before, " 1 ON")
}
