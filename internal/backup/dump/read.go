package dump

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// selectRows returns the SELECT that reads a key range. It forces the key's index, so that the server need not sort.
func selectRows(t snapshot.Table, r snapshot.Range) string {
	var b strings.Builder
	b.WriteString("SELECT ")
	for i, c := range t.Columns {
		if i > 0 {
			b.WriteString(", ")
		}
		switch c.Kind {
		case "enum", "set":
			b.WriteString("CAST(" + sqltext.Identifier(c.Name) + " AS UNSIGNED)")
		default:
			b.WriteString(sqltext.Identifier(c.Name))
		}
	}
	if len(t.Columns) == 0 {
		b.WriteString("0")
	}
	for _, listing := range jsonTypeExprs(t) {
		b.WriteString(", " + listing)
	}
	b.WriteString(" FROM " + t.ID().Quoted())
	if len(t.Key) == 0 || !slices.Contains(mvccEngines, t.Engine) && !t.Seekable() {
		return b.String()
	}
	b.WriteString(" FORCE INDEX (" + sqltext.Identifier(t.KeyName) + ")")
	if where := rangeCondition(t, r); where != "" {
		b.WriteString(" WHERE " + where)
	}
	b.WriteString(" ORDER BY " + keyColumns(t, ""))
	return b.String()
}

// keyColumns lists the columns of the key, each with the given order.
func keyColumns(t snapshot.Table, order string) string {
	names := make([]string, len(t.Key))
	for i, place := range t.Key {
		names[i] = sqltext.Identifier(t.Columns[place].Name) + order
	}
	return strings.Join(names, ", ")
}

// rangeCondition returns the SQL condition for the rows in a key range.
func rangeCondition(t snapshot.Table, r snapshot.Range) string {
	var parts []string
	if r.After != nil {
		parts = append(parts, "("+compareKey(t, ">", ">", r.After)+")")
	}
	if r.Upto != nil {
		parts = append(parts, "("+compareKey(t, "<", "<=", r.Upto)+")")
	}
	return strings.Join(parts, " AND ")
}

// compareKey returns an SQL condition that compares the key with value column by column. MySQL can use an index for that form, but not by a
// row comparison ("Range Optimization of Row Constructor Expressions" applies only to IN). last is the operator for the last column, and
// strict (< or >) the one for the others.
func compareKey(t snapshot.Table, strict, last string, value snapshot.RowKey) string {
	var alternatives []string
	same := ""
	for i, place := range t.Key[:len(value)] {
		column, op := sqltext.Identifier(t.Columns[place].Name), strict
		if i == len(value)-1 {
			op = last
		}
		alternatives = append(alternatives, same+column+" "+op+" "+value[i])
		same += column + " = " + value[i] + " AND "
	}
	return strings.Join(alternatives, " OR ")
}

// checkColumns checks the columns of a result against the table's schema. After a mismatch, rows would be split at the wrong places or hold
// the wrong columns.
func checkColumns(t snapshot.Table, columns []column) error {
	if len(columns) != max(len(t.Columns), 1)+len(jsonTypeExprs(t)) {
		return fmt.Errorf("the server sent %d columns, and the table had %d when this snapshot began", len(columns), len(t.Columns))
	}
	for i, c := range t.Columns {
		got := columns[i]
		if c.Kind != "enum" && c.Kind != "set" && got.name != c.Name {
			return fmt.Errorf("the server sent the column %s, and the table had %s in its place when this snapshot began", got.name, c.Name)
		}
		if got.kind != byte(c.Wire) || c.Wire.Integer() && (got.flags&unsignedFlag != 0) != c.Unsigned {
			return fmt.Errorf("column %s came as type %d (flags %#x), and is to be of type %d", c.Name, got.kind, got.flags, c.Wire)
		}
	}
	return nil
}
