package changes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTruncateIsHarmlessOnlyForMemoryTableThatExists(t *testing.T) {
	a := mysqld(t, "a")
	exec(t, a, "CREATE TABLE work.cache (id INT) ENGINE = MEMORY", "CREATE TABLE work.orders (id INT)", "CREATE TABLE work.gone (id INT)")
	for table, harmless := range map[string]bool{"cache": true, "orders": false, "gone": false} {
		before := executed(t, a)
		exec(t, a, "TRUNCATE TABLE `work`.`"+table+"`")
		truncated := executed(t, a).Minus(before)
		if table == "gone" {
			exec(t, a, "DROP TABLE work.gone")
		}
		what, err := NewReader(configOf(a)).Change(t.Context(), truncated)
		require.NoError(t, err)
		assert.Equal(t, harmless, what == "", "%s: %s", table, what)
	}
}
