package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestErrorMessagesHaveRowValuesMasked(t *testing.T) {
	for _, c := range []struct {
		number        int
		message, want string
	}{
		{1062, "on table s.c; Duplicate entry 'jane' for key 'c.mail', Error_code: 1062",
			"on table s.c; Duplicate entry '?' for key 'c.mail', Error_code: 1062"},
		{1062, "Duplicate entry 'o'x' for key 'y\nz' for key 'c.mail'", "Duplicate entry '?' for key 'c.mail'"},
		{1062, "Duplicate entry 'cut of", "Duplicate entry '?"},
		{1062, "Doppelter Eintrag 'jane' für Schlüssel 'c.mail'", "Doppelter Eintrag '?"},
		{1366, `Incorrect string value: '\xFF ja' for column 'v' at row 1`, "Incorrect string value: '?' for column 'v' at row 1"},
		{1292, "Truncated incorrect DOUBLE value: 'jane'", "Truncated incorrect DOUBLE value: '?"},
		{1761, "table 'p', record 'jane' would lead to a duplicate entry in", "table 'p', record '?' would lead to a duplicate entry in"},
		{1525, "Incorrect file path value: '/srv/ssd/t.ibd'", "Incorrect file path value: '/srv/ssd/t.ibd'"},
		{1525, "Incorrect DATE value: 'Incorrect file path value: 'jane'", "Incorrect DATE value: '?"},
		{1526, "Table has no partition for value 4711", "Table has no partition for value ?"},
		{1146, "on query. Query: '/* a */ insert into t values (7, 'jane')'", "on query. Query: '/* a */ insert into t values …"},
		{1146, "Query: 'UPDATE t SET a = 7'", "Query: 'UPDATE t SET …"},
		{1133, "Query: 'GRANT INSERT ON a.* TO b'", "Query: 'GRANT INSERT ON a.* TO b'"},
		{1146, "Table 'shop.t' doesn't exist", "Table 'shop.t' doesn't exist"},
	} {
		assert.Equal(t, c.want, ErrorWithoutValues(c.number, c.message))
	}
}
