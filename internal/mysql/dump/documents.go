package dump

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/jsondoc"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// listings returns the expressions that list the value types in each JSON column of t. They are selected after its columns.
func listings(t snapshot.Table) (all []string) {
	for _, c := range t.Columns {
		if c.Typed {
			all = append(all, jsondoc.ListingSQL(sqltext.Identifier(t.Database, t.Name, c.Name)))
		}
	}
	return all
}

// withTypes wraps yield so that it gets canonical rows: the type lists selected after the columns are merged into their JSON values.
func withTypes(t snapshot.Table, yield func(row []byte) error) func(row []byte) error {
	count := len(listings(t))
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
				if documents[i], err = jsondoc.AppendListed(documents[i][:0], fields[i], rest[0]); err != nil {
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
