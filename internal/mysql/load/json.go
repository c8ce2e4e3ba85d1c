package load

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/jsondoc"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// A server that reads the text of a JSON document makes a DOUBLE of every number with
// a point, and of whole numbers beyond 64 bits. A document may hold a DECIMAL there,
// put in by JSON functions: 2.50 would become 2.5, and long ones lose digits. Those
// numbers that no DOUBLE prints that way are therefore put in as what they are. A Typed
// column needs no such guess: its documents say which values are decimals, dates and so on.
//
// MySQL 8.0 and 8.4 also misread DOUBLEs with many digits: 123456789.12345679 becomes
// 123456789.1234568 (MySQL bug 116160). There all DOUBLEs of such a row are put in as
// what they are: all, so that rows of the same shape remain of one kind.

// odd is a value in a document of a row that a server would not read as it is.
type odd struct {
	column int
	path   string // of MySQL's JSON paths, keys quoted
	cast   string // the expression that makes it, with %s for token
	token  []byte
}

// oddValues are those of a row, none for most. misreads is whether the server does
// not read every DOUBLE as it is.
func oddValues(columns []snapshot.Column, fields [][]byte, misreads bool) (all []odd, err error) {
	for i, c := range columns {
		if c.Kind != "json" || fields[i] == nil {
			continue
		}
		doc := jsondoc.Text(fields[i])
		types, err := jsondoc.Types(fields[i])
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", c.Name, err)
		}
		if !c.Typed {
			types = guessTypes(doc)
		}
		doubles := misreads && has(doc, isLong)
		if !doubles && len(types) == 0 {
			continue
		}
		for _, o := range oddIn(doc, types, doubles) {
			o.column = i
			all = append(all, o)
		}
	}
	return all, nil
}

// jsonExpression is a stored document as an SQL expression that every server reads as it is.
func jsonExpression(c snapshot.Column, field []byte) (string, error) {
	odds, err := oddValues([]snapshot.Column{c}, [][]byte{field}, true)
	value := "CAST(CONVERT(" + sqltext.String(string(jsondoc.Text(field))) + " USING utf8mb4) AS JSON)"
	if err != nil || len(odds) == 0 {
		return value, err
	}
	arguments := []string{value}
	for _, o := range odds {
		arguments = append(arguments, sqltext.String(o.path), fmt.Sprintf(o.cast, sqltext.String(string(o.token))))
	}
	return "JSON_REPLACE(" + strings.Join(arguments, ", ") + ")", nil
}

// guessTypes finds the numbers in a document's text that can only be decimals.
func guessTypes(doc []byte) (types map[int]jsondoc.Type) {
	jsondoc.EachToken(doc, func(at int, token []byte) {
		if isOdd(token) {
			if types == nil {
				types = map[int]jsondoc.Type{}
			}
			types[at] = jsondoc.Decimal
		}
	})
	return types
}

// has says whether there is such a token, without asking where.
func has(doc []byte, such func(token []byte) bool) bool {
	found := false
	jsondoc.EachToken(doc, func(_ int, token []byte) {
		found = found || such(token)
	})
	return found
}

// isOdd says whether a token is a number that would be printed otherwise once it had
// been a DOUBLE. The server prints DOUBLEs from 1e15 on, and very small ones, with an
// exponent, and the fewest digits that tell them from their neighbours.
func isOdd(token []byte) bool {
	if !jsondoc.IsNumber(token) {
		return false
	}
	text := string(token)
	if strings.ContainsAny(text, "eE") {
		return false
	}
	if !strings.Contains(text, ".") {
		if len(text) < 19 {
			return false
		}
		_, signed := strconv.ParseInt(text, 10, 64)
		_, unsigned := strconv.ParseUint(text, 10, 64)
		return signed != nil && unsigned != nil
	}
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return true
	}
	if size := math.Abs(number); size >= 1e15 || size != 0 && size < 1e-14 {
		return true
	}
	plain := strconv.FormatFloat(number, 'f', -1, 64)
	if !strings.Contains(plain, ".") {
		plain += ".0"
	}
	return plain != text
}

// isDouble says whether a token is a number that a server reads as a DOUBLE.
func isDouble(token []byte) bool {
	return jsondoc.IsNumber(token) && bytes.ContainsAny(token, ".eE")
}

// isLong says whether a token is a DOUBLE that a server which misreads some may misread.
// It takes the digits for a whole number, and multiplies or divides that by a power of
// ten: exact if a DOUBLE holds each of the two, for then only the result is rounded.
func isLong(token []byte) bool {
	if !isDouble(token) {
		return false
	}
	mantissa, exponent, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(string(token), "-")), "e")
	power, _ := strconv.Atoi(exponent) // none is 0
	whole, fraction, _ := strings.Cut(mantissa, ".")
	power -= len(fraction)
	digits, err := strconv.ParseUint(whole+fraction, 10, 64)
	return err != nil || digits > 1<<53 || power < -22 || power > 22
}

// level is an object or array that the walk is in.
type level struct {
	array bool
	index int
	key   string // the last one, quoted
	value bool   // a value comes next, in an object
}

// oddIn finds the paths of the values whose types are given by their offsets; with
// doubles also those of every DOUBLE.
func oddIn(doc []byte, types map[int]jsondoc.Type, doubles bool) (all []odd) {
	var levels []level
	jsondoc.EachToken(doc, func(at int, token []byte) {
		if t, marked := types[at]; marked {
			cast, text := jsondoc.Cast(token, t)
			all = append(all, odd{path: pathOf(levels), cast: cast, token: text})
			return
		}
		var in *level
		if len(levels) > 0 {
			in = &levels[len(levels)-1]
		}
		switch token[0] {
		case '{', '[':
			levels = append(levels, level{array: token[0] == '['})
		case '}', ']':
			levels = levels[:len(levels)-1]
		case ',':
			in.index++
			in.value = false
		case ':':
			in.value = true
		case '"':
			if in != nil && !in.array && !in.value {
				in.key = string(token)
			}
		default:
			if doubles && isDouble(token) {
				all = append(all, odd{path: pathOf(levels), cast: "CAST(%s AS DOUBLE)", token: token})
			}
		}
	})
	return all
}

func pathOf(levels []level) string {
	var b strings.Builder
	b.WriteByte('$')
	for _, l := range levels {
		if l.array {
			fmt.Fprintf(&b, "[%d]", l.index)
		} else {
			b.WriteString("." + l.key)
		}
	}
	return b.String()
}

// oddKind is what puts the odd numbers of a row into its documents: an expression for
// each column, of the variables @odd0, @odd1 and so on, so many. Rows of one kind go
// in together.
type oddKind struct {
	sets    map[int]string
	numbers int
}

func kindOf(all []odd) oddKind {
	k := oddKind{sets: map[int]string{}, numbers: len(all)}
	sets := map[int]*strings.Builder{}
	for n, o := range all {
		if sets[o.column] == nil {
			sets[o.column] = new(strings.Builder)
		}
		fmt.Fprintf(sets[o.column], ", %s, "+o.cast, sqltext.String(o.path), fmt.Sprintf("@odd%d", n))
	}
	for column, set := range sets {
		k.sets[column] = set.String()
	}
	return k
}
