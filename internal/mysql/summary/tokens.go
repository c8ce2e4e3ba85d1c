package summary

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"
)

// sqlMode is sql_mode as the binary log has it.
type sqlMode uint64

// The modes that change how a statement is cut into tokens (MySQL source, system_variables.h).
const (
	ansiQuotes         sqlMode = 1 << 2
	noBackslashEscapes sqlMode = 1 << 20
)

type tokenKind int

const (
	end tokenKind = iota // what is read beyond the last token
	word
	quotedName
	literal
	sign
)

// token is a part of a statement, as it was written.
type token struct {
	kind   tokenKind
	text   string
	spaced bool // white space or a comment is before it
}

// is says whether the token is one of these keywords or signs.
func (t token) is(words ...string) bool {
	return (t.kind == word || t.kind == sign) && slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, t.text) })
}

// maxTokens bounds the memory for a statement with megabytes of values. It is more than a table's 4,096 columns need.
const maxTokens = 100_000

// tokenize cuts a statement into tokens, without its comments. The text within /*! */ counts, because the server takes the
// mark out of such a comment if it did not execute it.
func tokenize(sql []byte, mode sqlMode) (tokens []token) {
	spaced, versioned := false, false
	for len(sql) > 0 && len(tokens) < maxTokens {
		kind, length := end, 1
		switch c := sql[0]; {
		case c == ' ', c >= '\t' && c <= '\r':
		case c == '#', bytes.HasPrefix(sql, []byte("--")) && (len(sql) == 2 || sql[2] <= ' '):
			line, _, _ := bytes.Cut(sql, []byte("\n"))
			length = len(line)
		case bytes.HasPrefix(sql, []byte("/*!")):
			versioned, length = true, len(sql)-len(bytes.TrimLeft(sql[3:], "0123456789"))
		case versioned && bytes.HasPrefix(sql, []byte("*/")):
			versioned, length = false, 2
		case bytes.HasPrefix(sql, []byte("/*")):
			_, rest, _ := bytes.Cut(sql[2:], []byte("*/"))
			length = len(sql) - len(rest)
		case c == '`', c == '"' && mode&ansiQuotes != 0:
			kind, length = quotedName, quotedLength(sql, false)
		case c == '\'', c == '"':
			kind, length = literal, quotedLength(sql, mode&noBackslashEscapes == 0)
		case inWord(c):
			for kind = word; length < len(sql) && inWord(sql[length]); {
				length++
			}
		default:
			kind = sign
		}
		if kind != end {
			tokens = append(tokens, token{kind, decode(sql[:min(length, maxText)]), spaced})
		}
		spaced, sql = kind == end, sql[length:]
	}
	return tokens
}

// quotedLength is the length of the string or name that sql begins with. One without an end takes all the rest.
func quotedLength(sql []byte, escapes bool) int {
	for i := 1; i < len(sql); i++ {
		switch {
		case sql[i] == '\\' && escapes, sql[i] == sql[0] && i+1 < len(sql) && sql[i+1] == sql[0]:
			i++
		case sql[i] == sql[0]:
			return i + 1
		}
	}
	return len(sql)
}

func inWord(c byte) bool {
	return c >= utf8.RuneSelf || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

// decode returns text as UTF-8. What is not UTF-8 is taken for latin1, the other usual character set of clients.
func decode(text []byte) string {
	if utf8.Valid(text) {
		return string(text)
	}
	runes := make([]rune, len(text))
	for i, b := range text {
		runes[i] = rune(b)
	}
	return string(runes)
}
