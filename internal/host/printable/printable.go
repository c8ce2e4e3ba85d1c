// Package printable limits the length of untrusted reasons and names, and escapes their control characters for terminals and logs. It
// also has the formatters of durations, plurals and short lists. The package must not know chains or backups.
package printable

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// MaxReason is the length of the longest reason or reported error, in characters.
	MaxReason = 1000
	// MaxName is the length of the longest name of a person, a certificate or a machine, in bytes.
	MaxName = 255
)

// CheckReason returns an error if an operator's reason is longer than MaxReason.
func CheckReason(text string) error {
	if n := utf8.RuneCountInString(text); n > MaxReason {
		return fmt.Errorf("it has %d characters, and the limit is %d: shorten it", n, MaxReason)
	}
	return nil
}

// CheckName returns an error if a name is empty, longer than MaxName, or not one line of printable text.
func CheckName(text string) error {
	switch {
	case strings.TrimSpace(text) == "":
		return errors.New("it is empty")
	case len(text) > MaxName:
		return fmt.Errorf("it has %d bytes, and the limit is %d: shorten it", len(text), MaxName)
	case Line(text) != text:
		return fmt.Errorf("%q has a line break or a control character: a name is one line of text", text)
	}
	return nil
}

// Reason returns a text as one line of at most MaxReason characters.
func Reason(text string) string { return Truncate(Line(Truncate(text, MaxReason)), MaxReason) }

// Name returns a text as one line of at most MaxName bytes.
func Name(text string) string {
	if text = Line(Truncate(text, MaxName)); len(text) > MaxName {
		return strings.ToValidUTF8(text[:MaxName-len(cutMark)], "") + cutMark
	}
	return text
}

// cutMark ends a text that was truncated.
const cutMark = "…"

// Truncate shortens text to the given number of characters. A shortened text ends in "…".
func Truncate(text string, most int) string {
	count, last := 0, 0
	for i := range text {
		if count++; count > most {
			return text[:last] + cutMark
		}
		last = i
	}
	return text
}

// Line returns a text with a space for each line break and tab, and an escape such as \x1b for any other control character.
func Line(text string) string {
	return replaceControls(text, func(r rune, _ string) string {
		if r == '\n' || r == '\r' || r == '\t' {
			return " "
		}
		return strings.Trim(strconv.QuoteRuneToASCII(r), "'")
	})
}

// Writer is an io.Writer that escapes all control characters except newline and tab. It uses JSON escapes, so encoded JSON keeps its
// meaning. A write must not split a character.
type Writer struct {
	To io.Writer
	// Keep lists the escape sequences that are written unchanged.
	Keep []string
	// HidesSecrets is for errors and logs: each write passes WithoutSecrets, with Known as the known secrets.
	HidesSecrets bool
	Known        []string
}

// Write writes text to w.To with its control characters escaped.
func (w *Writer) Write(text []byte) (int, error) {
	out := string(text)
	if w.HidesSecrets {
		out = WithoutSecrets(out, w.Known...)
	}
	out = replaceControls(out, func(r rune, rest string) string {
		if r == '\n' || r == '\t' || slices.ContainsFunc(w.Keep, func(kept string) bool { return strings.HasPrefix(rest, kept) }) {
			return string(r)
		}
		return fmt.Sprintf(`\u%04x`, r)
	})
	if _, err := io.WriteString(w.To, out); err != nil {
		return 0, err
	}
	return len(text), nil
}

// isControl reports whether a terminal would interpret r: C0, DEL, C1, a line separator or a bidi control.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// replaceControls replaces each control character by the result of with, and invalid UTF-8 by U+FFFD. rest is the text from that character
// on.
func replaceControls(text string, with func(r rune, rest string) string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isControl) {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		if isControl(r) {
			b.WriteString(with(r, text[i:]))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
