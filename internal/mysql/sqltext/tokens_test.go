package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/sqltest"
)

// read is the tokens with a space between them, and a ¿ for each unclear place.
func read(sql string, mode Mode) string {
	var texts []string
	for t := range Scan(sql, mode) {
		if t.Kind == Unclear {
			t.Text = "¿"
		}
		texts = append(texts, t.Text)
	}
	return strings.Join(texts, " ")
}

func TestTokenizerRespectsSessionSQLMode(t *testing.T) {
	other, strict := Mode{OtherCharset: true}, Mode{Strict: true}
	for _, c := range []struct {
		sql  string
		mode Mode
		want string
	}{
		{"a.`b``c`='d''e\\'f'", Mode{}, "a . `b``c` = 'd''e\\'f'"},
		{`'a\',b`, Mode{NoBackslashEscapes: true}, `'a\' , b`},
		{`"a\",b`, Mode{ANSIQuotes: true}, `"a\" , b`},
		{`"a\",b`, Mode{}, `¿ "a\",b`},
		{`'a\\' "b"`, Mode{Unknown: true}, `¿ 'a\\' "b"`},
		{"1--1 -- 2", Mode{}, "1 - - 1"},
		{"'/*' a '*/'", Mode{}, "'/*' a '*/'"},
		{"a /* b", Mode{}, "a ¿"},
		{"a /*! b", Mode{}, "a b ¿"},
		{"/*!80400 a /* b */ c*/", Mode{}, "a c"},
		{"/*!80400 a*/", strict, "¿ a"},
		{"/*!804 a*/", Mode{}, "¿ a"},
		{"/*!800001a*/", Mode{}, "¿ a"},
		{"/* 99999 /* */ a */", Mode{}, "¿ a * /"},
		{"/* /* */ a", strict, "¿ a"},
		{"$a b$", Mode{}, "$a b$"},
		{"$a", strict, "¿ $a"},
		{"AS $$ a $$", Mode{}, "AS ¿ $$ a ¿ $$"},
		{"größe '表\\\\'", Mode{}, "größe '表\\\\'"},
		{"'gr\xf6\xdfe' /* \x95\\ */ a", other, "'gr\xf6\xdfe' a"},
		{"TABLE\xa0t", other, "¿ TABLE\xa0t"},
		{"'\x95\\', a -- '", other, "¿ '\x95\\', a -- '"},
		{"`\x83`", other, "¿ `\x83`"},
		{"a\x00", Mode{}, "a ¿ \x00"},
	} {
		assert.Equal(t, c.want, read(c.sql, c.mode), "%q", c.sql)
		_, certain := Tokens(c.sql, c.mode)
		assert.Equal(t, !strings.Contains(c.want, "¿"), certain, "%q", c.sql)
	}
	assert.False(t, Begins(Head("DROP /*!1 USER */", Mode{}, 2), "DROP USER"), "a head ends where it is unclear")
}

func TestForeignKeysAreParsedFromCreateTable(t *testing.T) {
	const create = "CREATE TABLE `c` ( `foreign` int COMMENT 'FOREIGN\tKEY\\'', " +
		"CONSTRAINT `k``1` FOREIGN KEY (`a`, `b`) REFERENCES `d.x`.`p` (`i`, `j`) ON DELETE SET NULL ON UPDATE CASCADE, " +
		`CONSTRAINT "k2" FOREIGN KEY ("a") REFERENCES "c" ("i") ) ENGINE=InnoDB`
	for _, sql := range sqltest.Commented(create, sqltest.Comments) {
		keys, certain := ForeignKeys(sql)
		assert.True(t, certain, sql)
		assert.Equal(t, []ForeignKey{
			{Name: "k`1", Columns: []string{"a", "b"}, ParentDatabase: "d.x", Parent: "p", ParentColumns: []string{"i", "j"},
				OnDelete: SetNull, OnUpdate: Cascade},
			{Name: "k2", Columns: []string{"a"}, Parent: "c", ParentColumns: []string{"i"}},
		}, keys, sql)
	}
	for _, rest := range []string{"(`a`) REFERENCES `p` (`i`) ON DELETE LATER)", "(`a`) REFERENCES `p`)", "(`a`"} {
		_, certain := ForeignKeys("CREATE TABLE `c` (CONSTRAINT `k` FOREIGN KEY " + rest)
		assert.False(t, certain, rest)
	}
}

func FuzzTokens(f *testing.F) {
	for _, sql := range []string{"`", "'\\", "/*/", "/*!", "--", "FOREIGN KEY (", "$"} {
		f.Add(sql, false)
	}
	f.Fuzz(func(t *testing.T, sql string, other bool) {
		for token := range Scan(sql, Mode{OtherCharset: other}) {
			assert.Equal(t, sql[token.At:token.End()], token.Text)
			assert.LessOrEqual(t, len(token.Name()), len(token.Text))
		}
		ForeignKeys(sql)
	})
}
