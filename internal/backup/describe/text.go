package describe

import (
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot/search"
)

// maxText is the approximate limit, in bytes, of the statement text that is shown.
const maxText = 4096

// textOf writes a statement on one line, without what may be secret. It ends before a password, a hash or a connection
// string. Outside of definitions and account statements, strings are the users' data and become a question mark.
func textOf(tokens []sqltext.Token, kind search.Kind) string {
	masked := kind == search.Insert || kind == search.Update || kind == search.Delete || kind == search.Other
	var b strings.Builder
	for i, t := range tokens {
		if i > 0 && t.At > tokens[i-1].End() {
			b.WriteByte(' ')
		}
		if masked && (t.Kind == sqltext.Literal || t.Kind == sqltext.Word && strings.HasPrefix(t.Text, "0x")) {
			b.WriteByte('?')
		} else {
			b.WriteString(decode(t.Text))
		}
		if rest := tokens[i+1:]; len(rest) > 0 && (b.Len() > maxText || secretFollows(tokens, i, kind)) {
			return b.String() + " …"
		}
	}
	return b.String()
}

// secretFollows reports whether a password, hash or connection string may follow tokens[i].
func secretFollows(tokens []sqltext.Token, i int, kind search.Kind) bool {
	t, next := tokens[i], tokens[i+1]
	switch {
	case kind == search.Account:
		return t.Is("IDENTIFIED", "=", "TO") && (t.Is("IDENTIFIED") || tokens[1].Is("PASSWORD")) || t.Is("CHALLENGE_RESPONSE")
	case t.Is("IDENTIFIED"):
		return next.Is("BY", "WITH")
	case t.Is("CONNECTION"): // of a FEDERATED table
		return next.Kind == sqltext.Literal || next.Is("=")
	}
	return t.Is("OPTIONS") && tokens[1].Is("SERVER")
}

// decode returns the first maxText bytes of text as UTF-8. Invalid UTF-8 is read as latin1, the other usual character set of clients.
func decode(text string) string {
	if text = text[:min(len(text), maxText)]; utf8.ValidString(text) {
		return strings.Clone(text) // a summary must not hold on to the whole statement
	}
	runes := make([]rune, len(text))
	for i := range len(text) {
		runes[i] = rune(text[i])
	}
	return string(runes)
}
