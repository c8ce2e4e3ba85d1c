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
