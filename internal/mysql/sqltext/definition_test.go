package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const oddDefinition = "CREATE TABLE `a (``b,\n` (\n" +
	"  `id,` int NOT NULL AUTO_INCREMENT,\n" +
	"  `x` enum('a,b',')','it''s','\\'','`') DEFAULT ')' COMMENT 'KEY `k` (`x`), AUTO_INCREMENT',\n" +
	"  `g` int GENERATED ALWAYS AS (concat(`x`,_utf8mb4',')) VIRTUAL,\n" +
	"  PRIMARY KEY (`x`,`id,`),\n" +
	"  UNIQUE KEY `first` (`x`),\n" +
	"  UNIQUE KEY `second ``(` (`g`),\n" +
	"  KEY `counter` (`id,`),\n" +
	"  FULLTEXT KEY `words` (`x`) /*!50100 WITH PARSER `ngram` */ ,\n" +
	"  CONSTRAINT `f ``FOREIGN KEY` FOREIGN KEY (`g`) REFERENCES `p` (`id`) ON DELETE CASCADE,\n" +
	"  CONSTRAINT `FOREIGN KEY (` CHECK ((`g` > 1))\n" +
	") ENGINE=InnoDB COMMENT='),('\n/*!50100 PARTITION BY HASH (`id,`)\n(PARTITION p0) */"

func TestParseDefinitionSplitsColumnsKeysAndOptions(t *testing.T) {
	d, err := ParseDefinition(oddDefinition)
	require.NoError(t, err)
	assert.Equal(t, "CREATE TABLE `a (``b,\n`", d.Head)
	assert.Len(t, d.Items, 10)
	assert.Equal(t, oddDefinition, d.String())
	assert.Equal(t, []string{d.Items[8]}, d.Without(func(i string) bool { return !IsForeignKey(i) }).Items)
	assert.Equal(t, "`second ``(`", KeyName(d.Items[5]))
	assert.Empty(t, KeyName(d.Items[3]), "the primary key is never deferred")
	lean := d.Without(func(i string) bool { return KeyName(i) != "" })
	assert.Equal(t, d.Items[4:8], lean.Missing(d))
}

func TestParseDefinitionRefusesUnknownLayouts(t *testing.T) {
	for _, text := range []string{
		"", "(", "CREATE TABLE `a", "CREATE TABLE `a` (\n  `x` int", "CREATE TABLE `a` (`x` int)",
		"CREATE TABLE `a` (\n  `x` int\n ) ENGINE=InnoDB",
	} {
		_, err := ParseDefinition(text)
		require.ErrorIs(t, err, errDefinition, text)
	}
}

func TestColumnsInheritTheTablesCollation(t *testing.T) {
	const create = "CREATE TABLE `t` (\n" +
		"  `a COLLATE x_ci` varchar(9) COLLATE x_ci DEFAULT ' COLLATE x_ci',\n" +
		"  `b` varchar(9) CHARACTER SET x COLLATE x_ci,\n" +
		"  `c` varchar(9) COLLATE x_ci_too,\n" +
		"  `d` text COLLATE x_ci\n" +
		") ENGINE=InnoDB DEFAULT CHARSET=x COLLATE=x_ci COMMENT='COLLATE=y'"
	d, err := ParseDefinition(create)
	require.NoError(t, err)
	assert.Equal(t, []string{"`a COLLATE x_ci` varchar(9) DEFAULT ' COLLATE x_ci'", d.Items[1], d.Items[2], "`d` text"},
		d.WithInheritedCollation().Items)
	assert.Equal(t, create, d.String(), "it is not changed")
}

func FuzzParseDefinition(f *testing.F) {
	f.Add(oddDefinition)
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := ParseDefinition(text); err == nil {
			require.Equal(t, text, d.String())
		}
	})
}

func TestEnumMemberIsNotGuessedFromAmbiguousDefault(t *testing.T) {
	assert.Equal(t, "`r` enum('?','?') DEFAULT '?'", WithExactMembers("`r` enum('?','?') DEFAULT 0xF09F918E", nil))
}
