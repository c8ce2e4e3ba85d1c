package mysql

import (
	"database/sql/driver"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestARowIsReadOrTheErrorNamesItsColumn(t *testing.T) {
	read := func(rows ...[]driver.Value) (text string, n int64, err error) {
		said := &answer{rows: rows}
		if len(rows) > 0 {
			said.columns = make([]string, len(rows[0]))
		}
		err = readRow(t.Context(), &ahead{answers: map[string]*answer{"": said}}, "", func(r *row) error {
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
	for wanted, rows := range map[string][][]driver.Value{"no rows": nil, "column 2": {{nil, []byte("ON")}}, "1 columns, not 2": {{nil}}, "3 columns, not 2": {{nil, nil, nil}}} {
		_, _, err := read(rows...)
		assert.ErrorContains(t, err, wanted)
	}
}
