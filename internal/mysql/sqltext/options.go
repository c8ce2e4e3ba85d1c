package sqltext

import (
	"slices"
	"strings"
)

// OptionName names an option of a table, a partition or a database.
type OptionName string

// The options that can be read and removed.
const (
	AutoIncrement OptionName = "AUTO_INCREMENT"
	CharacterSet  OptionName = "CHARACTER SET"
	Collate       OptionName = "COLLATE"
	Directory     OptionName = "DIRECTORY" // DATA DIRECTORY and INDEX DIRECTORY
	Encryption    OptionName = "ENCRYPTION"
	Tablespace    OptionName = "TABLESPACE"
)

// optionPhrases are the ways in which the server prints an option up to its value, the longer first.
var optionPhrases = map[OptionName][]string{
	AutoIncrement: {"AUTO_INCREMENT ="},
	CharacterSet:  {"DEFAULT CHARSET =", "DEFAULT CHARACTER SET"},
	Collate:       {"COLLATE =", "COLLATE"},
	Directory:     {"DATA DIRECTORY =", "INDEX DIRECTORY ="},
	Encryption:    {"DEFAULT ENCRYPTION =", "ENCRYPTION ="},
	Tablespace:    {"TABLESPACE =", "TABLESPACE"},
}

// Option returns the first value of an option, with its quotes, or "". text is the output of SHOW CREATE TABLE or SHOW CREATE DATABASE, or
// the Tail of a Definition.
func Option(text string, name OptionName) string {
	if values := Options(text, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// Options is like Option, and returns the values of the partitions too.
func Options(text string, name OptionName) (values []string) {
	for _, c := range findOption(text, name) {
		values = append(values, c.value)
	}
	return values
}

// Without returns text without these options. text is as for Option.
func Without(text string, names ...OptionName) string {
	for _, name := range names {
		text = WithoutFunc(text, name, func(string) bool { return true })
	}
	return text
}

// WithoutFunc removes an option wherever drop is true for its value.
func WithoutFunc(text string, name OptionName, drop func(value string) bool) string {
	var out strings.Builder
	done := 0
	for _, c := range findOption(text, name) {
		if drop(c.value) {
			out.WriteString(text[done:c.from])
			done = c.to
		}
	}
	return out.String() + text[done:]
}

// CutUnion takes the UNION option of a MERGE table out of the Tail of its Definition. union is empty for other tables.
func CutUnion(tail string) (rest, union string) {
	from := IndexUnquoted(tail, " UNION=(")
	if from < 0 {
		return tail, ""
	}
	to := from + IndexUnquoted(tail[from:], ")") + 1
	return tail[:from] + tail[to:], strings.TrimSpace(tail[from:to])
}

// optionClause is the place of an option in a text, with the space before it, and with a version comment that holds nothing else.
type optionClause struct {
	from, to int
	value    string
}

func findOption(text string, name OptionName) (found []optionClause) {
	if name != CharacterSet && !strings.Contains(text, string(name)) { // most tables are not tokenized for most options
		return nil
	}
	tokens := optionTokens(text)
	for i := 0; i < len(tokens); i++ {
		rest := tokenCursor(tokens[i:])
		// A partition may be named tablespace, and the server does not quote that.
		if !slices.ContainsFunc(optionPhrases[name], rest.accept) || len(rest) == 0 || rest[0].Kind == Sign ||
			name == Tablespace && rest[0].Kind != QuotedName {
			continue
		}
		before, to := strings.TrimSuffix(text[:tokens[i].At], " "), rest[0].End()
		if outside, opens := strings.CutSuffix(strings.TrimRight(before, "0123456789"), " /*!"); opens && strings.HasPrefix(text[to:], " */") {
			before, to = outside, to+len(" */")
		}
		found, i = append(found, optionClause{len(before), to, rest[0].Text}), len(tokens)-len(rest)
	}
	return found
}

// optionTokens returns the tokens of text, without the columns, indexes and constraints of a CREATE TABLE.
func optionTokens(text string) (tokens []Token) {
	inItems, depth := strings.HasPrefix(text, "CREATE TABLE "), 0
	for t := range Scan(text, Mode{}) {
		switch {
		case t.Kind == Unclear:
		case !inItems:
			tokens = append(tokens, t)
		case t.Text == "(":
			depth++
		case t.Text == ")":
			depth--
			inItems = depth > 0
		}
	}
	return tokens
}
