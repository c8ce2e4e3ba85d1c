package yamlfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/host/printable"
)

const (
	// maxQuotedChars limits how much of a key or value an error quotes.
	maxQuotedChars = 80
	// maxMessageChars limits the length of an error message.
	maxMessageChars = 600
)

// lineError is an error at a line and key of a YAML file.
type lineError struct {
	line    int
	at      *keyPath
	message string
	// syntax is true if the parser stopped at this line. The cause may be in an earlier line.
	syntax bool
}

// lineErrorf returns a formatted error about a line of a YAML file. at is the path of the key there, or nil.
func lineErrorf(line int, at *keyPath, format string, args ...any) *lineError {
	return &lineError{line: line, at: at, message: fmt.Sprintf(format, args...)}
}

// Error implements error, so that the value can pass through an Unmarshaler.
func (f *lineError) Error() string { return f.message }

// invisibleChars names the space-like characters that come with text copied from a web page or a chat. YAML does not treat them as spaces.
var invisibleChars = map[rune]string{
	'\u00a0': "a no-break space", '\u202f': "a narrow no-break space", '\u2007': "a figure space", '\u2009': "a thin space",
	'\u2002': "an en space", '\u2003': "an em space", '\u3000': "an ideographic space", '\u200b': "a zero-width space",
	'\ufeff': "a byte-order mark",
}

func isInvisible(r rune) bool { return r > '~' && invisibleChars[r] != "" }

// formatError formats the error as "FILE:LINE: key: message", with a hint if an invisible character may be the cause.
func (f *File) formatError(wrong *lineError) error {
	message := wrong.message
	if wrong.at != nil {
		message = wrong.at.String() + ": " + message
	}
	message = shorten(message, maxMessageChars)
	number, hint := 0, ""
	for line := range bytes.Lines(f.text) {
		if number++; number > wrong.line {
			break
		}
		if number < wrong.line && !wrong.syntax {
			continue
		}
		if i := bytes.IndexFunc(line, isInvisible); i >= 0 && !bytes.Contains(line[:i], []byte("#")) {
			r, _ := utf8.DecodeRune(line[i:])
			hint = fmt.Sprintf("; line %d has %s (%U): type a plain space instead", number, invisibleChars[r], r)
		}
	}
	message += hint
	return fmt.Errorf("%s:%d: %s", f.name, wrong.line, message)
}

// shorten returns text as one printable line, truncated to most characters.
func shorten(text string, most int) string { return printable.Line(printable.Truncate(text, most)) }

// lineOf returns the line with this number, from 1, or nil.
func lineOf(text []byte, number int) []byte {
	for line := range bytes.Lines(text) {
		if number--; number == 0 {
			return line
		}
	}
	return nil
}
