package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// EscapeText escapes the control and invisible characters in a user's text, for printing on a terminal.
func EscapeText(text string) string {
	return escapeHidden(text, func(r rune) string { return strings.Trim(strconv.QuoteRuneToASCII(r), "'") })
}

// PrintableJSON escapes the invisible characters in one line of JSON, whose encoder escapes only the control characters of ASCII.
func PrintableJSON(text string) string {
	return escapeHidden(text, func(r rune) (escape string) {
		for _, unit := range utf16.AppendRune(nil, r) {
			escape += fmt.Sprintf(`\u%04x`, unit)
		}
		return escape
	})
}

// bareWord matches text that a shell takes as one word without quotes.
var bareWord = regexp.MustCompile(`^[A-Za-z0-9._/:-]+$`)

// ShellArg quotes text as one shell word that is safe to print on a terminal and to copy from there.
func ShellArg(text string) string {
	switch {
	case bareWord.MatchString(text):
		return text
	case EscapeText(text) == text:
		return ShellQuote(text)
	}
	return "$'" + escapeHidden(strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text), func(r rune) (escape string) {
		for _, b := range utf8.AppendRune(nil, r) {
			escape += fmt.Sprintf(`\x%02x`, b)
		}
		return escape
	}) + "'"
}

// escapeHidden replaces each control or invisible character in text by the result of escape.
func escapeHidden(text string, escape func(rune) string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(escape(r))
		}
	}
	return b.String()
}

// ShellListArg quotes text as one shell word for a list flag, whose value is parsed as CSV.
func ShellListArg(text string) string {
	if strings.ContainsAny(text, ",\"\r\n") {
		text = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return ShellArg(text)
}

// IsNotPlainWord reports whether text is empty or has a character other than ASCII letters, digits, ".", "_" and "-".
func IsNotPlainWord(text string) bool { return !plainWord.MatchString(text) }

// plainWord matches a non-empty text of only ASCII letters, digits, dots, underscores and hyphens.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// ShellQuote puts text in single quotes for a shell, unless it is a plain word.
func ShellQuote(text string) string {
	if IsNotPlainWord(text) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}
