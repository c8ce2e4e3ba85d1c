package jsondoc

import (
	"bytes"
	"fmt"
	"strconv"
)

// TypeListSQL is an expression that lists the types in a JSON column, because no function returns a document's binary
// form. Each entry is a number and a type. The document itself is 0, the members of objects count up from 1, and the
// elements of arrays count down from -1. The session needs a large group_concat_max_len.
func TypeListSQL(column string) string {
	return fmt.Sprintf(`CONCAT_WS(',', CONCAT('0 ', JSON_TYPE(%[1]s)),
 (SELECT GROUP_CONCAT(COALESCE(CAST(m AS SIGNED), -CAST(e AS SIGNED)), ' ', JSON_TYPE(COALESCE(mv, ev)))
  FROM JSON_TABLE(%[1]s, '$' COLUMNS (NESTED PATH '$**.*' COLUMNS (m FOR ORDINALITY, mv JSON PATH '$'),
   NESTED PATH '$**[*]' COLUMNS (e FOR ORDINALITY, ev JSON PATH '$'))) failoverd_values
  WHERE CAST(JSON_TYPE(COALESCE(mv, ev)) AS BINARY) NOT IN ('OBJECT', 'ARRAY', 'STRING', 'INTEGER', 'DOUBLE', 'BOOLEAN', 'NULL')))`, column)
}

// typeNames maps the results of JSON_TYPE to the types that JSON text hides.
var typeNames = map[string]Type{"UNSIGNED INTEGER": Unsigned, "DECIMAL": Decimal, "DATE": Date, "TIME": Time, "DATETIME": Datetime,
	"TIMESTAMP": Timestamp, "BLOB": Opaque, "BIT": Opaque, "OPAQUE": Opaque}

// AppendWithTypes appends to dst a document's JSON text, and then the MySQL types that the text alone would lose. listing is the server's
// list of the document's types, from TypeListSQL.
func AppendWithTypes(dst, text, listing []byte) ([]byte, error) {
	var types map[int]Type
	for entry := range bytes.SplitSeq(listing, []byte(",")) {
		number, name, _ := bytes.Cut(entry, []byte(" "))
		n, err := strconv.Atoi(string(number))
		if err != nil {
			return nil, fmt.Errorf("the server did not list the types in a JSON document of %d bytes: raise its max_allowed_packet", len(text))
		}
		if t, hidden := typeNames[string(name)]; hidden {
			if types == nil {
				types = map[int]Type{}
			}
			types[n] = t
		}
	}
	dst = append(dst, text...)
	if types == nil && !hasTenDigits(text) {
		return dst, nil
	}
	var marks []Mark
	for _, s := range findScalars(text) {
		t, listed := types[s.number]
		if !listed && IsNumber(s.token) && !bytes.ContainsAny(s.token, ".eE") {
			t, listed = Signed, true
		}
		if listed && NeedsMark(s.token, t) {
			marks = append(marks, Mark{At: s.at, Type: t})
		}
	}
	return AppendMarks(dst, marks), nil
}

// hasTenDigits reports whether a text may hold a number of 2^32 or more.
func hasTenDigits(text []byte) bool {
	run := 0
	for _, c := range text {
		if c < '0' || c > '9' {
			run = 0
		} else if run++; run == 10 {
			return true
		}
	}
	return false
}

// scalar is a number or a string in a JSON document, with its ordinal in the server's list of the document's types.
type scalar struct {
	at     int // the offset in the JSON text
	token  []byte
	number int        // the ordinal
	in     *container // the enclosing object or array; nil if the scalar is the whole document
}

// container is a JSON object or array.
type container struct {
	array  bool
	size   int // the number of its members or elements
	before int // the total size of the earlier containers of the same kind
}

// findScalars returns the numbers and strings of a JSON text. It numbers them as the server does: container by container, in the order in
// which those begin.
func findScalars(text []byte) (all []scalar) {
	var containers, open []*container
	isKey := false
	EachToken(text, func(at int, token []byte) {
		switch c := token[0]; {
		case c == '{' || c == '[':
			in := &container{array: c == '[', size: 1}
			if rest := text[at+1:]; len(rest) > 0 && (rest[0] == '}' || rest[0] == ']') {
				in.size = 0
			}
			containers, open, isKey = append(containers, in), append(open, in), !in.array
		case len(open) == 0:
			if c == '"' || IsNumber(token) {
				all = append(all, scalar{at: at, token: token})
			}
		case c == '}' || c == ']':
			open = open[:len(open)-1]
		case c == ',':
			in := open[len(open)-1]
			in.size++
			isKey = !in.array
		case c == ':':
			isKey = false
		case c == '"' && !isKey || IsNumber(token):
			in := open[len(open)-1]
			all = append(all, scalar{at: at, token: token, number: in.size, in: in})
		}
	})
	counted := map[bool]int{}
	for _, c := range containers {
		c.before = counted[c.array]
		counted[c.array] += c.size
	}
	for i := range all {
		if s := &all[i]; s.in != nil {
			if s.number += s.in.before; s.in.array {
				s.number = -s.number
			}
		}
	}
	return all
}
