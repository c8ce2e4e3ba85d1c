package sqltext

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// Mode holds the session settings that affect how the server tokenizes a statement. The zero value is a session with the default sql_mode
// and UTF-8.
type Mode struct {
	ANSIQuotes, NoBackslashEscapes bool
	// OtherCharset is true if the client's character set is not UTF-8.
	OtherCharset bool
	// Unknown is true if neither sql_mode nor the character set is known. Double quotes then hold a name, and a backslash in quotes counts as
	// Unclear.
	Unknown bool
	// Strict treats as Unclear whatever servers or character sets may read differently: a version comment for a MySQL after 8.0.26, a nested
	// comment, a name that begins with $, and non-ASCII bytes that are not UTF-8.
	Strict bool
}

// Kind is the kind of a token.
type Kind uint8

// The kinds of tokens. The zero Token has none.
const (
	Word       Kind = iota + 1 // a keyword, a number, or a name without quotes
	QuotedName                 // with its quotes
	Literal                    // a string, with its quotes
	Sign                       // one byte of punctuation or of an operator
	// Unclear is a token without text. It warns that the server may have tokenized what follows differently.
	Unclear
)

// Token is a part of a statement, as it was written.
type Token struct {
	Kind Kind
	Text string
	At   int // the offset of its first byte in the statement
}

// End is the offset after the token's last byte.
func (t Token) End() int { return t.At + len(t.Text) }

// Is reports whether the token is one of these keywords or signs, in whatever case.
func (t Token) Is(words ...string) bool {
	return (t.Kind == Word || t.Kind == Sign) &&
		slices.ContainsFunc(words, func(w string) bool { return len(w) == len(t.Text) && strings.EqualFold(w, t.Text) })
}

// Name returns the identifier that the token stands for, without quotes. It is empty for a string and for a sign.
func (t Token) Name() string {
	if t.Kind == Word || t.Kind == QuotedName && len(t.Text) > 1 {
		return Unquote(t.Text)
	}
	return ""
}

// Begins reports whether tokens begin with a phrase: keywords and signs with one space between them.
func Begins(tokens []Token, phrase string) bool {
	for word := range strings.SplitSeq(phrase, " ") {
		if len(tokens) == 0 || !tokens[0].Is(word) {
			return false
		}
		tokens = tokens[1:]
	}
	return true
}

// Join turns tokens back into text, with one space wherever white space or a comment separated them.
func Join(tokens []Token) string {
	var b strings.Builder
	for i, t := range tokens {
		if i > 0 && t.At > tokens[i-1].End() {
			b.WriteByte(' ')
		}
		b.WriteString(t.Text)
	}
	return b.String()
}

// Tokens cuts a statement into tokens, without its comments. Where the server may have read it in another way, certain is false
// and the tokens are the most likely reading.
//
// The text of a version comment, /*!80000 … */, is tokenized too, because a server removes the ! from such a comment if it did not execute
// it.
func Tokens(sql string, mode Mode) (tokens []Token, certain bool) {
	certain = true
	for t := range Scan(sql, mode) {
		if t.Kind == Unclear {
			certain = false
		} else {
			tokens = append(tokens, t)
		}
	}
	return tokens, certain
}

// Head returns at most the first n tokens of a statement, and reads no further. It stops after an Unclear token, which matches no keyword.
func Head(sql string, mode Mode, n int) (tokens []Token) {
	for t := range Scan(sql, mode) {
		if tokens = append(tokens, t); len(tokens) >= n || t.Kind == Unclear {
			break
		}
	}
	return tokens
}

// Scan yields the tokens of a statement. It yields an Unclear token before each place that the server may have read differently.
func Scan(sql string, mode Mode) iter.Seq[Token] {
	return func(yield func(Token) bool) {
		l := lexer{Mode: mode}
		for at := 0; at < len(sql); {
			kind, length, certain := l.next(sql[at:])
			text := sql[at : at+length]
			if certain = certain && l.isUnambiguous(kind, text); !certain && !yield(Token{Kind: Unclear, At: at}) {
				return
			}
			if kind != skipped && !yield(Token{kind, text, at}) {
				return
			}
			at += length
		}
		if l.versioned {
			yield(Token{Kind: Unclear, At: len(sql)})
		}
	}
}

// skipped is the token kind of white space, comments, and the delimiters of a version comment.
const skipped Kind = 0

// oldestVersion is the oldest MySQL that failoverd supports, as a version comment writes it.
const oldestVersion = "80026"

// lexer splits SQL text into tokens under a session's Mode.
type lexer struct {
	Mode
	versioned bool // the position is inside a version comment, /*! … */
}

// next returns the kind and length of the first token in sql, and whether the server certainly read it the same way.
func (l *lexer) next(sql string) (kind Kind, length int, certain bool) {
	switch c := sql[0]; {
	case isSpace(c):
		return skipped, 1, true
	case c == '#', strings.HasPrefix(sql, "--") && (len(sql) == 2 || sql[2] <= ' ' || sql[2] == 0x7f):
		line, _, _ := strings.Cut(sql, "\n")
		return skipped, len(line), true
	case l.versioned && strings.HasPrefix(sql, "*/"):
		l.versioned = false
		return skipped, 2, true
	case strings.HasPrefix(sql, "/*!"):
		version := leadingDigits(sql[3:])
		length = 3 + len(version)
		sixDigits := len(version) == 6 && length < len(sql) && isSpace(sql[length])
		everywhere := version == "" || len(version) == 5 && version <= oldestVersion
		certain = !l.versioned && (everywhere || !l.Strict && (len(version) == 5 || sixDigits))
		l.versioned = true
		return skipped, length, certain
	case strings.HasPrefix(sql, "/*"):
		text, rest, closed := strings.Cut(sql[2:], "*/")
		// A version comment that was not executed has a space for its !, and may have another comment within.
		mayNest := l.Strict || text != "" && len(leadingDigits(text[1:])) >= len(oldestVersion)
		nested := mayNest && strings.Contains(text+"*", "/*") || l.Strict && l.versioned
		return skipped, len(sql) - len(rest), closed && !nested
	case c == '`', c == '"' && (l.ANSIQuotes || l.Unknown):
		length, certain = quotedLength(sql, false)
		return QuotedName, length, certain
	case c == '\'', c == '"':
		length, certain = quotedLength(sql, !l.NoBackslashEscapes)
		return Literal, length, certain
	case isWordByte(c):
		for length < len(sql) && isWordByte(sql[length]) {
			length++
		}
		return Word, length, c != '$' || !l.Strict && !strings.Contains(sql[1:length], "$") // $tag$ begins a quote in 9.x and is a name in 8.0
	}
	return Sign, 1, sql[0] >= ' '
}

// quotedLength returns the length of the quoted string or name at the start of sql. An unterminated one takes all the rest. escapes means
// that a backslash escapes the next byte.
func quotedLength(sql string, escapes bool) (length int, closed bool) {
	for i, quote := 1, sql[0]; i < len(sql); i++ {
		switch {
		case sql[i] == '\\' && escapes, sql[i] == quote && i+1 < len(sql) && sql[i+1] == quote:
			i++
		case sql[i] == quote:
			return i + 1, true
		}
	}
	return len(sql), false
}

// isUnambiguous reports whether a token ends at the same place in every mode that the session may have had. In latin1,
// 0xA0 is a space. In sjis, gbk and big5, the second byte of a character can be that of a backslash or a backtick.
func (l *lexer) isUnambiguous(kind Kind, text string) bool {
	if !l.OtherCharset && !l.Unknown {
		return true
	}
	if l.Unknown && kind != skipped && strings.Contains(text, `\`) {
		return false
	}
	for i := range len(text) {
		hidesNext := kind != skipped && i+1 < len(text) && (text[i+1] == '\\' || text[i+1] == '`')
		if text[i] >= utf8.RuneSelf && (l.Strict || kind == Word || hidesNext) {
			return false
		}
	}
	return true
}

func leadingDigits(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, "0123456789"))]
}

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

func isWordByte(c byte) bool {
	return c >= utf8.RuneSelf || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}
