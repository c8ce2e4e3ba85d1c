package load

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestKeysOfTheRowsAndOfTheCounterAreNotDeferred(t *testing.T) {
	d := sqltext.Definition{Items: []string{
		"`id,` int NOT NULL AUTO_INCREMENT", "`x` int COMMENT ' AUTO_INCREMENT'", "PRIMARY KEY (`x`,`id,`)",
		"UNIQUE KEY `first` (`x`)", "UNIQUE KEY `second` (`x`)", "KEY `counter` (`id,`)", "FULLTEXT KEY `words` (`x`)"}}
	assert.Equal(t, []string{d.Items[4], d.Items[6]}, deferrableKeys(d, snapshot.Table{KeyName: "first"}))
}
