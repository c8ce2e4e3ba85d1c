package errant

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// rowFormatter formats the row changes of one table as INSERT, UPDATE and DELETE statements.
type rowFormatter struct {
	table      *replication.TableMapEvent
	name       string         // the table's name in SQL
	columns    []Column       // nil when they are not known
	collations map[int]uint64 // collation IDs by column index
	// inexact is set when a generated statement does not reproduce the row change exactly.
	inexact bool
}

// insert returns the INSERT statement for row. skipped lists the indexes of the columns that the row image omits.
func (w *rowFormatter) insert(row []any, skipped []int) string {
	var names, values []string
	for i, v := range row {
		if slices.Contains(skipped, i) || w.column(i).Generated {
			continue
		}
		names = append(names, w.columnName(i))
		values = append(values, w.literal(i, v))
	}
	return "INSERT INTO " + w.name + " (" + strings.Join(names, ", ") + ") VALUES (" + strings.Join(values, ", ") + ");"
}

// update returns the UPDATE statement from row image before to after. The skipped lists hold the column indexes that each image omits.
func (w *rowFormatter) update(before []any, skippedBefore []int, after []any, skippedAfter []int) string {
	var sets []string
	for i, v := range after {
		if slices.Contains(skippedAfter, i) || w.column(i).Generated {
			continue
		}
		sets = append(sets, w.columnName(i)+" = "+w.literal(i, v))
	}
	return "UPDATE " + w.name + " SET " + strings.Join(sets, ", ") + " WHERE " + w.whereClause(before, skippedBefore) + " LIMIT 1;"
}

// delete returns the DELETE statement for row. skipped lists the indexes of the columns that the row image omits.
func (w *rowFormatter) delete(row []any, skipped []int) string {
	return "DELETE FROM " + w.name + " WHERE " + w.whereClause(row, skipped) + " LIMIT 1;"
}

// whereClause returns a condition that matches the row by its primary key, or else by all columns that compare exactly. skipped lists the
// indexes of the columns that the row image omits.
func (w *rowFormatter) whereClause(row []any, skipped []int) string {
	byKey := slices.ContainsFunc(w.columns, func(c Column) bool { return c.Key })
	var terms []string
	for i, v := range row {
		switch {
		case slices.Contains(skipped, i), byKey && !w.column(i).Key, !byKey && !w.isComparable(i):
			continue
		}
		terms = append(terms, w.columnName(i)+" <=> "+w.literal(i, v))
	}
	if len(terms) == 0 {
		w.inexact = true
		return "FALSE"
	}
	return strings.Join(terms, " AND ")
}

// column returns the table's column i, or a zero Column if the columns are unknown.
func (w *rowFormatter) column(i int) Column {
	if i < len(w.columns) {
		return w.columns[i]
	}
	return Column{}
}

// columnName is the column's name, or @1, @2 and so on as mysqlbinlog has it.
func (w *rowFormatter) columnName(i int) string {
	if i < len(w.columns) {
		return sqltext.Identifier(w.columns[i].Name)
	}
	return "@" + strconv.Itoa(i+1)
}

// isComparable reports whether column i can be matched exactly against a literal.
func (w *rowFormatter) isComparable(i int) bool {
	switch w.table.ColumnType[i] {
	case mysql.MYSQL_TYPE_FLOAT, mysql.MYSQL_TYPE_JSON, mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_VECTOR:
		return false
	}
	return true
}

// literal returns an SQL literal that stores exactly v in column i.
func (w *rowFormatter) literal(i int, v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case float32:
		return strconv.FormatFloat(float64(v), 'g', -1, 32)
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64)
	case int64:
		if w.table.ColumnType[i] == mysql.MYSQL_TYPE_BIT || w.table.IsSetColumn(i) {
			return strconv.FormatUint(uint64(v), 10)
		}
		return strconv.FormatInt(v, 10)
	case int, int8, int16, int32, uint8, uint16, uint32, uint64:
		return fmt.Sprint(v)
	case []byte:
		if w.table.ColumnType[i] == mysql.MYSQL_TYPE_JSON {
			return "'null'" // what an empty document means
		}
		return w.stringLiteral(i, string(v))
	case string:
		switch w.table.ColumnType[i] {
		case mysql.MYSQL_TYPE_NEWDECIMAL:
			return v
		case mysql.MYSQL_TYPE_JSON:
			return sqltext.OneLineString(v)
		case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING, mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_BLOB:
			return w.stringLiteral(i, v)
		}
		return sqltext.OneLineString(v) // times
	}
	w.inexact = true // a partial update of a JSON document
	return fmt.Sprintf("/* %T */ NULL", v)
}

// stringLiteral returns v as a quoted string if it reads the same in UTF-8. Otherwise it returns a hex literal, which any character set
// takes unchanged.
func (w *rowFormatter) stringLiteral(i int, v string) string {
	collation, isText := w.collations[i]
	if isText && isPrintable(v) && (isUTF8(collation) || isLatin1(collation) && isASCII(v)) {
		return sqltext.OneLineString(v)
	}
	return "x'" + hex.EncodeToString([]byte(v)) + "'"
}

// isUTF8 reports whether a collation ID of information_schema.COLLATIONS belongs to UTF-8 or ASCII.
func isUTF8(id uint64) bool { return id == 11 || id == 65 || event.IsUTF8(uint16(id)) } // the first two are ascii

// isLatin1 reports whether id is the ID of one of MySQL's latin1 collations.
func isLatin1(id uint64) bool {
	return slices.Contains([]uint64{5, 8, 15, 31, 47, 48, 49, 94}, id)
}

func isASCII(v string) bool {
	return strings.IndexFunc(v, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
}

// isPrintable reports whether v is valid UTF-8 without control characters other than newline and tab.
func isPrintable(v string) bool {
	return utf8.ValidString(v) && strings.IndexFunc(v, func(r rune) bool { return r < ' ' && r != '\n' && r != '\t' || r == 0x7f }) < 0
}
