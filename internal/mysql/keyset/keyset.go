// Package keyset writes the SQL that walks an index in pieces, each from the last key of the one before. It must not talk to a server.
package keyset

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

// SessionVariables make a session send and read the values of keys unchanged, whatever the server's defaults.
var SessionVariables = map[string]string{
	"autocommit":            "1",
	"sql_mode":              "'ALLOW_INVALID_DATES'",
	"sql_auto_is_null":      "0",
	"sql_big_selects":       "1",
	"sql_select_limit":      "18446744073709551615",
	"time_zone":             "'+00:00'",
	"character_set_client":  "utf8mb4",
	"collation_connection":  "utf8mb4_general_ci",
	"character_set_results": "binary",
}

const null = "NULL"

// ColumnOf returns the column of a row that begins with COLUMN_NAME, DATA_TYPE, CHARACTER_SET_NAME, COLLATION_NAME and COLUMN_TYPE.
func ColumnOf(row []string) verify.Column {
	return verify.Column{Name: row[0], Type: row[1], Charset: row[2], Collation: row[3], Members: strings.Count(row[4], "','") + 1}
}

// Order returns the list for ORDER BY. The table has the alias t.
func Order(columns []verify.Column) string {
	var order []string
	for _, c := range columns {
		name := sqltext.Identifier("t", c.Name) // qualified, so that it is never taken for an alias
		if c.Descending {
			name += " DESC"
		}
		order = append(order, name)
	}
	return cmp.Or(strings.Join(order, ", "), null)
}

// Equals returns the SQL condition that columns have the values of key.
func Equals(columns []verify.Column, key verify.Key) string {
	parts := []string{"TRUE"}
	for i, c := range columns {
		parts = append(parts, sqltext.Identifier(c.Name)+" <=> "+key[i].SQL)
	}
	return strings.Join(parts, " AND ")
}

// Beyond returns the SQL condition for rows that sort after key, or before it. MySQL uses no index range for (a, b) > (1, 2).
func Beyond(columns []verify.Column, key verify.Key, after bool) string {
	where := "FALSE"
	for _, r := range Ranges(columns, key, after) {
		where += " OR " + r.Where
	}
	return where
}

// Range is one range of an index. Varying are the columns that have more than one value in it.
type Range struct {
	Where   string
	Varying []verify.Column
}

// Ranges returns the parts of Beyond, the nearest first.
func Ranges(columns []verify.Column, key verify.Key, after bool) (all []Range) {
	for i, c := range slices.Backward(columns) {
		column, value := Equals(columns[:i], key)+" AND "+sqltext.Identifier(c.Name), key[i].SQL
		greater, operator, step := after != c.Descending, " < ", -1
		if greater {
			operator, step = " > ", 1
		}
		switch {
		case value == null && greater:
			all = append(all, Range{column + " IS NOT NULL", columns[i:]})
		case value == null:
			continue
		case c.Type == "enum": // MySQL uses no range for < and > of an ENUM
			at, _ := strconv.Atoi(value)
			for member := at + step; member >= 0 && member <= c.Members; member += step {
				all = append(all, Range{fmt.Sprint(column, " = ", member), columns[i+1:]})
			}
		default:
			all = append(all, Range{column + operator + value, columns[i:]})
		}
		if c.Nullable && !greater {
			all = append(all, Range{column + " <=> NULL", columns[i+1:]})
		}
	}
	return all
}

// SelectList returns the select list of the key's columns, in the form that Parse parses.
func SelectList(columns []verify.Column) string {
	var parts []string
	for _, c := range columns {
		value := sqltext.Identifier(c.Name)
		switch c.Type {
		case "enum", "set", "bit": // they are sorted by number
			value = "CAST(" + value + " AS UNSIGNED)"
		case "float", "double":
			value += " + 0e0"
		}
		if parts = append(parts, value); c.Nullable {
			parts = append(parts, value+" IS NULL")
		}
	}
	return strings.Join(parts, ", ")
}

// Parse converts the raw values of a select list into a Key.
func Parse(columns []verify.Column, values []string) verify.Key {
	key := make(verify.Key, len(columns))
	for i, c := range columns {
		if key[i], values = parseKeyValue(c, values[0]), values[1:]; c.Nullable {
			if values[0] == "1" {
				key[i] = verify.Value{SQL: null, Text: null}
			}
			values = values[1:]
		}
	}
	return key
}

// parseKeyValue converts a key column's raw value into an SQL literal and a text for display.
func parseKeyValue(c verify.Column, raw string) verify.Value {
	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year", "enum", "set", "bit":
		return verify.Value{SQL: raw, Text: raw}
	case "float", "double":
		number, _ := strconv.ParseFloat(raw, 64)
		return verify.Value{SQL: strconv.FormatFloat(number, 'e', -1, 64), Text: raw}
	case "date", "time", "datetime", "timestamp":
		return verify.Value{SQL: sqltext.String(raw), Text: sqltext.String(raw)}
	}
	const shown = 64
	v := verify.Value{SQL: fmt.Sprintf("X'%X'", raw), Text: fmt.Sprintf("X'%.*X'", shown, raw)}
	length := len(raw)
	if c.Charset != "" {
		v.SQL = fmt.Sprintf("_%s %s COLLATE %s", c.Charset, v.SQL, sqltext.Identifier(c.Collation))
		if utf8.ValidString(raw) && !strings.ContainsFunc(raw, func(r rune) bool { return !unicode.IsPrint(r) }) {
			v.Text, length = sqltext.String(fmt.Sprintf("%.*s", shown, raw)), utf8.RuneCountInString(raw)
		}
	}
	if length > shown {
		v.Text += "…"
	}
	return v
}
