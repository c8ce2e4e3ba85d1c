package yamlfile

import (
	"bytes"
	"errors"
	"io"
	"runtime/debug"
	"sync"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// The limits of a file, beside textfile.MaxBytes. The largest inventory that can be published has about 7,500 products, and
// 474,000 keys and values if each product has every key. docs/configuration.md states the main ones.
const (
	// maxValues is how many keys and values a file may have, and how many lines. The parser needs 200 bytes for each.
	maxValues = 480_000
	// bracketWeight is how many times the values in the largest pair of brackets count, because the parser keeps their tokens too.
	bracketWeight = 10
	// maxEntries is the length of one list or map, and the number of documents.
	maxEntries = 10_000
	maxDepth   = 32
	// maxScalar is the length of one key or value, in bytes.
	maxScalar = 64 << 10
	// maxExpandedValues and maxExpandedBytes limit a file in which each alias counts as what it stands for.
	maxExpandedValues = 1_000_000
	maxExpandedBytes  = 16 << 20
)

// tooDeep returns the error for lists and maps that are nested deeper than maxDepth at this line.
func tooDeep(line int) *lineError {
	return lineErrorf(line, nil, "lists and maps are nested more than %d deep, which is the limit", maxDepth)
}

// checkText rejects text that is not plain UTF-8 or has too many values, before the parser sees it. It returns the estimated number of
// values.
func checkText(text []byte) (int, *lineError) {
	var values valueCounter
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return 0, lineErrorf(number, nil, "this line is not UTF-8: save the file in that encoding")
		}
		if i := bytes.IndexFunc(line, isForbiddenRune); i >= 0 {
			r, _ := utf8.DecodeRune(line[i:])
			return 0, lineErrorf(number, nil, "this line has the control character %U: remove it", r)
		}
		if bytes.HasPrefix(line, []byte("%TAG")) { // each use of a tag would copy its prefix
			return 0, lineErrorf(number, nil, "failoverd reads no %%TAG directive: remove this line")
		}
		if values.add(line, isComment(line)); values.total > maxValues || number > maxValues {
			return 0, lineErrorf(number, nil, "the file has more than %d lines, or keys and values, which is the limit", maxValues)
		}
	}
	return values.total, nil
}

// largeFileValues is the number of keys and values from which SaveMemory treats a file as large.
const largeFileValues = 100_000

// oneLargeFile lets only one large YAML file be processed at a time, to limit memory use.
var oneLargeFile sync.Mutex

// SaveMemory limits memory use while a large file is processed: until done is called, other large files wait and the GC runs more often. A
// file at the limit would take 200 MB otherwise. It does nothing for a small file.
func (f *File) SaveMemory() (done func()) {
	if f.values < largeFileValues {
		return func() {}
	}
	oneLargeFile.Lock()
	usual := debug.SetGCPercent(25)
	return func() {
		debug.SetGCPercent(usual)
		oneLargeFile.Unlock()
	}
}

// isForbiddenRune reports whether a file may not contain r: a control character other than tab and newline, a Unicode line or paragraph
// separator, U+FFFE or U+FFFF.
func isForbiddenRune(r rune) bool {
	return unicode.IsControl(r) && r != '\t' && r != '\n' || r == '\u2028' || r == '\u2029' || r == '\ufffe' || r == '\uffff'
}

// valueCounter estimates the number of keys and values in YAML text from its punctuation, without parsing. Punctuation in quotes counts
// too.
type valueCounter struct {
	total int
	// paid is true if the pair whose colon comes next was already counted at a comma or a brace.
	paid bool
	// inMap is true if the last bracket opened a map, and was neither in quotes nor in a comment.
	inMap  bool
	quoted bool // an odd number of quotes, or a #, came before in this line
	last   byte // the last byte that was not white space
}

// isComment reports whether a line is only a comment. A line with a quote never counts: it may be the end of a quoted value.
func isComment(line []byte) bool {
	rest := bytes.TrimLeft(line, " \t")
	return len(rest) > 0 && rest[0] == '#' && !bytes.ContainsAny(rest, `"'`)
}

// add counts a line, or a part of it. A comment costs the parser as much as a pair.
func (c *valueCounter) add(line []byte, comment bool) {
	if comment || line[0] == '.' || line[0] == '%' { // the end of a document, or a directive
		c.total += 2
	}
	if comment {
		return
	}
	for i, b := range line {
		ends := i+1 == len(line) || line[i+1] <= ' '
		switch b {
		case '[':
			c.total, c.paid, c.inMap = c.total+1, false, false
		case '{':
			c.total, c.paid, c.inMap = c.total+2, !c.quoted, !c.quoted
		case ',':
			c.total, c.paid = c.total+2, c.inMap
		case '}', ']':
			c.paid, c.inMap = false, false
		case '\n':
			c.quoted = false
		case ':':
			if ends || bytes.IndexByte([]byte(`,[]{}"'`), line[i+1]) >= 0 || i > 0 && bytes.IndexByte([]byte(`]}"' `), line[i-1]) >= 0 {
				if !c.paid {
					c.total += 2
				}
				c.paid = false
			}
		case '?':
			c.total += 2
		case '#':
			c.total, c.quoted = c.total+2, true
		case '&', '!', '*':
			c.total++
		case '"', '\'':
			c.quoted = !c.quoted
			if c.last == '"' || c.last == '\'' { // values without a comma between them
				c.total++
			}
		case '-':
			if ends {
				c.total++
			} else if i >= 4 && len(bytes.Trim(line[i-4:i], "0123456789")) == 0 { // the parser tries four forms of dates on it
				c.total += 3
			}
		}
		if b > ' ' {
			c.last = b
		}
	}
}

// limitReader feeds text to the YAML parser in small parts, and stops it when the nesting or one pair of brackets exceeds its limit. It
// implements io.Reader and yaml.LoaderLimitsPlugin.
type limitReader struct {
	rest, line []byte // what is left of the text, and of the present line
	number     int    // the number of the current line
	comment    bool   // true if the current line is a comment
	values     valueCounter
	// opened is the line where the parser last began a list or map outside all brackets, and before is the count of values then.
	opened, before int
	// streamed is how many levels of brackets the parser is known to read without keeping their tokens.
	streamed int
	// longest is the highest number of values counted between two updates of opened.
	longest  int
	limitErr *lineError // the limit that was exceeded, or nil
}

// errLimit stops the parser when a YAML file exceeds a limit. limitReader.limitErr says which.
var errLimit = errors.New("past a limit")

// Read gives the parser the next part of the current line, at most 512 bytes. It fails when the text has too many values.
func (m *limitReader) Read(p []byte) (int, error) {
	if len(m.line) == 0 {
		if len(m.rest) == 0 {
			return 0, io.EOF
		}
		end := bytes.IndexByte(m.rest, '\n') + 1
		if end == 0 {
			end = len(m.rest)
		}
		m.line, m.rest, m.number = m.rest[:end], m.rest[end:], m.number+1
		m.comment = isComment(m.line)
	}
	n := copy(p, m.line[:min(len(m.line), 512)])
	m.values.add(m.line[:n], m.comment)
	m.line = m.line[n:]
	m.longest = max(m.longest, m.values.total-m.before)
	if m.values.total+(bracketWeight-1)*m.longest > maxValues {
		m.limitErr = lineErrorf(max(m.opened, 1), nil,
			"the file has more than %d keys and values, which is the limit. Those in the largest pair of "+
				"brackets count %d times: close the bracket, or write the list or map with indentation", maxValues, bracketWeight)
		return 0, errLimit
	}
	return n, nil
}

// CheckDepth is called by the parser at the start of a list or map. It fails if the nesting exceeds maxDepth.
func (m *limitReader) CheckDepth(depth int, ctx *yaml.DepthContext) error {
	if depth > maxDepth {
		m.limitErr = tooDeep(m.number)
		return errLimit
	}
	if ctx.Kind != yaml.DepthKindFlow || depth <= m.streamed+1 {
		m.opened, m.before = m.number, m.values.total
	}
	return nil
}

// CheckAlias accepts every alias. The parser expands none: resolve expands and counts them.
func (*limitReader) CheckAlias(int, int) error { return nil }
