package load

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/jsondoc"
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

// typedValue is a value in a JSON document that the server would change when it parses the text, such as a DECIMAL. It is loaded with an
// explicit cast.
type typedValue struct {
	column int    // index of the JSON column in the row
	path   string // the value's JSON path, with quoted keys
	cast   string // the SQL expression for the value, with %s for token
	token  []byte // the value's text
}

// typedValuesInRow returns the JSON values of a row that need a cast; most rows have none. misreads is true if the server loses digits of
// some doubles when it parses JSON text.
func typedValuesInRow(columns []snapshot.Column, fields [][]byte, misreads bool) (all []typedValue, err error) {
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
		doubles := misreads && hasToken(doc, mayMisreadDouble)
		if !doubles && len(types) == 0 {
			continue
		}
		for _, o := range findTypedValues(doc, types, doubles) {
			o.column = i
			all = append(all, o)
		}
	}
	return all, nil
}

// jsonExpression returns an SQL expression that gives exactly the stored JSON document on every server.
func jsonExpression(c snapshot.Column, field []byte) (string, error) {
	odds, err := typedValuesInRow([]snapshot.Column{c}, [][]byte{field}, true)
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

// guessTypes returns, by offset, the numbers in a JSON text that must be DECIMALs, because no DOUBLE prints that way.
func guessTypes(doc []byte) (types map[int]jsondoc.Type) {
	jsondoc.EachToken(doc, func(at int, token []byte) {
		if isDecimal(token) {
			if types == nil {
				types = map[int]jsondoc.Type{}
			}
			types[at] = jsondoc.Decimal
		}
	})
	return types
}

// hasToken reports whether the predicate is true for any token of a JSON document.
func hasToken(doc []byte, such func(token []byte) bool) bool {
	found := false
	jsondoc.EachToken(doc, func(_ int, token []byte) {
		found = found || such(token)
	})
	return found
}

// isDecimal reports whether a JSON number would print differently after conversion to DOUBLE, and so must be a DECIMAL. The server prints a
// DOUBLE with the fewest digits that identify it, and with an exponent if it is very small or at least 1e15.
func isDecimal(token []byte) bool {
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

// mayMisreadDouble reports whether a token is a DOUBLE that MySQL bug 116160 may misread. The server reads the digits as an integer and
// scales it by a power of ten. That is exact if each of the two fits a DOUBLE, because only the result is then rounded.
func mayMisreadDouble(token []byte) bool {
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

// jsonLevel is an object or array that encloses the current token of a JSON document.
type jsonLevel struct {
	array bool
	index int    // the current position in an array
	key   string // the current key of an object, quoted
	value bool   // in an object: the next token is a value, not a key
}

// findTypedValues returns the path and SQL cast of each value in the JSON text doc that needs a cast to keep its type. types has those
// values' types, by byte offset. If doubles is true, every DOUBLE is included too.
func findTypedValues(doc []byte, types map[int]jsondoc.Type, doubles bool) (all []typedValue) {
	var levels []jsonLevel
	jsondoc.EachToken(doc, func(at int, token []byte) {
		if t, marked := types[at]; marked {
			cast, text := jsondoc.Cast(token, t)
			all = append(all, typedValue{path: jsonPath(levels), cast: cast, token: text})
			return
		}
		var in *jsonLevel
		if len(levels) > 0 {
			in = &levels[len(levels)-1]
		}
		switch token[0] {
		case '{', '[':
			levels = append(levels, jsonLevel{array: token[0] == '['})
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
				all = append(all, typedValue{path: jsonPath(levels), cast: "CAST(%s AS DOUBLE)", token: token})
			}
		}
	})
	return all
}

// jsonPath returns the JSON path, such as $."a"[2], of the value inside these nested objects and arrays.
func jsonPath(levels []jsonLevel) string {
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

// castPlan says how LOAD DATA repairs the JSON values whose type is lost in text, such as DECIMALs. Each is sent as an extra field, read
// into a variable (@odd0, @odd1, …), and cast back with JSON_REPLACE. Rows with the same plan are loaded by one statement.
type castPlan struct {
	sets    map[int]string // JSON_REPLACE arguments, by column index
	numbers int            // how many @odd variables the casts use
}

// castPlanOf returns the JSON_REPLACE arguments that give these JSON values of one row their exact types.
func castPlanOf(all []typedValue) castPlan {
	k := castPlan{sets: map[int]string{}, numbers: len(all)}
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
