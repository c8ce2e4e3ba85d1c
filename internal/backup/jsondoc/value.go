// Package jsondoc keeps the types of the values in a MySQL JSON document, which its text does not show: a DATETIME is printed as a string
// is, and a DECIMAL as a DOUBLE is. The package must not open a connection.
//
// The stored form of a document is its text. If a server that reads this text would give some values another type, a
// zero byte and their marks follow: for each value its offset in the text in decimal digits, and the letter of its Type.
package jsondoc

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Type is the MySQL type of a value in a JSON document. The letters are part of the stored format.
type Type byte

// The types that a document's text may hide.
const (
	Signed    Type = 'i'
	Unsigned  Type = 'u'
	Decimal   Type = 'n'
	Date      Type = 'd'
	Time      Type = 't'
	Datetime  Type = 'm'
	Timestamp Type = 's'
	Opaque    Type = 'o' // bytes of another SQL type, printed as "base64:type15:…"
)

// Mark records the MySQL type of a JSON value, which the document's text alone would lose. At is the value's offset in the text.
type Mark struct {
	At   int
	Type Type
}

// NeedsMark reports whether a JSON value needs a Mark (a type annotation), because its text, token, does not tell its MySQL type t. For an
// integer the text is enough if MySQL would parse it as t: unsigned from 2^32 on, and signed below. The result is false for an Opaque value
// that SQL cannot recreate.
func NeedsMark(token []byte, t Type) bool {
	switch t {
	case Signed, Unsigned:
		n, err := strconv.ParseUint(string(token), 10, 64)
		return (err == nil && n > math.MaxUint32) != (t == Unsigned)
	case Opaque:
		_, _, known := decodeOpaque(token)
		return known
	}
	return true
}

// AppendMarks appends marks (type annotations), which are in the order of their offsets, to a document's text.
func AppendMarks(text []byte, marks []Mark) []byte {
	if len(marks) > 0 {
		text = append(text, 0)
	}
	for _, m := range marks {
		text = append(strconv.AppendInt(text, int64(m.At), 10), byte(m.Type))
	}
	return text
}

// Text returns the JSON text of a stored document, without the type annotations that follow a zero byte. The text itself has no zero byte,
// because the server escapes them.
func Text(stored []byte) []byte {
	text, _, _ := bytes.Cut(stored, []byte{0})
	return text
}

// Types returns the MySQL types that are stored after a document's JSON text, by each value's offset in the text. It is nil without any.
func Types(stored []byte) (map[int]Type, error) {
	_, marks, marked := bytes.Cut(stored, []byte{0})
	if !marked {
		return nil, nil
	}
	types, at := map[int]Type{}, 0
	for _, c := range marks {
		switch {
		case c >= '0' && c <= '9':
			at = at*10 + int(c-'0')
		case slices.Contains([]Type{Signed, Unsigned, Decimal, Date, Time, Datetime, Timestamp, Opaque}, Type(c)):
			types[at], at = Type(c), 0
		default:
			return nil, fmt.Errorf("a JSON document has a value of the unknown type %q: use a newer failoverd", c)
		}
	}
	return types, nil
}

// EachToken calls use with each number, each whole string and each other byte of a JSON text, and its offset.
func EachToken(text []byte, use func(at int, token []byte)) {
	for i := 0; i < len(text); {
		end := i + 1
		switch c := text[i]; {
		case c == '"':
			for end < len(text) && text[end] != '"' {
				if text[end] == '\\' {
					end++
				}
				end++
			}
			end = min(end+1, len(text))
		case IsNumber(text[i:]):
			for end < len(text) && (text[end] >= '0' && text[end] <= '9' || bytes.IndexByte([]byte("+-.eE"), text[end]) >= 0) {
				end++
			}
		}
		use(i, text[i:end])
		i = end
	}
}

// IsNumber reports whether a token is a number.
func IsNumber(token []byte) bool { return token[0] == '-' || token[0] >= '0' && token[0] <= '9' }
