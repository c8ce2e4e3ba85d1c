package replace

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestImpliedCollationIsNotReportedAsSchemaChange(t *testing.T) {
	id := snapshot.TableID{Database: "a", Name: "t"}
	table := func(item string) map[snapshot.TableID]sqltext.Definition {
		return map[snapshot.TableID]sqltext.Definition{id: {
			Items: []string{item}, Tail: " DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci"}}
	}
	for collation, notes := range map[string]int{"latin1_swedish_ci": 0, "latin1_bin": 1} {
		p := planner{placement: &placement{}, live: catalog{definitions: table("`s` text CHARACTER SET latin1")},
			restored: table("`s` text CHARACTER SET latin1 COLLATE " + collation)}
		p.job.Schema.Tables = []snapshot.Table{{Database: "a", Name: "t"}}
		p.noteLostChanges(id, id)
		assert.Len(t, p.Notes, notes, collation)
	}
}
