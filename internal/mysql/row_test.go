package mysql

import (
	"context"
	"database/sql/driver"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
)

// fixedRows answers every query with the same rows.
type fixedRows struct{ rows [][]driver.Value }

func (f *fixedRows) QueryContext(context.Context, string, []driver.NamedValue) (driver.Rows, error) {
	return f, nil
}
func (f *fixedRows) Close() error { return nil }

func (f *fixedRows) Columns() []string {
	if len(f.rows) == 0 {
		return nil
	}
	return make([]string, len(f.rows[0]))
}

func (f *fixedRows) Next(into []driver.Value) error {
	if len(f.rows) == 0 {
		return io.EOF
	}
	copy(into, f.rows[0])
	return nil
}

func TestRowScannerParsesValuesOrNamesTheBadColumn(t *testing.T) {
	read := func(rows ...[]driver.Value) (text string, n int64, err error) {
		err = readRow(t.Context(), &fixedRows{rows}, "", func(r *rowScanner) error {
			text, n = r.text(), r.integer()
			return nil
		})
		return text, n, err
	}
	for _, number := range []driver.Value{int64(4294967295), uint64(4294967295), 4294967295.0, []byte("4294967295.000")} {
		text, n, err := read([]driver.Value{[]byte("db1"), number})
		assert.Equal(t, []any{"db1", int64(4294967295), nil}, []any{text, n, err}, "%T", number)
	}
	text, n, err := read([]driver.Value{nil, nil})
	assert.Equal(t, []any{"", int64(0), nil}, []any{text, n, err})
	for wanted, rows := range map[string][][]driver.Value{"no rows": nil, "column 2": {{nil, []byte("ON")}}, "1 columns, not 2": {{nil}},
		"3 columns, not 2": {{nil, nil, nil}}} {
		_, _, err := read(rows...)
		assert.ErrorContains(t, err, wanted)
	}
}
