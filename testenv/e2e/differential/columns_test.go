package differential

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// dice is the chance of one seed.
type dice struct{ *rand.Rand }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// columnType is a definition, with a maker of SQL literals for it. The session is lenient, so a literal may be cut or rounded.
type columnType struct {
	sql   string
	value func(dice) string
}

var collations = []string{"utf8mb4_0900_ai_ci", "utf8mb4_general_ci", "utf8mb4_unicode_ci", "utf8mb4_bin", "utf8mb4_0900_as_cs",
	"utf8mb3_general_ci", "latin1_swedish_ci", "latin1_german2_ci", "latin2_czech_cs", "cp1251_general_ci", "ascii_general_ci",
	"sjis_japanese_ci", "gbk_chinese_ci", "utf16_general_ci", "ucs2_general_ci", "utf32_bin"}

// columnTypes returns every type of MySQL once, in random order.
func columnTypes(d dice) []columnType {
	collated := func(sql string, most int) columnType {
		return columnType{sql + " COLLATE " + pick(d, collations...), text(most)}
	}
	fraction := func(sql string) string { return fmt.Sprintf("%s(%d)", sql, d.IntN(7)) }
	types := []columnType{
		{"TINYINT", integer}, {"TINYINT UNSIGNED", integer}, {"SMALLINT", integer}, {"SMALLINT UNSIGNED", integer}, {"BOOL", integer},
		{"MEDIUMINT", integer}, {"MEDIUMINT UNSIGNED", integer}, {"INT", integer}, {"INT(7) UNSIGNED ZEROFILL", integer},
		{"BIGINT", integer}, {"BIGINT UNSIGNED", integer}, {"BIT(1)", integer}, {fmt.Sprintf("BIT(%d)", 2+d.IntN(63)), integer},
		{"DECIMAL(10,2)", decimal}, {"DECIMAL(65,30)", decimal}, {fmt.Sprintf("DECIMAL(%d,%d)", 9+d.IntN(20), d.IntN(10)), decimal},
		{"FLOAT", float}, {"DOUBLE", float}, {"FLOAT(9,3)", float}, {"DOUBLE(16,4)", float},
		{"DATE", datetime}, {"DATETIME", datetime}, {fraction("DATETIME"), datetime}, {fraction("TIMESTAMP"), datetime},
		{"TIMESTAMP DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP", datetime},
		{"TIME", duration}, {fraction("TIME"), duration}, {"YEAR", oneOf("0", "1901", "1999", "2024", "2155")},
		collated("CHAR(12)", 6), collated("CHAR(100)", 40), collated("VARCHAR(40)", 20), collated("VARCHAR(300)", 150),
		collated("TINYTEXT", 30), collated("TEXT", 400), collated("MEDIUMTEXT", 3000), {"LONGTEXT", text(9000)},
		{"VARCHAR(50) DEFAULT 'it''s'", text(20)},
		{"BINARY(9)", binary(9)}, {"VARBINARY(300)", binary(300)}, {"TINYBLOB", binary(255)}, {"BLOB", binary(2000)},
		{"MEDIUMBLOB", binary(70_000)}, {"LONGBLOB", binary(300_000)},
		{"ENUM('new','paid','größe','it''s','2','')", oneOf("'new'", "'paid'", "'größe'", "'it''s'", "'2'", "''", "'no member'")},
		{"SET('a','b','ü','d','e','f','g','h','i') COLLATE latin1_swedish_ci", oneOf("''", "'a'", "'b,ü'", "'i'", "511")},
		{"JSON", document}, {"JSON", document}, {"POINT", point}, {"POINT SRID 4326", place}, {"GEOMETRY", shape},
	}
	d.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
	return types
}

func oneOf(literals ...string) func(dice) string {
	return func(d dice) string { return pick(d, literals...) }
}

func integer(d dice) string {
	if d.oneIn(8) {
		return pick(d, "0", "-1", "-9223372036854775808", "9223372036854775807", "18446744073709551615")
	}
	return fmt.Sprint(int64(d.Uint64()) >> d.IntN(64))
}

func decimal(d dice) string {
	return fmt.Sprintf("%d.%019d", int64(d.Uint64())>>d.IntN(64), d.Int64()>>d.IntN(64))
}

func float(d dice) string {
	if d.oneIn(8) {
		return pick(d, "0", "1e-45", "3.402823466e38", "1.7976931348623157e308", "-2.2250738585072014e-308", "0.1", "16777217")
	}
	return fmt.Sprintf("%.17e", d.NormFloat64()*math.Pow(10, float64(d.IntN(20)-8)))
}

func datetime(d dice) string {
	if d.oneIn(8) {
		return pick(d, "'0000-00-00'", "'2020-00-00'", "'1000-01-01'", "'9999-12-31 23:59:59'", "'2038-01-19 03:14:07'", "'2024-02-29'")
	}
	return fmt.Sprintf("'%d-%d-%d %d:%d:%d.%06d'", 1971+d.IntN(66), 1+d.IntN(12), 1+d.IntN(28), d.IntN(24), d.IntN(60), d.IntN(60),
		d.IntN(1e6))
}

func duration(d dice) string {
	return fmt.Sprintf("'%s%d:%d:%d.%06d'", pick(d, "", "-"), pick(d, 0, 838, d.IntN(838)), d.IntN(60), pick(d, 0, d.IntN(60)), d.IntN(1e6))
}

// length is mostly small, and now and then the most.
func (d dice) length(most int) int {
	if d.oneIn(40) {
		return most
	}
	return d.IntN(min(most, 60) + 1)
}

var syllables = []string{"a", "B", "ex", " ", "  ", "ü", "ß", "é", "ř", "€", "Жук", "表", "ソ", "😀", `\\`, `''`, `"`, `\n`, `\r`, `\t`, `\0`,
	`\Z`, `\\N`, "NULL", ",", ";", "%", "--", "/*"}

func text(most int) func(dice) string {
	return func(d dice) string {
		var b strings.Builder
		for range d.length(most) {
			b.WriteString(pick(d, syllables...))
		}
		return "'" + b.String() + "'"
	}
}

func binary(most int) func(dice) string {
	return func(d dice) string {
		data := make([]byte, d.length(most))
		for i := range data {
			data[i] = byte(d.Uint32())
			if data[i] > 200 {
				data[i] = "\x00\xff\\'\n\t "[data[i]%7]
			}
		}
		return fmt.Sprintf("x'%x'", data)
	}
}

func document(d dice) string {
	return pick(d, "'null'", "'[]'", `'{"": {}, "a": [1, 2.5, -0.0, 1e100, true, null]}'`, "JSON_QUOTE("+text(20)(d)+")",
		fmt.Sprintf("JSON_OBJECT('a', %s, 'list', JSON_ARRAY(%s, %s), 'ü', %s)", integer(d), float(d), integer(d), text(70_000)(d)))
}

func point(d dice) string { return fmt.Sprintf("POINT(%g, %g)", d.NormFloat64(), d.NormFloat64()*1e6) }

func place(d dice) string {
	return fmt.Sprintf("ST_GeomFromText('POINT(%.9f %.9f)', 4326)", d.Float64()*180-90, d.Float64()*358-179)
}

func shape(d dice) string {
	return pick(d, point(d), place(d), "LINESTRING("+point(d)+", "+point(d)+")", "ST_GeomFromText('POLYGON((0 0,4 0,4 4.5,0 0))')",
		"ST_GeomFromText('GEOMETRYCOLLECTION EMPTY')")
}

// keyType is how a table tells its rows apart. Its columns are id and, if it is composite, part.
type keyType struct {
	columns, constraint string
	// id and part make the key of row number n.
	id, part func(d dice, n int) string
	// integer says that id is one. folds says that it is a text, whose case and accents do not count.
	integer, folds bool
}

// keyTypes returns every kind of key once, in random order.
func keyTypes(d dice) []keyType {
	const primary, composite = "PRIMARY KEY (id)", "PRIMARY KEY (part, id)"
	format := func(layout string) func(dice, int) string {
		return func(_ dice, n int) string { return fmt.Sprintf(layout, n) }
	}
	name := func(d dice, n int) string { return fmt.Sprintf("'%s%d'", pick(d, "rene", "Rene", "RENE", "rené"), n) }
	folding := func() string {
		return " COLLATE " + pick(d, "utf8mb4_0900_ai_ci", "utf8mb4_general_ci", "latin1_swedish_ci")
	}
	types := []keyType{
		serial,
		{columns: "id BIGINT UNSIGNED", constraint: primary, id: format("18446744073709551615 - %d"), integer: true},
		{columns: "id MEDIUMINT, part SMALLINT", constraint: composite, id: format("50 - %d"), part: format("%d %% 5 - 2"), integer: true},
		{columns: "id VARCHAR(60)" + folding(), constraint: primary, id: name, folds: true},
		{columns: "id CHAR(20)" + folding() + ", part DATE", constraint: composite, id: name, folds: true,
			part: format("'2024-01-01' + INTERVAL %d %% 9 DAY")},
		{columns: "id TEXT" + folding(), constraint: "PRIMARY KEY (id(20))", id: name, folds: true},
		{columns: "id " + pick(d, "BINARY(16)", "BINARY(20)", "VARBINARY(16)"), constraint: primary,
			id: format("UNHEX(LEFT(SHA2(%d, 256), 32))")},
		{columns: "id DECIMAL(12,3) NOT NULL", constraint: "UNIQUE KEY (id)", id: format("%d / 8")},
		{columns: "id INT", id: format("%d %% 7")},
	}
	d.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
	return types
}

var serial = keyType{columns: "id INT AUTO_INCREMENT", constraint: "PRIMARY KEY (id)", integer: true,
	id: func(_ dice, n int) string { return fmt.Sprint(n) }}
