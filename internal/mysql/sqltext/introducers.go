package sqltext

import (
	"strings"
	"unicode"
)

// withoutIntroducers removes character set introducers, such as _utf8mb4, from the ASCII strings of a definition. It serves comparisons,
// because ALTER TABLE rewrites them. Introducers that give ASCII bytes another meaning stay.
func withoutIntroducers(definition string) string {
	tokens, _ := Tokens(definition, Mode{})
	var out strings.Builder
	done := 0
	for i := 1; i < len(tokens); i++ {
		word, text := tokens[i-1], tokens[i]
		if word.Kind == Word && word.Text[0] == '_' && !word.Is("_binary", "_ucs2", "_utf16", "_utf16le", "_utf32", "_swe7") &&
			text.Kind == Literal && !strings.ContainsFunc(text.Text, func(r rune) bool { return r > unicode.MaxASCII }) {
			out.WriteString(definition[done:word.At])
			done = word.End()
		}
	}
	return out.String() + definition[done:]
}
