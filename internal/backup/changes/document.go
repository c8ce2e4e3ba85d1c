package changes

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/failoverd/failoverd/internal/backup/jsondoc"
)

var errTruncatedJSON = errors.New("JSON document in the binary log is cut off")

// The types of values in a binary JSON document (MySQL source, sql-common/json_binary.h).
const (
	jsonSmallObject = iota
	jsonLargeObject
	jsonSmallArray
	jsonLargeArray
	jsonLiteral
	jsonInt16
	jsonUint16
	jsonInt32
	jsonUint32
	jsonInt64
	jsonUint64
	jsonDouble
	jsonString
	jsonOpaque = 15
)

// maxJSONDepth is deeper than the 100 levels that MySQL allows.
const maxJSONDepth = 200

// appendDocument appends the text of a binary JSON document, exactly as the server prints the column. If typed is true, it also appends the
// value types that the text does not show (see package jsondoc).
func appendDocument(dst, document []byte, typed bool) ([]byte, error) {
	if len(document) == 0 {
		return append(dst, "null"...), nil // what a column without a value means
	}
	p := jsonPrinter{start: len(dst)}
	dst, err := p.appendValue(dst, document[0], document[1:], maxJSONDepth)
	if err != nil || !typed {
		return dst, err
	}
	return jsondoc.AppendMarks(dst, p.marks), nil
}

// jsonPrinter converts one binary JSON document to text, and records the value types that the text does not show.
type jsonPrinter struct {
	start int // where the text begins in dst
	marks []jsondoc.Mark
}

// opaqueTypes maps the opaque JSON values that the server prints as decimals, dates and times to their types.
var opaqueTypes = map[byte]jsondoc.Type{gomysql.MYSQL_TYPE_NEWDECIMAL: jsondoc.Decimal, gomysql.MYSQL_TYPE_DATE: jsondoc.Date,
	gomysql.MYSQL_TYPE_TIME: jsondoc.Time, gomysql.MYSQL_TYPE_DATETIME: jsondoc.Datetime, gomysql.MYSQL_TYPE_TIMESTAMP: jsondoc.Timestamp}

// appendValue appends one JSON value, and records its type if the text does not show it.
func (p *jsonPrinter) appendValue(dst []byte, kind byte, data []byte, depth int) ([]byte, error) {
	at := len(dst)
	dst, err := p.appendJSON(dst, kind, data, depth)
	if err != nil {
		return nil, err
	}
	var t jsondoc.Type
	switch kind {
	case jsonInt64:
		t = jsondoc.Signed
	case jsonUint16, jsonUint32, jsonUint64:
		t = jsondoc.Unsigned
	case jsonOpaque:
		t = cmp.Or(opaqueTypes[data[0]], jsondoc.Opaque)
	}
	if t != 0 && jsondoc.NeedsMark(dst[at:], t) {
		p.marks = append(p.marks, jsondoc.Mark{At: at - p.start, Type: t})
	}
	return dst, nil
}

// appendJSON appends the text of one binary JSON value of the given kind.
func (p *jsonPrinter) appendJSON(dst []byte, kind byte, data []byte, depth int) ([]byte, error) {
	if depth == 0 {
		return nil, errTruncatedJSON
	}
	need := map[byte]int{jsonLiteral: 1, jsonInt16: 2, jsonUint16: 2, jsonInt32: 4, jsonUint32: 4, jsonInt64: 8, jsonUint64: 8,
		jsonDouble: 8}[kind]
	if len(data) < need {
		return nil, errTruncatedJSON
	}
	switch kind {
	case jsonSmallObject:
		return p.appendContainer(dst, data, 2, true, depth)
	case jsonLargeObject:
		return p.appendContainer(dst, data, 4, true, depth)
	case jsonSmallArray:
		return p.appendContainer(dst, data, 2, false, depth)
	case jsonLargeArray:
		return p.appendContainer(dst, data, 4, false, depth)
	case jsonLiteral:
		literal, known := map[byte]string{0: "null", 1: "true", 2: "false"}[data[0]]
		if !known {
			return nil, fmt.Errorf("JSON literal %d is not known", data[0])
		}
		return append(dst, literal...), nil
	case jsonInt16:
		return strconv.AppendInt(dst, int64(int16(littleEndian(data[:2]))), 10), nil
	case jsonUint16:
		return strconv.AppendUint(dst, littleEndian(data[:2]), 10), nil
	case jsonInt32:
		return strconv.AppendInt(dst, int64(int32(littleEndian(data[:4]))), 10), nil
	case jsonUint32:
		return strconv.AppendUint(dst, littleEndian(data[:4]), 10), nil
	case jsonInt64:
		return strconv.AppendInt(dst, int64(littleEndian(data[:8])), 10), nil
	case jsonUint64:
		return strconv.AppendUint(dst, littleEndian(data[:8]), 10), nil
	case jsonDouble:
		return appendDouble(dst, math.Float64frombits(littleEndian(data[:8]))), nil
	case jsonString:
		text, err := readVarBytes(data)
		if err != nil {
			return nil, err
		}
		return appendQuoted(dst, text), nil
	case jsonOpaque:
		text, err := readVarBytes(data[min(1, len(data)):])
		if err != nil {
			return nil, err
		}
		return appendOpaque(dst, data[0], text)
	}
	return nil, fmt.Errorf("JSON type %d is not known", kind)
}

// appendContainer appends the text of a binary JSON object or array. data holds the element count, the size, an entry for each key and
// value, then the keys and values. word is the size of a count or offset in bytes.
func (p *jsonPrinter) appendContainer(dst, data []byte, word int, isObject bool, depth int) ([]byte, error) {
	if len(data) < 2*word {
		return nil, errTruncatedJSON
	}
	count := int(littleEndian(data[:word]))
	keyEntry, valueEntry := 0, 1+word
	if isObject {
		keyEntry = word + 2
	}
	values := 2*word + count*keyEntry
	if count > len(data) || values+count*valueEntry > len(data) {
		return nil, errTruncatedJSON
	}
	ends := "[]"
	if isObject {
		ends = "{}"
	}
	dst = append(dst, ends[0])
	for i := range count {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		if isObject {
			entry := data[2*word+i*keyEntry:]
			start, size := int(littleEndian(entry[:word])), int(littleEndian(entry[word:word+2]))
			if start+size > len(data) {
				return nil, errTruncatedJSON
			}
			dst = append(appendQuoted(dst, data[start:start+size]), ": "...)
		}
		entry := data[values+i*valueEntry:]
		kind, value := entry[0], entry[1:1+word]
		isInlined := kind == jsonLiteral || kind == jsonInt16 || kind == jsonUint16 || word == 4 && (kind == jsonInt32 || kind == jsonUint32)
		if !isInlined {
			start := int(littleEndian(value))
			if start > len(data) {
				return nil, errTruncatedJSON
			}
			value = data[start:]
		}
		var err error
		if dst, err = p.appendValue(dst, kind, value, depth-1); err != nil {
			return nil, err
		}
	}
	return append(dst, ends[1]), nil
}

// readVarBytes returns the bytes that follow a variable-length size prefix.
func readVarBytes(data []byte) ([]byte, error) {
	size, used := binary.Uvarint(data)
	if used <= 0 || size > uint64(len(data)-used) {
		return nil, errTruncatedJSON
	}
	return data[used : used+int(size)], nil
}

// appendOpaque appends a MySQL value that JSON has no type for: a decimal, a date, a time or binary data.
func appendOpaque(dst []byte, kind byte, data []byte) ([]byte, error) {
	switch kind {
	case gomysql.MYSQL_TYPE_NEWDECIMAL:
		if len(data) < 3 || len(data)-2 != decimalSize(int(data[0]), int(data[1])) {
			return nil, errTruncatedJSON
		}
		return appendDecimal(dst, data[2:], int(data[0]), int(data[1]), 0), nil
	case gomysql.MYSQL_TYPE_DATE, gomysql.MYSQL_TYPE_DATETIME, gomysql.MYSQL_TYPE_TIMESTAMP, gomysql.MYSQL_TYPE_TIME:
		if len(data) != 8 {
			return nil, errTruncatedJSON
		}
		packed := int64(littleEndian(data))
		negative := packed < 0
		if negative {
			packed = -packed
		}
		m := unpackDatetime(packed >> 24)
		m.micro = int(packed & (1<<24 - 1))
		switch kind {
		case gomysql.MYSQL_TYPE_DATE:
			return fmt.Appendf(dst, `"%04d-%02d-%02d"`, m.year, m.month, m.day), nil
		case gomysql.MYSQL_TYPE_TIME:
			sign, hours := "", int(packed>>36)&1023
			if negative {
				sign = "-"
			}
			return fmt.Appendf(dst, `"%s%02d:%02d:%02d.%06d"`, sign, hours, m.minute, m.sec, m.micro), nil
		}
		return fmt.Appendf(dst, `"%04d-%02d-%02d %02d:%02d:%02d.%06d"`, m.year, m.month, m.day, m.hour, m.minute, m.sec, m.micro), nil
	}
	// The server breaks base64 into lines of 76 characters; how it prints a line's end depends on its version.
	if len(data) > 57 {
		return nil, fmt.Errorf("a JSON document holds binary data of %d bytes, which servers print in different ways", len(data))
	}
	dst = fmt.Appendf(dst, `"base64:type%d:`, kind)
	return append(base64.StdEncoding.AppendEncode(dst, data), '"'), nil
}

// appendDouble appends a double as the server's my_gcvt prints it, with the fewest digits that identify it. It uses an exponent only for
// more than 15 digits before the point and none after it, or more than 14 zeros after it. The text always has a point or an exponent, so
// that it is not read as an integer.
func appendDouble(dst []byte, v float64) []byte {
	var buffer [32]byte
	text := strconv.AppendFloat(buffer[:0], v, 'e', -1, 64)
	exponentAt := len(text) - 1
	for text[exponentAt] != 'e' {
		exponentAt--
	}
	exponent, _ := strconv.Atoi(string(text[exponentAt+1:])) // as FormatFloat wrote it
	if before := exponent + 1; v == 0 || before >= -14 && (before <= 15 || v != math.Trunc(v)) {
		plain := strconv.AppendFloat(buffer[:0], v, 'f', -1, 64)
		dst = append(dst, plain...)
		if v == math.Trunc(v) {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = append(append(dst, text[:exponentAt]...), 'e')
	return strconv.AppendInt(dst, int64(exponent), 10)
}

const hexDigits = "0123456789abcdef"

// appendQuoted appends text as a JSON string, and escapes only what JSON requires.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\b':
			dst = append(dst, `\b`...)
		case c == '\t':
			dst = append(dst, `\t`...)
		case c == '\n':
			dst = append(dst, `\n`...)
		case c == '\f':
			dst = append(dst, `\f`...)
		case c == '\r':
			dst = append(dst, `\r`...)
		case c < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
