package checksum

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/verify"
)

// A key that did not find its row would find none at both servers, and so hide a difference.
func TestEveryKeyFindsItsRowAndChunksCoverTheTable(t *testing.T) {
	l := newLab(t)
	s, ctx := l.open(l.master), t.Context()
	for i, c := range []struct{ column, key, values string }{
		{"BIGINT UNSIGNED", "h, n", "(0), (18446744073709551614), (18446744073709551615)"},
		{"INT(5) ZEROFILL", "n DESC, h", "(0), (8), (10)"},
		{"DECIMAL(40,10)", "h DESC, n", "(-1), (100000000000000000000.0000000001), (100000000000000000000.0000000002)"},
		{"FLOAT", "h, n", "(0.1), (16777216), (16777218)"},
		{"FLOAT(7,2)", "h, n", "(0.1), (0.11), (-5.55)"},
		{"DOUBLE", "h, n", "(0.1), (1e300), (0.10000000000000002)"},
		{"BIT(64)", "h, n", "(0), (5), (18446744073709551615)"},
		{"ENUM('z', '1', 'a')", "h, n", "('wrong'), ('z'), ('a')"},
		{"SET('z', 'a')", "h, n", "(''), ('a'), ('z,a')"},
		{"YEAR", "h, n", "(0), (2000), (1901)"},
		{"DATE", "h, n", "('0000-00-00'), ('2020-02-31'), ('2020-00-01')"},
		{"TIME(6)", "h, n", "('-838:00:00'), ('00:00:00.000001'), ('100:00:00')"},
		{"TIMESTAMP(3)", "h, n", "('0000-00-00'), ('2020-10-25 02:30:00.001'), ('2020-10-25 02:30:00')"},
		{"VARCHAR(9)", "h, n", `(''), ('B''\\?'), ('ä😀 ')`},
		{"CHAR(9)", "h, n", `(''), ('a '), ('a\t')`},
		{"CHAR(9) COLLATE latin1_german2_ci", "n, h", "('ä'), ('af'), ('Ad')"},
		{"VARCHAR(9) CHARSET utf16", "h, n", "(''), ('a'), ('😀')"},
		{"BINARY(3)", "h, n", "(''), (X'FF'), (X'0027')"},
		{"VARBINARY(3)", "h, n", "(''), (X'00'), (X'0000')"},
		{"TEXT", "h(2), n", "('abc'), ('B'), ('aaz')"},
	} {
		name := fmt.Sprint("t", i)
		l.at(l.master, fmt.Sprintf("CREATE TABLE v.%s (h %s, n INT DEFAULT 1, PRIMARY KEY (%s))", name, c.column, c.key),
			fmt.Sprintf("INSERT INTO v.%s (h) VALUES %s", name, c.values), fmt.Sprintf("INSERT INTO v.%s SELECT h, 2 FROM v.%[1]s", name))
		table := l.table(s, name)
		rows, err := s.Rows(ctx, table, verify.Range{}, 100)
		require.NoError(t, err, c.column)
		require.Len(t, rows, 6, c.column)
		var after verify.Key
		for _, row := range rows {
			want := verify.Sum{Rows: 1, Hash: row.Hash}
			one, err := s.Row(ctx, table, row.Key)
			require.NoError(t, err, c.column)
			assert.Equal(t, want, one, "%s: the row %s", c.column, row.Key)
			bound, err := s.Bound(ctx, table, after, 1)
			require.NoError(t, err, c.column)
			assert.Equal(t, row.Key.String(), bound.String(), c.column)
			chunk, err := s.Sum(ctx, table, verify.Range{After: after, UpTo: row.Key}, 100)
			require.NoError(t, err, c.column)
			assert.Equal(t, want, chunk, "%s: the chunk up to %s", c.column, row.Key)
			after = row.Key
		}
	}
}
