// Package sqltext reads and writes the text of MySQL's statements. It needs no server.
package sqltext

import "strings"

// Identifier quotes a name; several parts become a qualified one: `shop`.`orders`.
func Identifier(parts ...string) string { return Identifiers(parts, ".") }

// Identifiers quotes each name, and joins them.
func Identifiers(names []string, separator string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = "`" + strings.ReplaceAll(name, "`", "``") + "`"
	}
	return strings.Join(quoted, separator)
}

// Unquote returns an identifier without its backticks or ANSI_QUOTES double quotes. An unquoted one is returned unchanged.
func Unquote(identifier string) string {
	if identifier == "" || identifier[0] != '`' && identifier[0] != '"' {
		return identifier
	}
	quote := identifier[:1]
	return strings.ReplaceAll(identifier[1:len(identifier)-1], quote+quote, quote)
}

// String quotes text as an SQL string literal. It is wrong where sql_mode has NO_BACKSLASH_ESCAPES.
func String(text string) string { return "'" + escapes.Replace(text) + "'" }

// OneLineString quotes text as an SQL string literal with line breaks escaped, for statements that people read.
func OneLineString(text string) string { return "'" + lineEscapes.Replace(text) + "'" }

var (
	escapes     = strings.NewReplacer(`\`, `\\`, "'", "''")
	lineEscapes = strings.NewReplacer(`\`, `\\`, "'", "''", "\n", `\n`, "\r", `\r`, "\x00", `\0`, "\x1a", `\Z`)
)
