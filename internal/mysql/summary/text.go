package summary

import (
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot/search"
)

// maxText is about the most bytes of a statement that are shown.
const maxText = 4096

// textOf writes a statement on one line, without what may be secret. It ends before a password, a hash or a connection
// string. Outside of definitions and account statements, strings are the users' data and become a question mark.
func textOf(tokens []token, kind search.Kind) string {
	masked := kind == search.Insert || kind == search.Update || kind == search.Delete || kind == search.Other
	var b strings.Builder
	for i, t := range tokens {
		if t.spaced && i > 0 {
			b.WriteByte(' ')
		}
		if masked && (t.kind == literal || t.kind == word && strings.HasPrefix(t.text, "0x")) {
			b.WriteByte('?')
		} else {
			b.WriteString(t.text)
		}
		if rest := tokens[i+1:]; len(rest) > 0 && (b.Len() > maxText || secretFollows(tokens, i, kind)) {
			return b.String() + " …"
		}
	}
	return b.String()
}

func secretFollows(tokens []token, i int, kind search.Kind) bool {
	t, next := tokens[i], tokens[i+1]
	switch {
	case kind == search.Account:
		return t.is("IDENTIFIED", "=", "TO") && (t.is("IDENTIFIED") || tokens[1].is("PASSWORD")) || t.is("CHALLENGE_RESPONSE")
	case t.is("IDENTIFIED"):
		return next.is("BY", "WITH")
	case t.is("CONNECTION"): // of a FEDERATED table
		return next.kind == literal || next.is("=")
	}
	return t.is("OPTIONS") && tokens[1].is("SERVER")
}
