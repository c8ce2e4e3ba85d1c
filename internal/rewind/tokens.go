package rewind

import (
	"errors"
	"strings"
	"unicode/utf8"

	logevent "github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// dialect holds the session's sql_mode flags and character set, which affect how the server tokenizes a statement.
type dialect struct {
	ansiQuotes, noBackslashEscapes, utf8 bool
}

// dialectOf returns the dialect of the session that sent a statement, from the status variables of its event.
func dialectOf(vars logevent.StatusVars) (dialect, error) {
	mode := vars.Mode()
	if mode.Unknown {
		return dialect{}, errUnclear
	}
	return dialect{ansiQuotes: mode.ANSIQuotes, noBackslashEscapes: mode.NoBackslashEscapes, utf8: !mode.OtherCharset}, nil
}

// opaqueToken is the token for what cannot be a keyword: a string, or a name that is quoted, qualified or not ASCII.
const opaqueToken = "?"

// errUnclear means that the server may have tokenized a statement differently. Its text follows the transaction's GTID in a message.
var errUnclear = errors.New("has a comment, a quote or a character set that rewind cannot read for certain")

// tokenize splits a statement into words in upper case and single signs, without its comments. Wherever the server might have
// read it differently, it returns errUnclear.
func (d dialect) tokenize(sql string) (tokens []string, err error) {
	all, certain := sqltext.Tokens(sql,
		sqltext.Mode{ANSIQuotes: d.ansiQuotes, NoBackslashEscapes: d.noBackslashEscapes, OtherCharset: !d.utf8, Strict: true})
	if !certain {
		return nil, errUnclear
	}
	for i, t := range all {
		switch afterDot := i > 0 && all[i-1].Is("."); {
		case t.Kind == sqltext.Sign:
			tokens = append(tokens, t.Text)
		case afterDot && i > 1 && (all[i-2].Kind != sqltext.Sign || all[i-2].Is(opaqueToken)): // database.table is one token
			tokens = append(tokens[:len(tokens)-2], opaqueToken)
		case afterDot, t.Kind != sqltext.Word, !isASCII(t.Text):
			tokens = append(tokens, opaqueToken)
		default:
			tokens = append(tokens, strings.ToUpper(t.Text))
		}
	}
	return tokens, nil
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// collapseParentheses replaces each outermost pair of parentheses and its contents by the token "()". It returns nil if they are
// unbalanced.
func collapseParentheses(tokens []string) (out []string) {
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
