package changes

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestTableDependsOnAnotherOnlyIfAStatementMovesOrTiesItsRows(t *testing.T) {
	small, large := snapshot.TableID{Database: "a", Name: "small"}, snapshot.TableID{Database: "a", Name: "large"}
	for statement, want := range map[string]bool{
		"ALTER TABLE a.small ADD large INT":                             false,
		"DROP TABLE a.small, a.large":                                   false,
		"CREATE TABLE a.small LIKE a.large":                             false,
		"RENAME TABLE large TO small":                                   false,
		"ALTER TABLE a.large ADD FOREIGN KEY (x) REFERENCES small (id)": false,
		"ALTER TABLE a.small ADD FOREIGN KEY (x) REFERENCES large (id)": true,
		"RENAME TABLE `a`.`Large` TO a . small":                         true,
		"ALTER TABLE a.large EXCHANGE PARTITION p WITH TABLE a.small":   true,
		"INSERT INTO a.small VALUES (f())":                              true,
		"CREATE TABLE a.small SELECT f()":                               true,
	} {
		found, known := dependenciesOf(event.Query{Text: statement, Database: "b"})
		assert.Equal(t, want, !known || len(found) > 0 && slices.Contains(found[0].Tables, small) && slices.Contains(found[0].On, large),
			statement)
	}
}
