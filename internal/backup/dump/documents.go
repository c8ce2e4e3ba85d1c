package dump

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/backup/jsondoc"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// jsonTypeExprs returns, for each JSON column of t, an SQL expression that lists the types of the values in the document. The SELECT of the
// rows has these expressions after the table's columns.
func jsonTypeExprs(t snapshot.Table) (all []string) {
	for _, c := range t.Columns {
		if c.Typed {
			all = append(all, jsondoc.TypeListSQL(sqltext.Identifier(t.Database, t.Name, c.Name)))
		}
	}
	return all
}

// withJSONTypes wraps yield so that it gets rows in the snapshot's format. The SELECT returns an extra column of value types (such as
// DECIMAL) for each JSON column; the wrapper merges each into its JSON value.
func withJSONTypes(t snapshot.Table, yield func(row []byte) error) func(row []byte) error {
	count := len(jsonTypeExprs(t))
	if count == 0 {
		return yield
	}
	const blob snapshot.Wire = 252
	wires := t.Wires()
	sent := slices.Concat(wires, slices.Repeat([]snapshot.Wire{blob}, count))
	documents := make([][]byte, len(wires))
	var fields [][]byte
	var joined []byte
	return func(row []byte) (err error) {
		if fields, err = snapshot.SplitRow(row, sent, fields); err != nil {
			return err
		}
		rest := fields[len(wires):]
		for i, c := range t.Columns {
			if !c.Typed {
				continue
			}
			if fields[i] != nil {
				if documents[i], err = jsondoc.AppendWithTypes(documents[i][:0], fields[i], rest[0]); err != nil {
					return fmt.Errorf("column %s: %w", c.Name, err)
				}
				fields[i] = documents[i]
			}
			rest = rest[1:]
		}
		joined = snapshot.JoinRow(joined[:0], wires, fields)
		return yield(joined)
	}
}
