package rewind

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// dialect is what decides how the server read a statement: the session's sql_mode and character set.
type dialect struct {
	ansiQuotes, noBackslashEscapes, utf8 bool
}

// opaque is the token for what cannot be a keyword: a string, or a name that is quoted, qualified or not ASCII.
const opaque = "?"

// oldestVersion is the oldest MySQL that failoverd supports, as a version comment writes it.
const oldestVersion = "80026"

var errUnclear = errors.New("has a comment, a quote or a character set that rewind cannot read for certain")

// tokens splits a statement into words in upper case and single signs, without its comments. Wherever the server might have
// read it differently, it returns errUnclear.
func (d dialect) tokens(sql string) (tokens []string, err error) {
	if !d.utf8 && !ascii(sql) { // in sjis or gbk, half of a character can look like a quote
		return nil, errUnclear
	}
	versioned := false // within /*! */, whose text the server executes
	for sql != "" {
		length := 1
		switch c := sql[0]; {
		case strings.IndexByte(" \t\n\v\f\r", c) >= 0:
		case c == '#', strings.HasPrefix(sql, "--") && (len(sql) == 2 || sql[2] <= ' ' || sql[2] == 0x7f):
			line, _, _ := strings.Cut(sql, "\n")
			length = len(line)
		case versioned && strings.HasPrefix(sql, "*/"):
			versioned, length = false, 2
		case versioned && strings.HasPrefix(sql, "/*"):
			return nil, errUnclear
		case strings.HasPrefix(sql, "/*!"):
			length = len(sql) - len(strings.TrimLeft(sql[3:], "0123456789"))
			if version := sql[3:length]; version != "" && (len(version) != len(oldestVersion) || version > oldestVersion) {
				return nil, errUnclear
			}
			versioned = true
		case strings.HasPrefix(sql, "/*"):
			text, _, closed := strings.Cut(sql[2:], "*/")
			if !closed || strings.Contains(text+"*", "/*") { // a version comment that was skipped can have another within
				return nil, errUnclear
			}
			length = len(text) + 4
		case c == '\'', c == '"', c == '`':
			if length = d.quoted(sql); length == 0 {
				return nil, errUnclear
			}
			tokens = appendName(tokens, opaque)
		case c == '$', c < ' ': // $ begins a quote in 9.x and a name in 8.0
			return nil, errUnclear
		case inWord(c):
			for length < len(sql) && inWord(sql[length]) {
				length++
			}
			tokens = appendName(tokens, sql[:length])
		default:
			tokens = append(tokens, sql[:1])
		}
		sql = sql[length:]
	}
	if versioned {
		return nil, errUnclear
	}
	return tokens, nil
}

// quoted is the length of the string or name that sql begins with, 0 when it has no end.
func (d dialect) quoted(sql string) int {
	quote := sql[0]
	escapes := !d.noBackslashEscapes && (quote == '\'' || quote == '"' && !d.ansiQuotes)
	for i := 1; i < len(sql); i++ {
		switch {
		case sql[i] == '\\' && escapes, sql[i] == quote && i+1 < len(sql) && sql[i+1] == quote:
			i++
		case sql[i] == quote:
			return i + 1
		}
	}
	return 0
}

// appendName makes one token of database.table.
func appendName(tokens []string, name string) []string {
	if n := len(tokens); n >= 2 && tokens[n-1] == "." && (tokens[n-2] == opaque || inWord(tokens[n-2][0])) {
		return append(tokens[:n-2], opaque)
	}
	if !ascii(name) || len(tokens) > 0 && tokens[len(tokens)-1] == "." {
		name = opaque
	}
	return append(tokens, strings.ToUpper(name))
}

func inWord(c byte) bool {
	return c >= utf8.RuneSelf || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

func ascii(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// outline has the one token "()" for everything within parentheses. It is empty when they do not pair.
func outline(tokens []string) (out []string) {
	depth := 0
	for _, token := range tokens {
		switch {
		case token == "(":
			depth++
		case token == ")" && depth == 0:
			return nil
		case token == ")":
			if depth--; depth == 0 {
				out = append(out, "()")
			}
		case depth == 0:
			out = append(out, token)
		}
	}
	if depth != 0 {
		return nil
	}
	return out
}
