package sqltext

import "strings"

// FirstToken returns the first SQL token of text, with its quotes.
func FirstToken(text string) string {
	for t := range Scan(text, Mode{}) {
		if t.Kind != Unclear {
			return t.Text
		}
	}
	return ""
}

// IndexUnquoted is strings.Index that skips quoted names and string literals.
func IndexUnquoted(text, sought string) int {
	at := strings.Index(text, sought)
	for t := range Scan(text, Mode{}) {
		if at <= t.At {
			break
		}
		if at < t.End() && (t.Kind == QuotedName || t.Kind == Literal) {
			if at = strings.Index(text[t.End():], sought); at >= 0 {
				at += t.End()
			}
		}
	}
	return at
}

// WordAfter returns the token after clause in text, or "" if text has no such clause.
func WordAfter(text, clause string) string {
	if at := IndexUnquoted(text, clause); at >= 0 {
		return FirstToken(text[at+len(clause):])
	}
	return ""
}

// SplitList splits at commas outside quoted names, strings and parentheses.
func SplitList(list string) []string {
	var out []string
	start, depth := 0, 0
	for t := range Scan(list, Mode{}) {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case t.Is(",") && depth == 0:
			out, start = append(out, strings.TrimSpace(list[start:t.At])), t.End()
		}
	}
	return append(out, strings.TrimSpace(list[start:]))
}

// Replace returns text with one of its tokens replaced.
func Replace(text string, t Token, with string) string { return text[:t.At] + with + text[t.End():] }

// after returns the tokens that follow the first occurrence of a phrase, or nil.
func after(tokens []Token, phrase string) tokenCursor {
	for i := range tokens {
		if rest := tokenCursor(tokens[i:]); rest.accept(phrase) {
			return rest
		}
	}
	return nil
}
