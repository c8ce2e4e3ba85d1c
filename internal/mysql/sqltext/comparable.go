package sqltext

import (
	"cmp"
	"strings"
)

// Equal reports whether two outputs of SHOW CREATE TABLE define the same table, apart from the given options.
func Equal(a, b string, ignoring ...OptionName) bool {
	return a == b || Comparable(a, ignoring...) == Comparable(b, ignoring...)
}

// Comparable returns the output of SHOW CREATE TABLE in a form that is the same for Equal tables. It is not meant to be executed.
func Comparable(create string, ignoring ...OptionName) string {
	return normalizeCollations(withoutIntroducers(Without(create, ignoring...)))
}

// ComparableItem returns one of the table's columns, indexes or constraints as Comparable writes it.
func (d Definition) ComparableItem(item string) string {
	d.Head, d.Items = "CREATE TABLE t", []string{item}
	alone, err := ParseDefinition(Comparable(d.String()))
	if err != nil {
		return item
	}
	return alone.Items[0]
}

// ComparableWords returns the tokens of a table's options or partitions as Comparable writes them, without version comments' marks.
func ComparableWords(text string) (words []string) {
	tokens, _ := Tokens(Comparable(text), Mode{})
	for _, t := range tokens {
		words = append(words, t.Text)
	}
	return words
}

// normalizeCollations rewrites each column's character set as a COLLATE clause, and omits it where it equals the table's. What the server
// prints depends on whether the column has inherited its collation, and CREATE TABLE cannot reproduce that once the table's default has
// changed.
func normalizeCollations(create string) string {
	tokens, _ := Tokens(create, Mode{})
	var charset, ofTable string
	for i := range tokens {
		if rest := tokens[i:]; len(rest) > 3 && Begins(rest, "DEFAULT CHARSET =") {
			charset = rest[3].Text
		} else if len(rest) > 2 && Begins(rest, "COLLATE =") {
			ofTable = rest[2].Text
		}
	}
	ofTable = cmp.Or(ofTable, defaultCollation(charset))
	var out strings.Builder
	done, depth := 0, 0
	for i := 1; i < len(tokens); i++ {
		first, collation := i, ""
		switch {
		case tokens[i].Is("("):
			depth++
		case tokens[i].Is(")"):
			depth--
		case depth != 1:
		case i+4 < len(tokens) && Begins(tokens[i:], "CHARACTER SET") && tokens[i+3].Is("COLLATE"):
			collation, i = tokens[i+4].Text, i+4
		case i+2 < len(tokens) && Begins(tokens[i:], "CHARACTER SET"):
			collation, i = defaultCollation(tokens[i+2].Text), i+2
		case i+1 < len(tokens) && tokens[i].Is("COLLATE"):
			collation, i = tokens[i+1].Text, i+1
		}
		if collation == "" {
			continue
		}
		out.WriteString(create[done:tokens[first-1].End()])
		if done = tokens[i].End(); collation != ofTable {
			out.WriteString(" COLLATE " + collation)
		}
	}
	return out.String() + create[done:]
}

// collationSuffixes maps a character set to the suffix of its default collation, where that is not general_ci (SHOW CHARACTER SET).
var collationSuffixes = map[string]string{
	"utf8mb4": "0900_ai_ci", "latin1": "swedish_ci", "dec8": "swedish_ci", "swe7": "swedish_ci", "hp8": "english_ci", "latin5": "turkish_ci",
	"big5": "chinese_ci", "gb2312": "chinese_ci", "gbk": "chinese_ci", "gb18030": "chinese_ci", "euckr": "korean_ci", "tis620": "thai_ci",
	"ujis": "japanese_ci", "sjis": "japanese_ci", "cp932": "japanese_ci", "eucjpms": "japanese_ci",
}

func defaultCollation(charset string) string {
	return charset + "_" + cmp.Or(collationSuffixes[charset], "general_ci")
}
