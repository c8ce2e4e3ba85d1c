package checksum

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

// rangeClauses returns the FROM, WHERE, ORDER BY and LIMIT clauses that select the first rows of a key range.
func rangeClauses(t verify.Table, r verify.Range, limit int) string {
	where := "TRUE"
	if r.After != nil {
		where += " AND (" + keyBeyondSQL(t.Key, r.After, true) + ")"
	}
	if r.UpTo != nil {
		where += " AND (" + keyBeyondSQL(t.Key, r.UpTo, false) + " OR " + keyEqualsSQL(t.Key, r.UpTo) + ")"
	}
	var order []string
	for _, c := range t.Key {
		name := sqltext.Identifier("t", c.Name) // qualified, so that it is never taken for an alias
		if c.Descending {
			name += " DESC"
		}
		order = append(order, name)
	}
	return fmt.Sprintf("%s WHERE %s ORDER BY %s LIMIT %d", fromClause(t), where, strings.Join(order, ", "), limit)
}

// rowClauses returns the FROM and WHERE clauses that select the row with this key.
func rowClauses(t verify.Table, key verify.Key) string {
	return fromClause(t) + " WHERE " + keyEqualsSQL(t.Key, key)
}

func fromClause(t verify.Table) string {
	return fmt.Sprintf("FROM %s AS t FORCE INDEX (%s)", t.Name, sqltext.Identifier(t.Index))
}

// keyEqualsSQL returns the SQL condition that columns have the values of key.
func keyEqualsSQL(columns []verify.Column, key verify.Key) string {
	parts := []string{"TRUE"}
	for i, c := range columns {
		parts = append(parts, sqltext.Identifier(c.Name)+" = "+key[i].SQL)
	}
	return strings.Join(parts, " AND ")
}

// keyBeyondSQL returns the SQL condition for rows that sort after key, or before it. MySQL uses no index range for (a, b) > (1, 2).
func keyBeyondSQL(columns []verify.Column, key verify.Key, after bool) string {
	var parts []string
	for i, c := range columns {
		parts = append(parts, keyEqualsSQL(columns[:i], key)+" AND "+compareColumnSQL(c, key[i], after != c.Descending))
	}
	return strings.Join(parts, " OR ")
}

// compareColumnSQL returns the SQL condition that column c is greater than v, or less.
func compareColumnSQL(c verify.Column, v verify.Value, greater bool) string {
	name := sqltext.Identifier(c.Name)
	switch {
	case c.Type == "enum": // nor for < and > of an ENUM
		parts := []string{"FALSE"}
		at, _ := strconv.Atoi(v.SQL)
		for member := range c.Members + 1 {
			if member != at && member > at == greater {
				parts = append(parts, fmt.Sprintf("%s = %d", name, member))
			}
		}
		return "(" + strings.Join(parts, " OR ") + ")"
	case greater:
		return name + " > " + v.SQL
	}
	return name + " < " + v.SQL
}

// keySelectList returns the select list of the table's key columns, in the form that parseKey parses.
func keySelectList(t verify.Table) string {
	var parts []string
	for _, c := range t.Key {
		value := sqltext.Identifier(c.Name)
		switch c.Type {
		case "enum", "set", "bit": // they are sorted by number
			value = "CAST(" + value + " AS UNSIGNED)"
		case "float", "double":
			value += " + 0e0"
		}
		parts = append(parts, value)
	}
	return strings.Join(parts, ", ")
}

// parseKey converts the raw values of t's key columns into a Key.
func parseKey(t verify.Table, values []string) verify.Key {
	key := make(verify.Key, len(t.Key))
	for i, c := range t.Key {
		key[i] = parseKeyValue(c, values[i])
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
