package sqltext

import (
	"cmp"
	"slices"
	"strings"
)

// KeyType is what must be alike at both ends of a foreign key: an integer's size and sign, or a string's character set and
// collation. It is zero for other types, and the collation is empty where the definition does not name it.
type KeyType struct{ base, collation string }

func (t KeyType) String() string { return cmp.Or(t.collation, t.base) }

// ConflictsWith reports whether the two types are known to differ in base type or collation.
func (t KeyType) ConflictsWith(other KeyType) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(t.base, other.base) || differ(t.collation, other.collation)
}

// KeyTypeOf returns a column's type and collation, as far as they matter to a foreign key, and whether the table has that column.
func KeyTypeOf(d Definition, column string) (t KeyType, there bool) {
	at := slices.IndexFunc(d.Items, func(item string) bool { return strings.EqualFold(ColumnName(item), column) })
	if at < 0 {
		return t, false
	}
	item := d.Items[at]
	if expression := IndexUnquoted(item, " GENERATED "); expression >= 0 {
		item = item[:expression]
	}
	switch kind := Head(item, Mode{}, 2)[1]; {
	case kind.Is("tinyint", "smallint", "mediumint", "int", "bigint"):
		if t.base = kind.Text; IndexUnquoted(item, " unsigned") >= 0 {
			t.base += " unsigned"
		}
	case kind.Is("char", "varchar"):
		if t = (KeyType{WordAfter(item, " CHARACTER SET "), WordAfter(item, " COLLATE ")}); t.base == "" {
			t = KeyType{Option(d.Tail, CharacterSet), cmp.Or(t.collation, Option(d.Tail, Collate))}
		}
	}
	if t.base == "utf8" { // its name before 8.0.30
		t = KeyType{base: "utf8mb3"}
	}
	return t, true
}
