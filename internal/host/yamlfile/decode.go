package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/failoverd/failoverd/internal/host/duration"
)

// Unmarshaler is a type that decodes its own YAML value. It calls unmarshal with a pointer to each form that it wants to try.
type Unmarshaler interface {
	UnmarshalYAML(unmarshal func(any) error) error
}

// maxWarnings limits the warnings about one file.
const maxWarnings = 10

// decoder fills Go values from resolved YAML nodes. The library's decoder is not used: it does not stop at the first error, compares each
// key with every other, and its errors quote values but name no key.
type decoder struct {
	file     *File
	fields   map[reflect.Type]map[string]int // the index of each field, by key
	warnings []*lineError
}

// decode fills out from the node n. A null node leaves out unchanged. at is the node's YAML path, for errors.
func (d *decoder) decode(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	if isNull(n) {
		return nil
	}
	if own, ok := reflect.TypeAssert[Unmarshaler](out.Addr()); ok {
		return d.decodeCustom(n, own, at)
	}
	switch out.Kind() {
	case reflect.Pointer:
		out.Set(reflect.New(out.Type().Elem()))
		return d.decode(n, out.Elem(), at)
	case reflect.Struct, reflect.Map:
		if n.Kind != yaml.MappingNode {
			return lineErrorf(n.Line, at, "want a map of keys and values, not %s", kindOf(n))
		}
		if out.Kind() == reflect.Map {
			return d.decodeMap(n, out, at)
		}
		return d.decodeStruct(n, out, at)
	case reflect.Slice:
		return d.decodeList(n, out, at)
	}
	return d.decodeScalar(n, out, at)
}

// decodeCustom decodes n with the type's own UnmarshalYAML, and adds the line and key to its error.
func (d *decoder) decodeCustom(n *yaml.Node, own Unmarshaler, at *keyPath) *lineError {
	err := own.UnmarshalYAML(func(out any) error {
		if wrong := d.decode(n, reflect.ValueOf(out).Elem(), at); wrong != nil {
			return wrong
		}
		return nil
	})
	if wrong, located := errors.AsType[*lineError](err); located || err == nil {
		return wrong
	}
	return lineErrorf(n.Line, at, "%v", err)
}

// decodeList decodes the YAML sequence n into the slice out. at is n's path in the file, for errors.
func (d *decoder) decodeList(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	if n.Kind != yaml.SequenceNode {
		return lineErrorf(n.Line, at, "want a list such as [a, b], not %s", kindOf(n))
	}
	out.Set(reflect.MakeSlice(out.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		if isNull(item) && out.Type().Elem().Kind() == reflect.Struct {
			return lineErrorf(item.Line, at.withIndex(i), "the item is empty: remove it")
		}
		if wrong := d.decode(item, out.Index(i), at.withIndex(i)); wrong != nil {
			return wrong
		}
	}
	return nil
}

// decodeMap decodes the YAML mapping n into the map out. at is n's path in the file, for errors.
func (d *decoder) decodeMap(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	out.Set(reflect.MakeMap(out.Type()))
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := reflect.New(out.Type().Key()).Elem(), reflect.New(out.Type().Elem()).Elem()
		key.SetString(pair[0].Value)
		d.warnInvisible(pair[0], at)
		if wrong := d.decode(pair[1], value, at.withKey(pair[0].Value)); wrong != nil {
			return wrong
		}
		out.SetMapIndex(key, value)
	}
	return nil
}

// decodeStruct decodes the YAML mapping n into the struct out, and rejects unknown keys. at is n's path in the file, for errors.
func (d *decoder) decodeStruct(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	fields := d.fieldsOf(out.Type())
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := pair[0], pair[1]
		index, known := fields[key.Value]
		if !known {
			keys := strings.Join(slices.Sorted(maps.Keys(fields)), ", ")
			if n.Style&yaml.FlowStyle != 0 && isEmpty(value) { // the word may be a secret, or the rest of one after a comma
				return lineErrorf(key.Line, at, "the word at column %d is not \"key: value\"; the keys here are %s", key.Column, keys)
			}
			where := "at the top"
			if at != nil {
				where = "in " + at.String()
			}
			return lineErrorf(key.Line, nil, "unknown field %q %s; the keys there are %s", shorten(key.Value, maxQuotedChars), where, keys)
		}
		if wrong := d.decode(value, out.Field(index), at.withKey(key.Value)); wrong != nil {
			return wrong
		}
	}
	return nil
}

// fieldsOf returns the index of each field of the struct type t, by YAML key.
func (d *decoder) fieldsOf(t reflect.Type) map[string]int {
	if d.fields[t] == nil {
		d.fields[t] = map[string]int{}
		for i := range t.NumField() {
			if key := t.Field(i).Tag.Get("yaml"); key != "" && key != "-" {
				d.fields[t][key] = i
			}
		}
	}
	return d.fields[t]
}

// decodeScalar decodes the single YAML value n into out. at is n's path in the file, for errors.
func (d *decoder) decodeScalar(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	if n.Kind != yaml.ScalarNode {
		return lineErrorf(n.Line, at, "want a single value, not %s: put it in quotes if it has brackets, or a colon before a space", kindOf(n))
	}
	switch {
	case out.Kind() == reflect.String:
		d.warnInvisible(n, at)
		out.SetString(n.Value)
	case out.Type() == reflect.TypeFor[time.Duration]():
		length, err := duration.Parse(n.Value)
		if err != nil {
			return lineErrorf(n.Line, at, "%s is %v", d.quote(n), err)
		}
		out.SetInt(int64(length))
	case out.Kind() == reflect.Bool:
		word := strings.ToLower(n.Value)
		if word != "true" && word != "false" {
			return lineErrorf(n.Line, at, "%s is neither true nor false", d.quote(n))
		}
		out.SetBool(word == "true")
	default:
		return d.decodeNumber(n, out, at)
	}
	return nil
}

// decodeNumber decodes an integer. For compatibility it accepts a leading zero (octal) and a fraction (truncated), with a warning.
func (d *decoder) decodeNumber(n *yaml.Node, out reflect.Value, at *keyPath) *lineError {
	number, err := strconv.ParseInt(n.Value, 0, 64)
	decimal, decimalErr := strconv.ParseFloat(strings.ReplaceAll(n.Value, "_", ""), 64)
	switch {
	case err == nil && isPlain(n):
		if decimalErr == nil && decimal != float64(number) {
			d.warn(n, at, "YAML reads a number with a leading zero as octal, so %s is %d: write %.0f or %d", n.Value, number, decimal, number)
		}
	case decimalErr == nil && math.Abs(decimal) < math.MaxInt64:
		if number = int64(decimal); decimal != float64(number) {
			d.warn(n, at, "%s is cut to %d: write a whole number", n.Value, number)
		}
	default:
		return lineErrorf(n.Line, at, "%s is not an integer", d.quote(n))
	}
	switch {
	case out.CanInt() && !out.OverflowInt(number):
		out.SetInt(number)
	case out.CanUint() && number >= 0 && !out.OverflowUint(uint64(number)):
		out.SetUint(uint64(number))
	default:
		return lineErrorf(n.Line, at, "%d is out of range", number)
	}
	return nil
}

// warnInvisible adds a warning if an unquoted scalar contains an invisible character.
func (d *decoder) warnInvisible(n *yaml.Node, at *keyPath) {
	if isPlain(n) && strings.ContainsFunc(n.Value, isInvisible) {
		d.warn(n, at, "the text has an invisible character, which is right only in quotes")
	}
}

// warn records a warning about node n, whose path in the file is at. Warnings beyond maxWarnings are dropped.
func (d *decoder) warn(n *yaml.Node, at *keyPath, format string, args ...any) {
	if len(d.warnings) < maxWarnings {
		d.warnings = append(d.warnings, lineErrorf(n.Line, at, format, args...))
	}
}

// quote returns an invalid value, quoted for an error message. It does not show a value that spans several lines.
func (d *decoder) quote(n *yaml.Node) string {
	if !bytes.Contains(lineOf(d.file.text, n.Line), []byte(n.Value)) {
		return "the value, with the lines that are indented below it,"
	}
	return fmt.Sprintf("%q", shorten(n.Value, maxQuotedChars))
}
